#!/usr/bin/env bash
# Runs one benchmark: `./dev bench NAME` builds the release binary and calls this. Without a name it lists them.
# SIGHTLINE_BINARY is the binary, SIGHTLINE_BENCH_SCALE (1) the size: 0.01 for a quick try.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

cache=${SIGHTLINE_CACHE:-${HOME:?}/.cache/sightline}
venv=$cache/bench-venv
# DuckDB loads only extensions of its own version.
packages=(duckdb==2.0.0 datafusion 'psycopg[binary]' tpchgen-cli pyarrow numpy)

script=${1:-}
case ${1:-} in
http) script=http_api ;;
tpch | groups | analyst | collation | series | events | optimize | planning | load | report | neighbours | fragments | backup | rules | checksums | policies) ;;
ingest | dml | foreign_keys | disk | fresh | connect | point | dashboard | application | ageing | catalog | watch | cluster | campaign | encryption | erasure) ;;
periods | ranges | subqueries | functions | parts) ;;
tpcds) packages+=(duckdb-extension-tpcds==2.0.0) ;;
live) packages+=(websockets) ;;
sources) packages+=(confluent-kafka) ;;
web | funnel | documents | logs) packages+=(chdb) ;;
console | explore) packages+=(playwright) ;;
# The last kaleido that brings its own browser.
chart) packages+=(matplotlib vl-convert-python plotly==5.24.1 kaleido==0.2.1) ;;
'')
    echo 'tpch    TPC-H: 22 queries beside DataFusion on Parquet and DuckDB; all answers are compared'
    echo 'tpcds   TPC-DS: 99 queries beside DuckDB; all answers are compared'
    echo 'web     hits of web pages: 43 queries beside DataFusion, chDB and DuckDB; all answers are compared'
    echo 'events  events of a shop: 12 queries beside DataFusion and DuckDB; all answers are compared'
    echo 'groups  groups by a few small keys over 20 million rows, beside DuckDB; all answers are compared'
    echo 'analyst windows, sorts and costly aggregates over 10 million rows, beside DuckDB; all answers are compared'
    echo 'series  time series of 1,000 hosts: 14 queries beside DuckDB; the accuracy of forecasts and anomalies; or name the parts'
    echo 'documents paths of nested and of flat JSON documents, beside chDB and DuckDB; or name the parts'
    echo 'logs    searches, counts and extractions over 2 million log lines, beside chDB and DuckDB'
    echo 'periods reports by calendar periods and an export beside DuckDB, and the refresh of a rollup; or name the parts'
    echo 'ranges  joins on BETWEEN and other inequalities, beside PostgreSQL 15'
    echo 'subqueries  correlated and quantified subqueries for many rows, beside PostgreSQL 15'
    echo 'functions scalar functions over a million rows, one by one, beside DuckDB'
    echo 'funnel  funnels over 100 million events of a million users, beside chDB; all answers are compared'
    echo 'optimize OPTIMIZE TABLE of rows loaded in key order and in time order, beside the time of loading them; or name the parts'
    echo 'checksums the share of the CPU time of first runs that goes into checking parts'
    echo 'encryption queries on an encrypted server, beside a plain one; or name the sets'
    echo 'erasure ERASE beside DELETE and VACUUM FULL in PostgreSQL 15, and the CPU of idle tenants; or name the parts'
    echo 'policies TPC-H under row policies, beside the owner of the tables and a role that is exempt'
    echo 'collation a sort of 5 million Chinese names by pinyin, beside PostgreSQL 15'
    echo 'planning statements with thousands of conditions, aggregates, values or branches, beside PostgreSQL 15'
    echo 'parts   statements on a table of 100,000 parts, beside one of 100, and a restart'
    echo 'load    1,000 connections and 1,000 statements a second for 10 minutes, then beyond capacity'
    echo 'neighbours the P95 of one tenant beside another with 200 heavy queries, and alone'
    echo 'fragments distributed queries: two nodes with one core each, beside one node with one core; or name the parts'
    echo 'backup  BACKUP and RESTORE of 10 GB, beside a plain copy'
    echo 'ingest  COPY in csv and durable INSERTs of 100 rows and of one, beside PostgreSQL 15'
    echo 'dml     upserts, updates and deletes by key, and scans after them, beside PostgreSQL 15 and DuckDB'
    echo 'foreign_keys COPY with two enforced foreign keys, and a cascading delete, beside PostgreSQL 15'
    echo 'disk    bytes of hits, events and lineitem on disk, beside DuckDB and Parquet'
    echo 'connect connections beside PostgreSQL 15: memory of each, connects a second, results as a stream, cancel'
    echo 'point   one row by its key, prepared and simple, at 1, 16 and 64 clients, beside PostgreSQL 15'
    echo 'dashboard small windows out of a table of events by 16 clients, beside PostgreSQL 15'
    echo 'application the last events of a user by an index, and small joins, by 16 clients beside PostgreSQL 15'
    echo 'fresh   sum over rows inserted one by one, before any flush, beside the same rows loaded by one COPY'
    echo 'ageing  one-row INSERTs beside OPTIMIZE TABLE, scans after deletes and after it'
    echo 'catalog what psql asks to describe and to complete among 1,000 tables, beside PostgreSQL 15'
    echo 'watch   10,000 alerts a minute, commit to webhook, and a segment of a million beside DuckDB'
    echo 'rules   the preview of segment rules over a million customers and ten million events'
    echo 'campaign a message to each of 100,000 customers, and alerts on the same channel meanwhile'
    echo 'cluster three nodes: commits beside PostgreSQL 15 with a synchronous standby, failover, a join; or name the parts'
    echo 'http    an endpoint at 1,000 requests a second, and line protocol beside VictoriaMetrics; or name the parts'
    echo 'sources a first copy from PostgreSQL beside a piped COPY, JSON from Kafka, and a change to its alert; or name the parts'
    echo 'live    a live dashboard with 200 viewers: from a commit to the picture, and drawings for each commit'
    echo 'report  a PDF of 20 pages, and the time and memory of a workbook of a million rows'
    echo 'console the console in Chromium: the sample shop, a long result and a cancel; and installing each pack'
    echo 'explore from a change in the Explore page to its chart on ten million rows, beside DuckDB'
    echo 'chart   lines as PNG and SVG, and a dashboard, beside matplotlib, vl-convert and plotly'
    exit
    ;;
*)
    echo "bench: there is no benchmark \"$1\"; ./dev bench lists them" >&2
    exit 2
    ;;
esac

# The list is part of the mark, so that a new package is installed into a venv that is already there.
ready=$venv/ready-$(cksum <<<"${packages[*]}" | cut -d ' ' -f 1)
if [[ ! -e $ready ]]; then
    echo "bench: installing ${packages[*]} into $venv" >&2
    python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check "${packages[@]}"
    touch "$ready"
fi

# The peers are in process: encryption would be measured on one side only.
export PGSSLMODE=disable
export SIGHTLINE_BINARY=${SIGHTLINE_BINARY:-$cache/target/release/sightline} SIGHTLINE_CACHE=$cache
PATH=$venv/bin:$PATH exec "$venv/bin/python" "$script.py" "${@:2}"
