# Build it from the repository's root: docker build --file packaging/Dockerfile --tag sightline .

# packaging/publish.sh replaces this stage with the content of a tarball.
FROM rust:1.100-bookworm AS build
RUN apt-get update \
    && apt-get install --yes --no-install-recommends libclang-dev python3
COPY --from=node:26-bookworm-slim /usr/local/bin /usr/local/bin
COPY --from=node:26-bookworm-slim /usr/local/lib/node_modules /usr/local/lib/node_modules
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    console=$(clients/console/build.sh) \
    && SIGHTLINE_DEV_CONSOLE=$console cargo build --locked --release --package sightline-server \
    && packaging/split_symbols.sh target/release/sightline /symbols \
    && install -D /symbols/sightline /out/usr/bin/sightline \
    && install -D -m 644 LICENSE /out/usr/share/doc/sightline/LICENSE \
    && packaging/collect_licenses.py /out/usr/share/doc/sightline/licenses

FROM debian:bookworm-slim
# curl is for the health check, and psql for administration from inside the container.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates curl libstdc++6 postgresql-client \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 10001 sightline \
    && useradd --uid 10001 --gid 10001 --home-dir /var/lib/sightline --shell /usr/sbin/nologin sightline \
    && install -d -o 10001 -g 10001 -m 750 /var/lib/sightline
COPY --from=build /out/ /

# The data is in a subfolder, because the root of a volume can hold lost+found.
ENV SIGHTLINE_DATA_DIR=/var/lib/sightline/data \
    SIGHTLINE_PG_LISTEN=0.0.0.0:5433 \
    SIGHTLINE_HTTP_LISTEN=0.0.0.0:8080 \
    PGHOST=127.0.0.1 \
    PGPORT=5433 \
    PGUSER=sightline

# A number, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001
WORKDIR /var/lib/sightline
VOLUME /var/lib/sightline
EXPOSE 5433 5434 8080
HEALTHCHECK --interval=10s --timeout=5s CMD ["curl", "--fail", "--silent", "http://127.0.0.1:8080/health"]
ENTRYPOINT ["sightline"]
CMD ["serve"]
