"""Random concurrent writes to tables with enforced foreign keys. No snapshot may show an orphan or a duplicate."""

import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from cluster import ServerError

SCHEMA = """
CREATE TABLE top (id int PRIMARY KEY, n int);
CREATE TABLE middle (id int PRIMARY KEY, top int REFERENCES top ON DELETE CASCADE ON UPDATE CASCADE ENFORCED);
CREATE TABLE low (
  place int UNIQUE INITIALLY DEFERRED,
  middle int REFERENCES middle ON DELETE SET NULL ENFORCED,
  top int REFERENCES top INITIALLY DEFERRED ENFORCED
);
INSERT INTO top SELECT generate_series(0, 5)
"""
WRITES = [
    "INSERT INTO top VALUES ({a}), ({b}) ON CONFLICT DO NOTHING",
    "INSERT INTO middle VALUES ({a}, {b}) ON CONFLICT (id) DO UPDATE SET top = excluded.top",
    "INSERT INTO low (place, top) VALUES ({a}, {b})",
    "INSERT INTO low (middle) VALUES ({a})",
    "UPDATE top SET id = {b} WHERE id = {a}",
    "UPDATE top SET n = {b} WHERE id = {a}",
    "UPDATE low SET place = {b} WHERE place = {a}",
    "DELETE FROM top WHERE id = {a}",
    "DELETE FROM middle WHERE id = {a}",
    "DELETE FROM low WHERE top IN ({a}, {b})",
]
ANOMALIES = """
SELECT 'middle' FROM middle WHERE top NOT IN (SELECT id FROM top)
UNION ALL SELECT 'low' FROM low WHERE top IS NOT NULL AND top NOT IN (SELECT id FROM top)
UNION ALL SELECT 'null' FROM low WHERE middle IS NOT NULL AND middle NOT IN (SELECT id FROM middle)
UNION ALL SELECT 'place' FROM low GROUP BY place HAVING count(place) > 1
"""


def run_client(client, seed, transactions):
    chance, outcomes = random.Random(seed), Counter()
    for _ in range(transactions):
        level = chance.choice([None, "READ COMMITTED", "REPEATABLE READ"])
        writes = chance.choices(WRITES, k=chance.randint(1, 3) if level else 1)
        writes = [write.format(a=chance.randrange(6), b=chance.randrange(6)) for write in writes]
        try:
            for statement in [f"BEGIN ISOLATION LEVEL {level}", *writes, "COMMIT"] if level else writes:
                client.run(statement)
            outcomes["committed"] += 1
        except ServerError as error:
            code = str(error)[:5]
            assert code in ("23503", "23505", "40P01") or (code == "40001" and level), f"{seed}: {writes}: {error}"
            outcomes[code, level] += 1
            client.run("ROLLBACK")
        assert not (found := client.rows(ANOMALIES)), f"{seed}: {found}"
        if chance.random() < 0.03:
            client.run(f"OPTIMIZE TABLE {chance.choice(['top', 'middle', 'low'])}")
    return outcomes


def run_round(clients, seed, transactions):
    """Counts the outcomes of the clients' transactions."""
    with ThreadPoolExecutor(len(clients)) as pool:
        runs = [pool.submit(run_client, client, f"{seed} {n}", transactions) for n, client in enumerate(clients)]
        return sum((run.result() for run in runs), Counter())
