"""Finds the new scripts of the work tree in the current folder and runs the checkers that tools/lint.sh installed."""

import ast
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from console_layers import check_layers

CONFIG = Path(__file__).parent
EXEMPT_LIST = Path("tools/lint-exempt.txt")
CONSOLE = Path("clients/console")

SUFFIXES = {
    "python": {".py", ".pyi"},
    "shell": {".sh", ".bash"},
    "node": {".ts", ".tsx", ".mts", ".cts", ".js", ".jsx", ".mjs", ".cjs"},
}
INTERPRETERS = {"python": rb"python[\d.]*", "shell": rb"(ba|da|k)?sh", "node": rb"node(js)?|tsx|ts-node"}
TEST_PATH = re.compile(r"^(clients|fuzz)/|(^|/)tests/|(^|/)(test_[^/]*|[^/]*_test|conftest)\.py$|\.(test|spec)\.\w+$")


def detect_language(path: Path) -> str | None:
    for language, suffixes in SUFFIXES.items():
        if path.suffix in suffixes:
            return language
    with path.open("rb") as file:
        first_line = file.readline(200)
    for language, interpreter in INTERPRETERS.items():
        if re.match(rb"#!\s*/(.*[/ ])?(" + interpreter + rb")(\s|$)", first_line):
            return language
    return None


def is_test(path: Path) -> bool:
    return TEST_PATH.search(path.as_posix()) is not None


def read_exempt_list() -> set[Path]:
    return {Path(line) for line in EXEMPT_LIST.read_text().splitlines() if line and not line.startswith("#")}


def find_new_scripts(exempt: set[Path]) -> dict[str, list[Path]]:
    listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"])
    scripts: dict[str, list[Path]] = {language: [] for language in SUFFIXES}
    for path in sorted({Path(name) for name in os.fsdecode(listing).split("\0")} - exempt):
        if path.is_file() and (language := detect_language(path)):
            scripts[language].append(path)
    return scripts


def run_command(*command: str | Path) -> bool:
    return subprocess.run(command, check=False).returncode == 0


def check_exempt_list(exempt: list[Path]) -> bool:
    missing = [path for path in exempt if not path.is_file()]
    for path in missing:
        print(f"{EXEMPT_LIST}: {path} does not exist")
    return not missing


def run_ruff(files: list[Path], *action: str) -> bool:
    return run_command("ruff", *action, "--quiet", "--no-cache", "--config", CONFIG / "ruff.toml", "--", *files)


def run_shellcheck(files: list[Path]) -> bool:
    return run_command("shellcheck", "--norc", "--external-sources", "--source-path=SCRIPTDIR", "--", *files)


def run_eslint(files: list[Path], tools: Path) -> bool:
    # The configuration finds its imports only from below the folder that holds node_modules.
    with tempfile.TemporaryDirectory(dir=tools) as folder:
        config = shutil.copy(CONFIG / "eslint.config.mjs", folder)
        return run_command("eslint", "--config", config, "--max-warnings=0", "--", *files)


def find_imported_names(path: Path) -> set[str]:
    try:
        nodes = list(ast.walk(ast.parse(path.read_bytes())))
    except SyntaxError:
        return set()
    names = [node.name for node in nodes if isinstance(node, ast.alias)]
    names += [node.module for node in nodes if isinstance(node, ast.ImportFrom) and node.module]
    return {name.rpartition(".")[2] for name in names}


def format_mypy_section(modules: set[str], *options: str) -> str:
    patterns = ",".join(f"{name},*.{name}" for name in sorted(modules))
    return "\n".join([f"[mypy-{patterns}]", *options, ""]) if modules else ""


def format_mypy_config(files: list[Path], exempt: set[Path]) -> str:
    """Exempt modules count as Any, and the files that import them may return, subclass and decorate with Any."""
    untyped = {path.stem for path in exempt if path.suffix == ".py"} - sys.stdlib_module_names
    untyped -= {path.stem for path in files}
    importers = {path.stem for path in files if find_imported_names(path) & untyped}
    allow_any = ["warn_return_any = False", "disallow_subclassing_any = False", "disallow_untyped_decorators = False"]
    return (
        "[mypy]\nfollow_imports = silent\nscripts_are_modules = True\n"
        + format_mypy_section(untyped, "follow_imports = skip", "ignore_missing_imports = True")
        + format_mypy_section(importers, *allow_any)
    )


def run_mypy(files: list[Path], exempt: set[Path], tools: Path) -> bool:
    passed = True
    # One run per folder, because scripts in different folders may share a module name.
    for folder in sorted({path.parent for path in files}):
        siblings = [path for path in files if path.parent == folder]
        with tempfile.NamedTemporaryFile("w", suffix=".ini") as config:
            config.write(format_mypy_config(siblings, exempt))
            config.flush()
            options = ["--strict", "--no-warn-unused-configs", "--no-error-summary", f"--config-file={config.name}"]
            # Absolute paths keep clones apart in the cache.
            passed &= run_command("mypy", *options, f"--cache-dir={tools / 'mypy'}", *map(Path.absolute, siblings))
    return passed


def run_tsc(files: list[Path], exempt: set[Path], tools: Path) -> bool:
    modules = tools / "node_modules"
    packages = json.loads((CONFIG / "package.json").read_text())["devDependencies"]
    project = {
        "extends": str(CONFIG / "tsconfig.base.json"),
        "compilerOptions": {
            "typeRoots": [str(modules / "@types")],
            "paths": {name: [str(modules / name)] for name in packages},
        },
        "files": [str(path.absolute()) for path in files],
    }
    with tempfile.NamedTemporaryFile("w", suffix=".json") as config:
        json.dump(project, config)
        config.flush()
        command = ["tsc", "--strict", "--pretty", "false", "--project", config.name]
        result = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    # tsc cannot skip an imported file, so errors in exempt files and tests are dropped here.
    errors = re.findall(r"^\S.*(?:\n .*)*", result.stdout, re.MULTILINE)
    passed = result.returncode == 0 or bool(errors)
    for error in errors:
        place = re.match(r"(.+?)\(\d+,\d+\): ", error)
        if not place or not (Path(place[1]) in exempt or is_test(Path(place[1]))):
            print(error)
            passed = False
    return passed


def check_console_types() -> bool:
    """The console is a project of its own, with its own packages and compiler options."""
    installed = subprocess.run([CONSOLE / "build.sh", "--packages"], stdout=subprocess.DEVNULL, check=False)
    return installed.returncode == 0 and run_command("tsc", "--strict", "--pretty", "false", "--project", CONSOLE)


def main() -> int:
    tools = Path(sys.argv[1])
    exempt = read_exempt_list()
    scripts = find_new_scripts(exempt)
    sources = {language: [path for path in paths if not is_test(path)] for language, paths in scripts.items()}
    checks: list[tuple[str, list[Path], Callable[[list[Path]], bool]]] = [
        ("exempt list", sorted(exempt), check_exempt_list),
        ("ruff check", scripts["python"], lambda files: run_ruff(files, "check")),
        ("ruff format", scripts["python"], lambda files: run_ruff(files, "format", "--diff")),
        ("shellcheck", scripts["shell"], run_shellcheck),
        ("eslint", scripts["node"], lambda files: run_eslint(files, tools)),
        ("mypy", sources["python"], lambda files: run_mypy(files, exempt, tools)),
        ("tsc", sources["node"], lambda files: run_tsc(files, exempt, tools)),
    ]
    if console := [path for path in scripts["node"] if path.is_relative_to(CONSOLE / "src")]:
        checks.append(("layers, console", console, check_layers))
        checks.append(("tsc, console", console, lambda _: check_console_types()))
    all_passed = True
    for name, files, check in checks:
        passed = not files or check(files)
        print(f"{name}: {'ok' if passed else 'FAILED'} (files: {len(files)})", flush=True)
        all_passed &= passed
    return 0 if all_passed else 1


if __name__ == "__main__":
    sys.exit(main())
