"""tools/lint.sh on sample trees."""

import re
import subprocess
import unittest

from support import REPOSITORY, make_folder, write_files

UNTYPED_PYTHON = "def double(x):\n    return x * 2\n"
UNTYPED_SCRIPT = "export function double(x) {\n  return x * 2;\n}\n"
BAD_PYTHON = "import os\ndef double( x ): return x*2\nclass Base: pass\nwrong: int = ''\n"
BAD_SHELL = "#!/bin/sh\necho $1\n"
BAD_SCRIPT = UNTYPED_SCRIPT + "const unused = 1;\n"
CONSOLE_PROJECT = '{"compilerOptions": {"allowImportingTsExtensions": true, "noEmit": true, "types": []}}'

PYTHON_IMPORTER = """\
from far import triple
from old import Base, double


class Derived(Base):
    @double
    def compute(self) -> int:
        return double(triple(1))
"""


class LintTest(unittest.TestCase):
    def assert_failures(self, expected, files, exempt=(), tracked=()):
        root = make_folder(self)
        write_files(root, {**files, "tools/lint-exempt.txt": "".join(f"{name}\n" for name in exempt)})
        subprocess.run(["git", "init", "--quiet", root], check=True)
        if tracked:
            subprocess.run(["git", "add", *tracked], cwd=root, check=True)
        command = [REPOSITORY / "tools/lint.sh", root]
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(re.findall(r"^(.+): FAILED", result.stdout, re.MULTILINE), expected, result.stdout)
        self.assertEqual(result.returncode, 1 if expected else 0, result.stdout)
        return result.stdout

    def test_ruff_check_fails_on_a_tracked_test(self):
        output = self.assert_failures(["ruff check"], {"tests/a.py": "import os\n"}, tracked=["tests/a.py"])
        self.assertIn("F401", output)

    def test_ruff_format_fails_on_a_test(self):
        self.assertIn("+x = 1", self.assert_failures(["ruff format"], {"tests/a.py": "x  =  1\n"}))

    def test_shellcheck_fails_on_a_test(self):
        self.assertIn("SC2086", self.assert_failures(["shellcheck"], {"tests/a b.sh": BAD_SHELL}))

    def test_eslint_fails_on_tests(self):
        output = self.assert_failures(["eslint"], {"tests/a.ts": BAD_SCRIPT, "tests/b.js": BAD_SCRIPT})
        self.assertEqual(output.count("no-unused-vars"), 2, output)

    def test_mypy_fails_on_untyped_source(self):
        self.assertIn("no-untyped-def", self.assert_failures(["mypy"], {"latests/a.py": UNTYPED_PYTHON}))

    def test_tsc_fails_on_untyped_source(self):
        output = self.assert_failures(["tsc"], {"web/a.ts": UNTYPED_SCRIPT, "web/b.js": UNTYPED_SCRIPT})
        self.assertEqual(output.count("TS7006"), 2, output)

    def test_console_imports_follow_its_layers(self):
        imports = {
            "api/up.ts": 'import "../ui/fine.ts";',
            "ui/fine.ts": 'import "../store.ts";',
            "store.ts": "",
            "pages/a/index.ts": 'void import("../b/index.ts");',
            "pages/b/index.ts": 'import "./part.ts";\nexport type B = 1;',
            "pages/b/part.ts": 'export type { B } from "./index.ts";',
            "stray.ts": "",
        }
        files = {f"clients/console/src/{name}": f"{text}\nexport {{}};\n" for name, text in imports.items()}
        files["clients/console/build.sh"] = "#!/bin/sh\n"
        files["clients/console/tsconfig.json"] = CONSOLE_PROJECT
        output = self.assert_failures(["layers, console"], files).replace("clients/console/src/", "")
        self.assertIn("api/up.ts: api may not import ui, which is above it: ui/fine.ts", output)
        self.assertIn("pages/a/index.ts: a page may not import another page's files: pages/b/index.ts", output)
        self.assertRegex(output, "import cycle: .*pages/b/part.ts -> pages/b/index.ts")
        self.assertIn("stray.ts: is in no layer", output)
        self.assertNotRegex(output, "(?m)^ui/fine.ts")

    def test_untyped_tests_pass(self):
        files = dict.fromkeys(["a/tests/b.py", "test_a.py", "a_test.py", "clients/a.py"], UNTYPED_PYTHON)
        self.assert_failures([], files | dict.fromkeys(["tests/a.ts", "web/a.test.ts"], UNTYPED_SCRIPT))

    def test_scripts_are_found_by_shebang(self):
        files = {
            "a": BAD_SHELL,
            "b": "#!/usr/bin/env python3\n" + UNTYPED_PYTHON,
            "tests/c": "#!/usr/bin/env node\n" + BAD_SCRIPT,
        }
        output = self.assert_failures(["shellcheck", "eslint", "mypy"], files)
        for rule in ["SC2086", "no-unused-vars", "no-untyped-def"]:
            self.assertIn(rule, output)

    def test_exempt_and_ignored_files_are_skipped(self):
        old = {"old.py": BAD_PYTHON, "old.sh": BAD_SHELL, "old.js": BAD_SCRIPT}
        self.assert_failures([], {**old, ".gitignore": "/out\n", "out/a.py": BAD_PYTHON}, exempt=old)

    def test_typed_source_may_import_exempt_modules(self):
        old = {"a/old.py": BAD_PYTHON, "b/far.py": BAD_PYTHON, "a/old.js": BAD_SCRIPT}
        script = 'import { pid } from "node:process";\nimport { double } from "./old.js";\n'
        new = {"a/new.py": PYTHON_IMPORTER, "a/new.ts": script + "export const n: number = double(pid);\n"}
        self.assert_failures([], old | new, exempt=old)

    def test_source_that_imports_an_exempt_module_still_needs_types(self):
        files = {"old.py": BAD_PYTHON, "new.py": "import old\n\n\ndef quadruple(x):\n    return old.double(x) * 2\n"}
        self.assertIn("new.py:4", self.assert_failures(["mypy"], files, exempt=["old.py"]))

    def test_missing_exempt_file_is_an_error(self):
        self.assertIn("gone.py does not exist", self.assert_failures(["exempt list"], {}, exempt=["gone.py"]))
