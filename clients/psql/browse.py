"""Everything that psql asks by itself: its backslash commands, and the completion of words by the tabulator."""

import os
import pty
import select
import subprocess
import time

# All that describe something; `+` tells more, `S` tells of the system too.
COMMANDS = r"""
\conninfo
\d
\d people
\d+ people
\d shop.orders
\d+ shop.products
\d+ shop.sales
\d shop.invoice_number
\d shop.orders_placed
\d people_id_seq
\d shop.address
\d "数据 仓库".*
\d "Mixed Case"
\d nosuch
\dS+ pg_class
\dA
\dA+
\dAc
\dAc+ btree integer
\dAf
\dAf+ btree
\dAo btree integer_ops
\dAo+ hash
\dAp btree integer_ops
\dAp+ hash
\db
\db+
\dc
\dC
\dC+ integer
\dconfig
\dconfig+ search_path
\dd
\dd shop.*
\ddp
\dD
\dD+ shop.*
\dE
\des
\des+
\det
\det+
\deu
\deu+
\dew
\dew+
\df
\df+ shop.*
\dfS now
\da
\daS max
\dF
\dF+ english
\dFd
\dFd+ simple
\dFp
\dFp+
\dFt
\dFt+
\dg
\dg+
\di
\di+ shop.*
\dl
\dL
\dL+
\dm
\dn
\dn+
\do
\doS ||
\dO
\dp
\dp shop.*
\dP
\dP+
\drds
\dRp
\dRp+
\dRs
\dRs+
\ds
\ds+ shop.*
\dt
\dt+
\dt shop.*
\dt *.*les
\dT
\dT+ shop.*
\dT+ mood
\dTS+ integer
\du
\du+
\dv
\dv+ shop.*
\dx
\dx+
\dX
\dy
\l
\l+ corpus
\lo_list
\sf pg_catalog.now
\sf+ nosuch
\sv shop.sales
\sv+ "Happy"
\z
\encoding
\echo :VERSION
SELECT id, name, 1.5 AS n FROM people \gdesc
SELECT id FROM people ORDER BY id \gset last_
SELECT 'SELECT ' || id FROM people ORDER BY id \gexec
SELECT feels, id, name FROM people \crosstabview
\copy shop.products TO '/dev/null' CSV HEADER
\set FETCH_COUNT 2
SELECT id, name FROM people ORDER BY id;
\unset FETCH_COUNT
\set ON_ERROR_ROLLBACK on
BEGIN;
SELECT nosuch;
SELECT count(*) FROM shop.orders;
COMMIT;
"""

# What is typed before the tabulator is pressed twice.
WORDS = [
    "SELECT * FROM ", "SELECT * FROM sh", "SELECT * FROM shop.", "SELECT * FROM shop.o", 'SELECT * FROM "M', "SELECT * FROM people WHERE ", "INSERT INTO ", "INSERT INTO people (",
    "UPDATE ", "UPDATE people SET ", "DELETE FROM ", "TRUNCATE TABLE ", "ALTER TABLE ", "ALTER TABLE people ALTER COLUMN ", "ALTER TABLE people DROP CONSTRAINT ", "ALTER TABLE people RENAME COLUMN ",
    "ALTER TABLE people ALTER COLUMN name TYPE ", "ALTER TYPE ", "ALTER TYPE mood RENAME VALUE ", "ALTER SEQUENCE ", "ALTER INDEX ", "ALTER VIEW ", "ALTER SCHEMA ", "ALTER ROLE ", "ALTER DATABASE ",
    "ALTER TABLE people OWNER TO ", "ALTER TABLE people SET SCHEMA ", "ALTER DOMAIN ", "ALTER EXTENSION ", "ALTER FUNCTION ", "ALTER TRIGGER ", "ALTER POLICY ",
    "DROP TABLE ", "DROP TABLE shop.", "DROP VIEW ", "DROP INDEX ", "DROP SEQUENCE ", "DROP TYPE ", "DROP SCHEMA ", "DROP DATABASE ", "DROP ROLE ", "DROP FUNCTION ", "DROP EXTENSION ", "DROP MATERIALIZED VIEW ",
    "CREATE INDEX x ON ", "CREATE INDEX x ON people (", "CREATE TABLE x (LIKE ", "CREATE EXTENSION ", "CREATE TABLE x (a ", "COMMENT ON TABLE ", "COMMENT ON COLUMN ", "COMMENT ON CONSTRAINT ", "COPY ", "ANALYZE ", "VACUUM ", "EXPLAIN SELECT * FROM ",
    "GRANT SELECT ON ", "GRANT ", "REVOKE ALL ON shop.orders FROM ", "LOCK TABLE ", "SET ", "SET search_path TO ", "SET TimeZone TO ", "SET IntervalStyle TO ", "SHOW ", "RESET ", "SELECT count(*) FROM people JOIN ", "LISTEN ", "EXECUTE ", "DEALLOCATE ", "FETCH FROM ",
    "CALL ", "REFRESH MATERIALIZED VIEW ", "REINDEX TABLE ", "CLUSTER ", r"\d ", r"\d sh", r"\dt ", r"\df ", r"\dT ", r"\dn ", r"\du ", r"\di ", r"\ds ", r"\dv ", r"\dx ", r"\c ", r"\sf ", r"\sv ", r"\encoding ", r"\password ", r"\dF ", r"\dconfig ",
]
# Seconds of silence after which psql has said all; a server that is busy answers later.
QUIET = 0.12


def read(terminal):
    """Takes what psql writes until it is quiet."""
    said = b""
    while select.select([terminal], [], [], QUIET)[0]:
        try:
            said += os.read(terminal, 1 << 16)
        except OSError:
            break
    return said


def complete():
    """psql at a terminal, where it asks the server for names."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.environ.update(TERM="xterm", PAGER="cat", INPUTRC="/dev/null")
        os.execvp("psql", ["psql", "-X"])
    # What is typed before the prompt is lost, and a Ctrl-C ends psql: nothing would be recorded, and nobody told.
    deadline, said = time.monotonic() + 30, b""
    while b"=#" not in said:
        assert time.monotonic() < deadline, f"psql shows no prompt: {said}"
        said += read(terminal)
    for words in WORDS:
        os.write(terminal, words.encode() + b"\t\t")
        read(terminal)
        # "Display all possibilities?" is answered by n; then the line is given up.
        os.write(terminal, b"n\x15\x03")
        read(terminal)
    os.write(terminal, b"\\q\n")
    read(terminal)
    os.close(terminal)
    os.waitpid(pid, 0)


subprocess.run(["psql", "-Xq", "-P", "pager=off"], input=COMMANDS, text=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
complete()
