"""Functions in WebAssembly, from modules that wasmtime assembles."""

import base64

from harness import ServerTest
from test_dumps import restore_script, run_program
from wasmtime import wat2wasm

MODULE = """
(memory (export "memory") 1)
(global $free (mut i32) (i32.const 0))
(func (export "alloc") (param i32) (result i32)
  (global.get $free) (global.set $free (i32.add (global.get $free) (local.get 0))))
(func (export "echo") (param i32 i32) (result i64)
  (i64.or (i64.shl (i64.extend_i32_u (local.get 0)) (i64.const 32)) (i64.extend_i32_u (local.get 1))))
(func (export "slice") (param i64) (result i64) (local.get 0))
(func (export "divide") (param i32 i32) (result i32) (i32.div_s (local.get 0) (local.get 1)))
(func (export "times") (param f64 f64) (result f64) (f64.mul (local.get 0) (local.get 1)))
(func (export "grow") (param i32) (result i32) (memory.grow (local.get 0)))
(func (export "spin") (param i32) (result i32) (loop (br 0)) (i32.const 0))
(func $recurse (export "recurse") (param i32) (result i32) (call $recurse (local.get 0)))
"""


def define(signature, module=MODULE):
    encoded = base64.b64encode(wat2wasm(f"(module {module})")).decode()
    return f"CREATE FUNCTION {signature} IMMUTABLE LANGUAGE wasm AS '{encoded}', '{signature.split('(')[0]}';"


class WasmTest(ServerTest):
    def test_values_are_passed_and_returned(self):
        self.db.run(define("echo(text) RETURNS text") + define("slice(bigint) RETURNS bytea"))
        self.assertEqual(self.db.rows("SELECT echo('价格'), echo(''), echo(NULL)"), [("价格", "", None)])
        self.assertEqual(self.db.rows("SELECT slice(2), slice(-1)"), [("\\x0000", None)])
        # More than its one page of memory, which it never frees.
        texts = "(SELECT repeat(n::text, 100) AS t FROM generate_series(1, 1000) n) s"
        self.assertEqual(self.db.run(f"SELECT count(*) FROM {texts} WHERE echo(t) = t"), "1000")

    def test_a_reader_returns_rows(self):
        self.db.run(define("echo(bytea) RETURNS jsonb"))
        query = """SELECT * FROM jsonb_to_recordset(echo('[{"a": 1}, {"a": 2}]')) AS r(a int)"""
        self.assertEqual(self.db.run(query), "1\n2")
        self.assertRegex(self.db.error("SELECT echo('[')"), "^22P02")
        self.assertRegex(self.db.error("SELECT echo('\\xff')"), "^22021")

    def test_traps_and_limits(self):
        for signature in ["divide(int, int)", "grow(int)", "spin(int)", "recurse(int)"]:
            self.db.run(define(f"{signature} RETURNS int"))
        self.db.run(define("slice(bigint) RETURNS bytea"))
        for call in ["divide(1, 0)", "recurse(1)", "slice(70000)"]:
            self.assertRegex(self.db.error(f"SELECT {call}"), "^38000")
        self.assertEqual(self.db.run("SELECT grow(256), divide(7, 2)"), "-1|3")
        self.db.run("SET statement_timeout = 300")
        for query in ["SELECT spin(1)", "SELECT spin(n) FROM generate_series(1, 9) n"]:
            self.assertRegex(self.db.error(query), "^57014")

    def test_bad_modules_are_refused(self):
        function = '(func (export "f") (result i32) (i32.const 1))'
        for extra in ['(import "env" "g" (func))', "(memory 257)", "(func $s) (start $s)"]:
            self.assertRegex(self.db.error(define("f() RETURNS int", extra + function)), "^42P13")
        for signature in ["f(int) RETURNS int", "g() RETURNS int"]:
            self.assertRegex(self.db.error(define(signature, function)), "^42P13")
        for text in ["AGFzbQ==", "!"]:
            self.assertRegex(self.db.error(f"CREATE FUNCTION f() RETURNS int LANGUAGE wasm AS '{text}', 'f'"), "^42P13")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.functions"), "0")

    def test_routines_and_their_users_survive_a_dump(self):
        self.db.run(define("times(float8, float8) RETURNS float8"))
        self.db.run("""
            CREATE AGGREGATE product(float8) (sfunc = times, stype = float8, combinefunc = times);
            CREATE TABLE t AS SELECT n::float8 FROM generate_series(1, 4) n;
            CREATE UNIQUE INDEX ON t (times(n, n));
            CREATE FUNCTION total() RETURNS float8 LANGUAGE sql AS 'SELECT product(n) FROM t';
            CREATE FUNCTION large() RETURNS SETOF float8 LANGUAGE sql AS 'SELECT n FROM t WHERE n > 3';
            CREATE VIEW a AS SELECT total(), large FROM large();
            CREATE MATERIALIZED VIEW b AS SELECT total()""")
        self.db.run("CREATE DATABASE restored")
        dump = run_program(self.server, "pg_dump", self.tenant).stdout
        self.assertEqual(restore_script(self.server, "restored", dump), "")
        copy = self.server.connect("restored")
        self.addCleanup(copy.close)
        self.assertEqual(copy.run("SELECT * FROM a, b"), "24|4|24")
        self.assertRegex(copy.error("INSERT INTO t VALUES (-2)"), "^23505")
