#!/usr/bin/env python3
"""Builds the fuzzer and runs its targets, each from its kept inputs. See README.md."""

import argparse
import json
import os
import random
import resource
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote_from_bytes, unquote_to_bytes

HERE = Path(__file__).resolve().parent
CACHE = Path(os.environ.get("SIGHTLINE_CACHE", Path.home() / ".cache/sightline")) / "fuzz"
STANDALONE_TARGETS = ["protocol", "copy", "statements"]
# The others are in tests/src/fuzz.
TARGETS = sorted(corpus.stem for corpus in (HERE / "corpus").glob("*.txt"))
DICTIONARIES = {"statements": "statements.dict"} | dict.fromkeys(["http", "rules", "backup_manifest"], "json.dict")
# What cargo-fuzz passes, less the sanitizer, which needs nightly and unsafe code to look at.
COVERAGE = ["level=3", "inline-8bit-counters", "pc-table", "trace-compares"]
# An input of 2 kB that takes ten seconds is a hang, also on a busy machine.
LIMITS = ["-max_len=2048", "-timeout=10", "-rss_limit_mb=1024"]
WIDER_LIMITS = {"backup_data": ["-max_len=16384"], "http": ["-max_len=8192", "-rss_limit_mb=2048"]}
# That of the server's threads.
STACK_BYTES = 64 << 20
CORPUS_BYTES_MAX = 150_000
# Their inputs take longer to replay.
SERVER_CORPUS_BYTES_MAX = 40_000
PLAIN = bytes(range(32, 127)).replace(b"%", b"")


def build():
    flags = ["-Cpasses=sancov-module", *(f"-Cllvm-args=-sanitizer-coverage-{flag}" for flag in COVERAGE)]
    host = subprocess.check_output(["rustc", "--print", "host-tuple"], text=True).strip()
    env = os.environ | {"CARGO_TARGET_DIR": str(CACHE), "RUSTFLAGS": " ".join(flags)}
    # With --target the flags spare build scripts and macros.
    if subprocess.call(["cargo", "build", "--locked", "--target", host], cwd=HERE, env=env):
        sys.exit("the fuzzer does not build: see fuzz/README.md")
    return CACHE / host / "debug/sightline-fuzz"


def build_server_fuzzer():
    env = os.environ | {"RUSTC_WORKSPACE_WRAPPER": str(HERE / "rustc.sh"), "CARGO_INCREMENTAL": "0"}
    selection = ["--workspace", "--test", "fuzzer", "--features", "sightline-tests/fuzzer"]
    command = ["cargo", "build", "--locked", *selection, "--message-format", "json-render-diagnostics"]
    built = subprocess.run(command, cwd=HERE.parent, env=env, stdout=subprocess.PIPE, text=True)
    if built.returncode:
        sys.exit("the fuzzer of tests/src/fuzz does not build")
    messages = map(json.loads, built.stdout.splitlines())
    return next(m["executable"] for m in messages if m.get("executable") and m["target"]["name"] == "fuzzer")


def line_of(file):
    return quote_from_bytes(file.read_bytes(), PLAIN) + "\n"


def fuzz(binary, target, options):
    """Runs one target; true if nothing failed."""
    corpus = HERE / "corpus" / f"{target}.txt"
    kept, found, failed, scratch = (CACHE / "runs" / target / name for name in ("kept", "found", "failed", "tmp"))
    shutil.rmtree(kept.parent, ignore_errors=True)
    for folder in kept, found, failed, scratch:
        folder.mkdir(parents=True)
    for number, line in enumerate(corpus.read_text().splitlines(), 1):
        (kept / f"line-{number}").write_bytes(unquote_to_bytes(line))

    def run(*arguments):
        command = [binary, *LIMITS, *WIDER_LIMITS.get(target, []), f"-artifact_prefix={failed}/", *arguments]
        env = {"SIGHTLINE_FUZZ_TARGET": target, "SIGHTLINE_FUZZ_FAILED": str(failed), "TMPDIR": str(scratch)}
        with log.open("a") as out:
            return subprocess.call(command, env=os.environ | env, stderr=out) == 0

    log = kept.parent / "log"
    words = HERE / DICTIONARIES.get(target, "values.dict")
    print(f"== {target}: {options.seconds} s, --seed {options.seed}, log in {log}", flush=True)
    passed = run(f"-seed={options.seed}", f"-max_total_time={options.seconds}", f"-dict={words}", found, kept)
    told = log.read_text(errors="replace").splitlines()
    last = max((n for n, line in enumerate(told) if " cov: " in line), default=0)
    panics = [line for line in told if line.startswith("FAILURE ")]
    print(f"== {target} has ended", *told[last : last + 1 if passed else None], *panics, sep="\n", flush=True)
    failures = [line_of(file) for file in failed.iterdir() if not file.name.startswith("slow-unit")]
    for line in failures:
        print(f"FAILED; the line for {corpus}:\n{line}", end="")
    if options.keep:
        # Adds to the kept inputs those that reach code which they do not.
        run("-merge=1", "-use_counters=0", kept, found)
        keep(corpus, failures, [line_of(file) for file in kept.iterdir() if not file.name.startswith("line-")])
    shutil.rmtree(scratch)
    return passed and not failures


def keep(corpus, failures, others):
    """Appends all that failed, and the shortest of the others while there is room."""
    text = corpus.read_text() + "".join(failures)
    for line in sorted(others, key=len):
        if len(text) + len(line) <= (CORPUS_BYTES_MAX if corpus.stem in STANDALONE_TARGETS else SERVER_CORPUS_BYTES_MAX):
            text += line
    corpus.write_text(text)


def main():
    parser = argparse.ArgumentParser(prog="./dev fuzz", description=__doc__)
    parser.add_argument("targets", nargs="*", metavar="TARGET", help=f"{', '.join(TARGETS)}; all if none is named")
    parser.add_argument("--seconds", type=int, default=600, help="for each target")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 1 << 31))
    parser.add_argument("--keep", action="store_true", help="adds what failed or reached new code to fuzz/corpus")
    parser.add_argument("--jobs", type=int, default=1, help="how many targets run at a time")
    options = parser.parse_intermixed_args()
    for unknown in set(options.targets) - set(TARGETS):
        parser.error(f"unknown target {unknown}")
    targets = list(dict.fromkeys(options.targets)) or TARGETS
    standalone = set(targets) & set(STANDALONE_TARGETS) and build()
    server = set(targets) - set(STANDALONE_TARGETS) and build_server_fuzzer()
    resource.setrlimit(resource.RLIMIT_STACK, (STACK_BYTES, resource.getrlimit(resource.RLIMIT_STACK)[1]))
    with ThreadPoolExecutor(options.jobs) as pool:
        passed = list(pool.map(lambda t: fuzz(standalone if t in STANDALONE_TARGETS else server, t, options), targets))
    print(f"{sum(passed)} passed, {passed.count(False)} failed")
    sys.exit(not all(passed))


if __name__ == "__main__":
    main()
