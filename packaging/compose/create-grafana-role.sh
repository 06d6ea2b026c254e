#!/bin/sh
# Creates the role grafana, which can read the database sightline, or updates its password.
#
# Usage: create-grafana-role.sh SECRETS_DIR
set -eu

PGPASSWORD=$(cat "$1/superuser_password")
ROLE_PASSWORD=$(cat "$1/grafana_role_password")
export PGPASSWORD ROLE_PASSWORD

# Sessions end when their group moves to another node, which is common in a cluster's first seconds.
for _ in 1 2 3 4 5 6 7 8 9 10; do
    psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 --dbname sightline <<'SQL' && exit
\getenv password ROLE_PASSWORD
SELECT 'CREATE ROLE grafana LOGIN IN ROLE pg_read_all_data' WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'grafana') \gexec
ALTER ROLE grafana PASSWORD :'password';
SQL
    sleep 2
done
exit 1
