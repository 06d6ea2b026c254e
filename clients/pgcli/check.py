"""pgcli below its prompt: what it loads to complete words, and its own backslash commands."""

import os

from pgcli.completion_refresher import CompletionRefresher
from pgcli.pgcompleter import PGCompleter
from pgcli.pgexecute import PGExecute
from pgspecial.main import PGSpecial
from prompt_toolkit.document import Document
from scenarios import step

TYPED = ["SELECT * FROM shop.", "SELECT * FROM people p WHERE p.", "SELECT * FROM shop.orders o JOIN people p ON ", "SELECT 1::shop.", "SELECT date_tru"]
COMMANDS = [
    r"\dt", r"\dt shop.*", r"\dv shop.*", r"\di shop.*", r"\ds shop.*", r"\dm", r"\dn shop", r"\dT", r"\dD shop.*", r"\df shop.*", r"\dp shop.*", r"\du sightline",
    r"\d people", r"\d+ shop.orders", r"\d+ shop.sales", r"\d shop.orders_placed", r"\d shop.invoice_number", "SELECT * FROM people ORDER BY id",
]

executor = PGExecute(os.environ["PGDATABASE"], os.environ["PGUSER"], "", os.environ["PGHOST"], os.environ["PGPORT"])
special = PGSpecial()
completer = PGCompleter(pgspecial=special)
step("time zone", executor.get_timezone)
for name, refresh in CompletionRefresher.refreshers.items():
    step(f"load {name}", lambda: refresh(completer, executor))
for text in TYPED:
    step(f"complete {text.strip()}", lambda: sorted({c.text for c in completer.get_completions(Document(text), None)}))
for command in COMMANDS:
    step(command, lambda: [(headers, list(rows or []), status) for _, rows, headers, status, *_ in executor.run(command, special)])
step("edit a view", lambda: executor.view_definition("shop.sales"))
