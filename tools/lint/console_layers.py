"""Checks the imports of the web console against its layers, which clients/console/README.md describes."""

import graphlib
import os
import re
from pathlib import Path

SOURCE = Path("clients/console/src")
# The files and folders of SOURCE, from the bottom up. Each may import only those before it.
LAYERS = ["store", "preferences", "router", "api", "i18n", "registry", "ui", "comparison", "object"]
LAYERS += ["automation", "pages", "shell", "main"]
RELATIVE_IMPORT = re.compile(r"""\b(?:from|import)\s*\(?\s*["'`](\.\.?/[^"'`]+)""")


def list_imports(path: Path) -> list[Path]:
    """Imports of types and dynamic imports count too."""
    targets = (Path(os.path.normpath(path.parent / name)) for name in RELATIVE_IMPORT.findall(path.read_text()))
    return [target for target in targets if target.is_relative_to(SOURCE)]


def find_layer(path: Path) -> str:
    return Path(path.relative_to(SOURCE).parts[0]).stem


def describe_violation(path: Path, target: Path) -> str | None:
    layer, target_layer = find_layer(path), find_layer(target)
    if target_layer in LAYERS[LAYERS.index(layer) + 1 :]:
        return f"{layer} may not import {target_layer}, which is above it"
    if layer == target_layer == "pages" and path.relative_to(SOURCE).parts[1] != target.relative_to(SOURCE).parts[1]:
        return "a page may not import another page's files"
    return None


def check_layers(files: list[Path]) -> bool:
    imports = {path: list_imports(path) for path in files if not path.name.endswith(".d.ts")}
    problems = []
    for path, targets in imports.items():
        if find_layer(path) not in LAYERS:
            problems.append(f"{path}: is in no layer; add it to LAYERS in tools/lint/console_layers.py")
            continue
        for target in targets:
            if reason := describe_violation(path, target):
                problems.append(f"{path}: {reason}: {target}")
    try:
        graphlib.TopologicalSorter(imports).prepare()
    except graphlib.CycleError as error:
        problems.append("import cycle: " + " -> ".join(map(str, reversed(error.args[1]))))
    for problem in problems:
        print(problem)
    return not problems
