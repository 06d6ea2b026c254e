# Runs the gate, and publishes a tag vVERSION. The logic is in ./dev, where it can be run and tested without GitHub.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # In a container, the checkout belongs to another user.
  GIT_CONFIG_COUNT: "1"
  GIT_CONFIG_KEY_0: safe.directory
  GIT_CONFIG_VALUE_0: "*"

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      # Debian 12 has the packages that the tests need, such as postgresql-15.
      image: rust:1.100-bookworm
      # Tests kill servers, whose orphans need an init, and attach strace. Chromium needs shared memory.
      options: --init --cap-add SYS_PTRACE --shm-size 2g
      # A runner promises 14 GB of disk. `./dev clean --runner` empties these.
      volumes:
        - /usr/local/lib/android:/runner-unused/android
        - /usr/local/.ghcup:/runner-unused/ghcup
        - /usr/share/dotnet:/runner-unused/dotnet
        - /usr/share/swift:/runner-unused/swift
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: ./dev clean --runner
      # The target folder is too large for GitHub's cache.
      - uses: actions/cache@v4
        with:
          path: ~/.cache/sightline/rocksdb
          key: rocksdb-bookworm-${{ runner.arch }}-${{ hashFiles('storage/rocksdb/**') }}
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: ./dev test
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ github.run_attempt }}
          # The names of the tests' own logs have colons, which artifacts do not allow.
          path: |
            ~/.cache/sightline/runs/*/*.log
            ~/.cache/sightline/runs/*/results.tsv
            !~/.cache/sightline/runs/*/*:*
          include-hidden-files: true
          retention-days: 7

  # Without a cache, so that a release holds nothing from an earlier run.
  dist:
    if: github.ref_type == 'tag'
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    # The binary needs no newer glibc than that of the image.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: ./dev dist
      - uses: actions/upload-artifact@v4
        with:
          name: dist-${{ runner.arch }}
          path: dist/
          if-no-files-found: error
          compression-level: 0
          overwrite: true
          retention-days: 7

  image:
    needs: [gate, dist]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: dist-${{ runner.arch }}
          path: dist
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: ./dev publish image "$GITHUB_REF_NAME" "$GITHUB_REPOSITORY" dist

  release:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          pattern: dist-*
          path: dist
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: ./dev publish release "$GITHUB_REF_NAME" "$GITHUB_REPOSITORY" dist/*
        env:
          GH_TOKEN: ${{ github.token }}
