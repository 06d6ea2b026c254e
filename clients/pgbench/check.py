"""pgbench makes its tables and runs a few transactions of each built-in script; a seed makes the balances the same."""

import re

from scenarios import output, psql, step


def bench(*options):
    return re.findall(r"number of (?:failed|transactions actually).*", output("pgbench", "--random-seed=1", "--transactions=2", *options))


step("initialise", lambda: output("pgbench", "--initialize", "--quiet"))
step("initialise on the server", lambda: output("pgbench", "--initialize", "--init-steps=dtGvpf"))
for protocol in ("simple", "extended", "prepared"):
    for script in ("tpcb-like", "simple-update", "select-only"):
        step(f"{script} {protocol}", lambda: bench("--builtin", script, "--protocol", protocol))
step("four clients", lambda: bench("--builtin=simple-update", "--client=4"))
for table, column in {"accounts": "abalance", "tellers": "tbalance", "branches": "bbalance", "history": "delta"}.items():
    step(table, lambda: psql(f"SELECT count(*), sum({column}) FROM pgbench_{table}"))
