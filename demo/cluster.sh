#!/usr/bin/env bash
# Starts three nodes, runs a load and an alert, kills the leader, adds a compute node, and compares the rows with the client's
# ledger.
# `./dev demo cluster` builds the binary and calls this; it needs psql and Python.
set -euo pipefail

sightline=${SIGHTLINE_BINARY:?run ./dev demo cluster}
work=${SIGHTLINE_CACHE:-${HOME:?}/.cache/sightline}/demo-cluster
batch_rows=1000
pids=() loader=''
# Each node has a loopback address of its own.
hosts=127.0.10.1,127.0.10.2,127.0.10.3
port=15433

unset "${!PG@}"
export PGCLIENTENCODING=UTF8 LC_ALL=C.UTF-8 SIGHTLINE_SECRET_KEY_FILE=$work/secret.key

say() { if [[ -t 1 ]]; then printf '\n\033[1m== %s\033[0m\n' "$*"; else printf '\n== %s\n' "$*"; fi; }
die() {
    printf 'demo: %s\nThe logs are in %s.\n' "$*" "$work" >&2
    exit 1
}

# psql takes the first host that accepts the connection.
sql() { psql -X -q -P pager=off -v ON_ERROR_STOP=1 -h "$hosts" -p "$port" -U sightline -d "${database:-demo}" "$@"; }
query() { sql -At -c "$1"; }

# wait_for WHAT QUERY
wait_for() {
    local deadline=$((SECONDS + 60))
    until [[ $(query "$2" 2>>"$work/psql.log") == t ]]; do
        ((SECONDS < deadline)) || die "timed out waiting for $1"
        sleep 0.2
    done
}

# start_node ID [ARGUMENT…]
start_node() {
    local id=$1 host=127.0.10.$1
    shift
    : >"$work/ready"
    "$sightline" serve --data-dir "$work/node-$id" --pg-listen "$host:$port" --http-listen "$host:18080" \
        --peer-listen "$host:17433" "$@" >"$work/ready" 2>>"$work/node-$id.log" &
    pids[id]=$!
    until grep ready "$work/ready"; do
        kill -0 "${pids[id]}" 2>/dev/null || die "node $id did not start: $(tail -n 5 "$work/node-$id.log")"
        sleep 0.05
    done
}

stop_all() {
    touch "$work/stop"
    ((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || true
    wait 2>/dev/null
}

show_nodes() { sql -c 'SELECT node_id, address, state, reachable, groups_led, voter_groups, lag FROM sys.nodes ORDER BY 1'; }

find_leader() { query "SELECT leader FROM sys.groups JOIN sys.tenants ON replication_group = group_id WHERE name = 'demo'"; }

# Compute nodes need the parts in a bucket. This one exists only in memory.
start_bucket() {
    python3 -B "$(dirname "$0")/../tests/scenarios/bucket.py" >"$work/bucket" 2>>"$work/bucket.log" &
    pids[0]=$!
    until [[ -s $work/bucket ]]; do
        kill -0 "${pids[0]}" 2>/dev/null || die 'the bucket did not start'
        sleep 0.05
    done
    export SIGHTLINE_PARTS_URL=s3://parts SIGHTLINE_S3_ALLOW_HTTP=true SIGHTLINE_S3_ACCESS_KEY=demo SIGHTLINE_S3_SECRET_KEY=demo
    SIGHTLINE_S3_ENDPOINT=$(<"$work/bucket")
    export SIGHTLINE_S3_ENDPOINT
}

form_cluster() {
    local database=sightline
    say "three nodes and a bucket, in $work"
    (umask 077 && head -c 32 /dev/urandom | base64 >"$SIGHTLINE_SECRET_KEY_FILE")
    "$sightline" cluster init --data-dir "$work/node-1" &>>"$work/node-1.log" || die 'cluster init failed'
    start_node 1
    wait_for 'the first node' 'SELECT true'
    sql -c 'CREATE TENANT demo'
    start_node 2 --join 127.0.10.1:17433
    start_node 3 --join 127.0.10.1:17433
    wait_for 'three voters' 'SELECT bool_and(cardinality(voters) = 3) FROM sys.groups'
    sql -c 'ALTER CLUSTER REBALANCE'
    wait_for 'the leaders to spread' 'SELECT count(*) = 17 FROM sys.groups WHERE leader = (greatest(group_id, 1) - 1) % 3 + 1'
    show_nodes
}

create_objects() {
    say 'a table, and an alert that fires once its condition has held for 10 seconds'
    sql -e <<'SQL'
CREATE TABLE requests (batch integer, at timestamptz DEFAULT now(), status integer);
CREATE CHANNEL ops TYPE log;
CREATE ALERT errors EVERY '1 second' WHEN rate > 0.05 THEN CRITICAL FOR '10 seconds' NOTIFY ops
AS SELECT avg((status >= 500)::int) AS rate FROM requests;
SQL
}

# Each batch is one transaction. The ledger records it only after its commit is acknowledged.
load_batches() {
    local batch=0
    until [[ -e $work/stop ]]; do
        batch=$((batch + 1))
        if sql -c "INSERT INTO requests (batch, status)
                   SELECT $batch, CASE WHEN n % 10 = 0 THEN 500 ELSE 200 END FROM generate_series(1, $batch_rows) n" \
            2>>"$work/psql.log"; then
            echo "$batch" >>"$work/ledger"
        else
            echo "$batch" >>"$work/unconfirmed"
            sleep 0.1
        fi
    done
}

count_lines() { wc -l <"$work/$1"; }

# wait_for_batches COUNT
wait_for_batches() {
    local target=$(($(count_lines ledger) + $1)) deadline=$((SECONDS + 60))
    while (($(count_lines ledger) < target)); do
        ((SECONDS < deadline)) || die "the load makes no progress: $(tail -n 1 "$work/psql.log")"
        sleep 0.02
    done
}

kill_leader() {
    local killed_at
    say "a load in transactions of $batch_rows rows, through psql -h $hosts"
    load_batches &
    loader=$!
    wait_for_batches 10
    wait_for 'the alert' 'SELECT count(*) = 1 FROM sys.alert_instances'
    sql -c 'SELECT name, state, active_since FROM sys.alert_instances'
    active_since=$(query 'SELECT active_since FROM sys.alert_instances')
    victim=$(find_leader)
    say "kill -9 of node $victim, which leads the tenant, after $(count_lines ledger) transactions"
    kill -KILL "${pids[victim]}"
    killed_at=$EPOCHREALTIME
    wait "${pids[victim]}" 2>/dev/null || true
    # The first may have committed before the kill.
    wait_for_batches 2
    awk -v from="$killed_at" -v to="$EPOCHREALTIME" 'BEGIN {printf "The load continues after %.1f s.\n", to - from}'
    wait_for 'the new leader' "SELECT bool_and(coalesce(leader <> $victim, false)) FROM sys.groups"
    echo "Node $(find_leader) leads the tenant now."
    show_nodes
}

check_alert() {
    say 'the alert has continued to count on the new leader'
    wait_for 'the notification' "SELECT bool_and(status = 'delivered') FROM sys.notifications"
    sql -c 'SELECT name, state, active_since FROM sys.alert_instances' -c 'SELECT event, status FROM sys.notifications'
    [[ $(query 'SELECT active_since FROM sys.alert_instances') == "$active_since" ]] || die 'the alert started over'
    [[ $(query 'SELECT count(*) FROM sys.notifications') == 1 ]] || die 'the alert did not notify exactly once'
}

restart_victim() {
    say "node $victim returns"
    start_node "$victim"
    wait_for_batches 10
    wait_for 'the node to catch up' 'SELECT bool_and(reachable AND problem IS NULL AND lag < 100) FROM sys.nodes'
}

# show_stages NODES QUERY
show_stages() {
    local plan deadline=$((SECONDS + 60))
    until plan=$(query "EXPLAIN ANALYZE $2" 2>>"$work/psql.log") && grep -q "DistributedQueryExec: nodes=$1, stages=[0-9]*\(,\|$\)" <<<"$plan"; do
        ((SECONDS < deadline)) || die "the query does not run on $1 nodes"
        sleep 0.2
    done
    grep -o 'StageExec: .*\]' <<<"$plan" | sed 's/StageExec: //; s/, tasks=\[/\n    /; s/; /\n    /g; s/)\].*$/)/'
}

add_compute_node() {
    local expected steps='SELECT page, next_page, count(*) AS visits
FROM (SELECT page, lead(page) OVER (PARTITION BY visitor ORDER BY id) AS next_page FROM visits) v
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 5'
    say 'a large table, and a compute node that joins while the load continues'
    sql -e -c "CREATE TABLE visits AS SELECT n AS id, n / 3 AS visitor, '/page/' || n * n % 7 AS page
FROM generate_series(1::bigint, 4000000) n"
    expected=$(sql -At -c 'SET distributed_queries = off' -c "$steps")
    start_node 4 --compute --join 127.0.10.1:17433
    wait_for 'the compute node' "SELECT count(*) = 1 FROM sys.nodes WHERE state = 'compute' AND problem IS NULL"
    show_nodes
    say 'a query runs in stages on all four nodes'
    sql -e -c "$steps"
    show_stages 4 "$steps"
    [[ $(query "$steps") == "$expected" ]] || die 'four nodes give another result than one'
    say 'kill -9 of the compute node'
    kill -KILL "${pids[4]}"
    wait "${pids[4]}" 2>/dev/null || true
    [[ $(query "$steps") == "$expected" ]] || die 'the query gives another result without the compute node'
    echo 'The query gives the same result as on one node, with the compute node and without it.'
}

compare_ledger() {
    local lost unexpected damaged
    say 'the load stops; the ledger and the cluster'
    touch "$work/stop"
    wait "$loader"
    query 'SELECT DISTINCT batch FROM requests' | sort >"$work/stored"
    lost=$(sort "$work/ledger" | comm -23 - "$work/stored" | wc -l)
    unexpected=$(sort "$work/ledger" "$work/unconfirmed" | comm -13 - "$work/stored" | wc -l)
    damaged=$(query "SELECT count(*) FROM (SELECT batch FROM requests GROUP BY batch HAVING count(*) <> $batch_rows) d")
    printf '%-48s %6s\n' 'transactions acknowledged' "$(count_lines ledger)" \
        'not acknowledged, which may or may not be stored' "$(count_lines unconfirmed)" \
        'stored' "$(count_lines stored)" 'acknowledged but lost' "$lost" \
        'stored but never sent' "$unexpected" 'stored in part, or twice' "$damaged"
    ((lost + unexpected + damaged == 0)) || die 'the ledger and the cluster differ'
    echo 'Every acknowledged transaction is stored, whole and once.'
}

rm -rf "${work:?}"
mkdir -p "$work"
touch "$work/ledger" "$work/unconfirmed"
trap stop_all EXIT
start_bucket
form_cluster
create_objects
kill_leader
check_alert
restart_victim
add_compute_node
compare_ledger
printf '\nThe demo took %s s. The nodes are stopped now; their logs are in %s.\n' "$SECONDS" "$work"
