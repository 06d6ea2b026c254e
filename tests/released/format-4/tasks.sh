#!/usr/bin/env bash
# Run after make.sql, with the server's HTTP address. Both expire after a day, so the checks do not list them.
set -euo pipefail
for header in 'Prefer: respond-async' 'Idempotency-Key: first'; do
    curl -fsS -H "$header" -H 'Content-Type: application/json' -d '{"sql": "UPDATE orders SET id = id WHERE id = 1"}' \
        "$1/api/v1/tenants/sightline/query"
done
