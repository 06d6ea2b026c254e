"""Records what chDB and Apache DataSketches answer, for `test_behaviour.py` and `test_sketches.py` in tests/scenarios.

Usage: pip install chdb datasketches; python tests/oracle/record_behaviour.py
"""

import base64
import json
import sys
import tempfile
from importlib import import_module
from importlib.metadata import version
from pathlib import Path
from typing import Any

SCENARIOS = Path(__file__).resolve().parents[1] / "scenarios"
sys.path.insert(0, str(SCENARIOS))


def record_chdb() -> dict[str, Any]:
    chdb, cases = import_module("chdb"), import_module("behaviour_cases")
    with tempfile.NamedTemporaryFile("w", suffix=".csv") as file:
        file.writelines(
            f"{user},{at},{distinct_at},{kind}\n" for user, at, distinct_at, kind in cases.generate_events()
        )
        file.flush()
        source = f"file('{file.name}', CSV, 'id UInt32, at DateTime, distinct_at DateTime, kind String')"
        text = chdb.query(f"SELECT {', '.join(cases.CALLS)} FROM {source} GROUP BY id ORDER BY id", "TSV").bytes()
    columns = zip(*(line.split("\t") for line in text.decode().splitlines()), strict=True)
    digests = {call: cases.digest_answers(column) for call, column in zip(cases.CALLS, columns, strict=True)}
    return {"clickhouse": chdb.query("SELECT version()", "TSV").bytes().decode().strip(), "digests": digests}


def record_sketches() -> dict[str, Any]:
    library = import_module("datasketches")
    # SQL for the nth value, and the same in Python.
    values: dict[str, Any] = {"n": lambda n: n, "'用户' || n": lambda n: f"用户{n}", "n / 4::float8": lambda n: n / 4}
    distinct = []
    for (expression, value), count in zip([*values.items()] * 2, (5, 40, 300, 20_000, 3000, 7), strict=True):
        sketches = [library.hll_sketch(9, ty) for ty in (library.HLL_4, library.HLL_6, library.HLL_8)]
        theta = library.update_theta_sketch(6)
        for n in range(1, count + 1):
            for sketch in (*sketches, theta):
                sketch.update(value(n))
        theta.trim()
        images = [image for sketch in sketches for image in (sketch.serialize_compact(), sketch.serialize_updatable())]
        distinct.append(
            {
                "expression": expression,
                "count": count,
                "hll": [base64.b64encode(image).decode() for image in dict.fromkeys(images)],
                "hll_estimate": sketches[0].get_estimate(),
                "theta": base64.b64encode(theta.compact().serialize()).decode(),
                "theta_estimate": theta.get_estimate(),
            }
        )
    digest = library.tdigest_double(50)
    for n in range(1, 10_001):
        digest.update(float(n * n))
    tdigest = {
        "quantiles": {str(fraction): digest.get_quantile(fraction) for fraction in (0, 0.01, 0.5, 0.99, 1)},
        "ranks": {str(number): digest.get_rank(number) for number in (0, 1e4, 5e7, 1e9)},
        "sketch": base64.b64encode(digest.serialize()).decode(),
    }
    return {"datasketches": version("datasketches"), "distinct": distinct, "tdigest": tdigest}


def main() -> None:
    for name, recorded in (("behaviour", record_chdb()), ("sketches", record_sketches())):
        (SCENARIOS / f"{name}_expected.json").write_text(json.dumps(recorded, indent=1, ensure_ascii=False) + "\n")


if __name__ == "__main__":
    main()
