import java.sql.*;
import java.util.*;

/** Migrates as Flyway does, which no package has: one connection holds a lock and writes the history, another runs the scripts. */
public class Migrate {
    static final String HISTORY = "\"app\".\"flyway_schema_history\"";
    static Connection history, scripts;

    public static void main(String[] arguments) throws SQLException {
        String url = "jdbc:postgresql://%s:%s/%s".formatted(System.getenv("PGHOST"), System.getenv("PGPORT"), System.getenv("PGDATABASE"));
        history = DriverManager.getConnection(url, System.getenv("PGUSER"), "");
        scripts = DriverManager.getConnection(url, System.getenv("PGUSER"), "");
        start();
        migrate(1, "tables", """
            CREATE TABLE authors (id bigserial PRIMARY KEY, name varchar(40) NOT NULL, born text);
            CREATE TABLE books (id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY, author bigint REFERENCES authors, title text);
            INSERT INTO authors (name, born) VALUES ('Ann', '1990-02-03')""");
        migrate(2, "backfill", """
            ALTER TABLE authors ADD COLUMN slug text;
            UPDATE authors SET slug = lower(name);
            ALTER TABLE authors ALTER COLUMN slug SET NOT NULL, ADD CONSTRAINT one_slug UNIQUE (slug)""");
        migrate(3, "types", "ALTER TABLE authors ALTER COLUMN born TYPE date USING born::date; ALTER TABLE books RENAME title TO name");
        migrate(4, "view", "CREATE OR REPLACE VIEW names AS SELECT name FROM authors; GRANT SELECT ON names TO PUBLIC");
        migrate(5, "error", "CREATE TABLE half (a integer); ALTER TABLE authors ADD COLUMN half integer; SELECT 1 / 0");
        ask(scripts, "outside a transaction", "CREATE INDEX CONCURRENTLY by_name ON authors (name)");
        ask(scripts, "rows", "SELECT * FROM authors");
        ask(history, "info", "SELECT installed_rank, version, description, checksum, success FROM " + HISTORY + " WHERE installed_rank > ? ORDER BY installed_rank", -1);
        clean();
    }

    static void start() {
        ask(history, "user", "SELECT CURRENT_USER, current_schema");
        ask(history, "path", "SHOW search_path");
        ask(history, "hosted", "SELECT rolname FROM pg_roles WHERE rolname ILIKE 'rds_superuser'");
        ask(history, "schema exists", "SELECT COUNT(*) FROM pg_namespace WHERE nspname=?", "app");
        ask(history, "schema", "CREATE SCHEMA \"app\"");
        ask(history, "schema is used", """
            SELECT EXISTS (SELECT c.oid FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            LEFT JOIN pg_catalog.pg_depend d ON d.objid = c.oid AND d.deptype = 'e'
            WHERE n.nspname = ? AND d.objid IS NULL AND c.relkind IN ('r', 'v', 'S', 't')
            UNION ALL SELECT t.oid FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
            WHERE n.nspname = ? AND t.typcategory NOT IN ('A', 'C'))""", "app", "app");
        ask(history, "history", """
            CREATE TABLE %1$s (installed_rank INT NOT NULL, version VARCHAR(50), description VARCHAR(200) NOT NULL, checksum INTEGER,
            installed_on TIMESTAMP NOT NULL DEFAULT now(), success BOOLEAN NOT NULL);
            ALTER TABLE %1$s ADD CONSTRAINT flyway_schema_history_pk PRIMARY KEY (installed_rank);
            CREATE INDEX flyway_schema_history_s_idx ON %1$s (success)""".formatted(HISTORY));
        ask(scripts, "role", "SET ROLE '" + System.getenv("PGUSER") + "'");
        ask(scripts, "set path", "SELECT set_config('search_path', ?, false)", "app,\"$user\", public");
    }

    static void migrate(int version, String name, String script) throws SQLException {
        String lock = "SELECT pg_try_advisory_xact_lock(77431708279161)";
        history.setAutoCommit(false);
        ask(history, name + " lock", lock);
        ask(scripts, name + " lock is taken", lock);
        scripts.setAutoCommit(false);
        if (ask(scripts, name, script)) {
            String row = " (installed_rank, version, description, checksum, success) VALUES (?, ?, ?, ?, ?)";
            ask(history, name + " noted", "INSERT INTO " + HISTORY + row, version, "" + version, name, script.hashCode(), true);
        } else {
            scripts.rollback();
        }
        // Which commits.
        scripts.setAutoCommit(true);
        history.setAutoCommit(true);
    }

    static void clean() {
        ask(history, "tables to clean", """
            SELECT t.table_name FROM information_schema.tables t
            LEFT JOIN pg_depend d ON d.objid = (quote_ident(t.table_schema) || '.' || quote_ident(t.table_name))::regclass::oid AND d.deptype = 'e'
            WHERE table_schema = ? AND table_type = 'BASE TABLE' AND d.objid IS NULL AND NOT (SELECT EXISTS (SELECT inhrelid FROM pg_catalog.pg_inherits
            WHERE inhrelid = (quote_ident(t.table_schema) || '.' || quote_ident(t.table_name))::regclass::oid)) ORDER BY 1""", "app");
        ask(history, "sequences to clean", "SELECT sequence_name FROM information_schema.sequences WHERE sequence_schema = ?", "app");
        ask(history, "clean", "DROP VIEW IF EXISTS app.names CASCADE; DROP TABLE app.authors CASCADE; DROP SCHEMA app CASCADE");
    }

    /** Prints a scenario's line; whether it went well. */
    static boolean ask(Connection connection, String name, String sql, Object... values) {
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            for (int i = 0; i < values.length; i++) statement.setObject(i + 1, values[i]);
            System.out.println(name + ": " + (statement.execute() ? cells(statement.getResultSet()) : statement.getUpdateCount()));
            return true;
        } catch (SQLException e) {
            System.out.println(name + ": error: " + e.getSQLState() + " " + e.getMessage().replace('\n', ' '));
            return false;
        }
    }

    static List<String> cells(ResultSet rows) throws SQLException {
        List<String> cells = new ArrayList<>();
        while (rows.next()) {
            for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) cells.add(rows.getString(i));
        }
        return cells;
    }
}
