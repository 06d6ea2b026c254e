import java.io.StringReader;
import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.util.Properties;
import org.postgresql.PGConnection;
import org.postgresql.core.BaseConnection;

/** What pgjdbc asks by itself: all of DatabaseMetaData, columns of results, types that it does not know, transactions. */
public final class Browse {
    interface Ask {
        Object run() throws Exception;
    }

    /** Reads all that is found; what fails does so with every server, and is said. */
    private static void ask(Ask ask) {
        try {
            Object found = ask.run();
            if (found instanceof ResultSet rows) {
                while (rows.next()) {
                    for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                        rows.getObject(i);
                    }
                }
                rows.close();
            }
        } catch (Exception e) {
            System.err.println(e);
        }
    }

    private static void metadata(DatabaseMetaData m) {
        String[][] tables = {{null, "%"}, {"shop", "orders"}, {"shop", "%"}, {"public", "people"}, {"数据 仓库", "%"}};
        ask(m::getCatalogs);
        ask(m::getSchemas);
        ask(() -> m.getSchemas("corpus", "sh%"));
        ask(m::getTableTypes);
        ask(m::getTypeInfo);
        ask(m::getSQLKeywords);
        ask(m::getMaxColumnNameLength);
        ask(m::getMaxIndexLength);
        ask(m::getMaxColumnsInIndex);
        ask(m::getDefaultTransactionIsolation);
        ask(m::getClientInfoProperties);
        ask(() -> m.getTables(null, null, "%", null));
        ask(() -> m.getTables("corpus", "shop", "%", new String[] {"TABLE", "VIEW"}));
        ask(() -> m.getTables(null, "public", "p%", new String[] {"TABLE", "PARTITIONED TABLE", "FOREIGN TABLE", "MATERIALIZED VIEW", "SEQUENCE", "INDEX"}));
        ask(() -> m.getTables(null, "pg_catalog", "pg_cl%", new String[] {"SYSTEM TABLE", "SYSTEM VIEW"}));
        for (String[] t : tables) {
            ask(() -> m.getColumns(null, t[0], t[1], "%"));
            ask(() -> m.getColumnPrivileges(null, t[0], t[1], "%"));
            ask(() -> m.getTablePrivileges(null, t[0], t[1]));
        }
        ask(() -> m.getColumns(null, "shop", "orders", "p%"));
        for (String[] t : new String[][] {{"shop", "orders"}, {"shop", "products"}, {"public", "people"}, {null, "people"}}) {
            ask(() -> m.getPrimaryKeys(null, t[0], t[1]));
            ask(() -> m.getImportedKeys(null, t[0], t[1]));
            ask(() -> m.getExportedKeys(null, t[0], t[1]));
            ask(() -> m.getIndexInfo(null, t[0], t[1], false, true));
            ask(() -> m.getIndexInfo(null, t[0], t[1], true, false));
            ask(() -> m.getBestRowIdentifier(null, t[0], t[1], DatabaseMetaData.bestRowSession, true));
            ask(() -> m.getVersionColumns(null, t[0], t[1]));
        }
        ask(() -> m.getCrossReference(null, "public", "people", null, "shop", "orders"));
        ask(() -> m.getProcedures(null, "public", "%"));
        ask(() -> m.getProcedureColumns(null, "pg_catalog", "date_trunc", "%"));
        ask(() -> m.getFunctions(null, "pg_catalog", "date_trunc"));
        ask(() -> m.getFunctions(null, "shop", "%"));
        ask(() -> m.getFunctionColumns(null, "pg_catalog", "date_trunc", "%"));
        ask(() -> m.getUDTs(null, "shop", "%", null));
        ask(() -> m.getUDTs(null, null, "addr%", new int[] {java.sql.Types.STRUCT, java.sql.Types.DISTINCT}));
    }

    /** Columns of a result, whose tables and defaults are looked up, and types that are asked for when they are met. */
    private static void results(Connection c) throws SQLException {
        try (Statement s = c.createStatement();
                ResultSet r = s.executeQuery("SELECT p.*, o.id AS order_id, o.total FROM people p JOIN shop.orders o ON o.person = p.id ORDER BY o.id")) {
            ResultSetMetaData m = r.getMetaData();
            for (int i = 1; i <= m.getColumnCount(); i++) {
                int column = i;
                for (Method about : ResultSetMetaData.class.getMethods()) {
                    if (about.getParameterCount() == 1 && about.getParameterTypes()[0] == int.class) {
                        ask(() -> about.invoke(m, column));
                    }
                }
            }
            while (r.next()) {
                ask(() -> r.getArray("tags").getArray());
                ask(() -> r.getObject("feels"));
            }
        }
        for (String type : new String[] {"mood", "shop.address", "shop.price", "shop.orders", "int4[]", "\"Mixed Case\"", "nosuch"}) {
            ask(() -> c.createArrayOf(type, new Object[] {}));
            ask(() -> c.unwrap(BaseConnection.class).getTypeInfo().getSQLType(type));
            ask(() -> c.unwrap(BaseConnection.class).getTypeInfo().getPGType(type));
        }
    }

    private static void work(Connection c) throws Exception {
        c.setAutoCommit(false);
        c.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
        try (PreparedStatement s = c.prepareStatement("SELECT id, name FROM people WHERE id > ? AND name <> ? ORDER BY id")) {
            s.setFetchSize(1);
            s.setInt(1, 0);
            s.setString(2, "x");
            ask(s::getParameterMetaData);
            ask(s::executeQuery);
        }
        c.commit();
        Savepoint point = c.setSavepoint("a point");
        try (PreparedStatement s = c.prepareStatement("INSERT INTO people (name, height) VALUES (?, ?)", Statement.RETURN_GENERATED_KEYS)) {
            s.setString(1, "Bo");
            s.setFloat(2, 1.8f);
            ask(() -> s.executeUpdate());
        }
        c.rollback(point);
        c.releaseSavepoint(c.setSavepoint());
        c.rollback();
        c.setAutoCommit(true);
        ask(c::getTransactionIsolation);
        ask(c::getSchema);
        ask(c::getCatalog);
        c.setReadOnly(true);
        c.setReadOnly(false);
        c.setSchema("shop");
        c.setSchema("public");
        ask(() -> c.isValid(5));
        c.setClientInfo("ApplicationName", "browse");
        try (Statement s = c.createStatement(ResultSet.TYPE_SCROLL_INSENSITIVE, ResultSet.CONCUR_UPDATABLE)) {
            ask(() -> {
                ResultSet r = s.executeQuery("SELECT id, name FROM people WHERE id = 1");
                r.next();
                r.updateString("name", "Ann");
                r.updateRow();
                return r;
            });
        }
        PGConnection own = c.unwrap(PGConnection.class);
        ask(() -> own.getCopyAPI().copyIn("COPY shop.products (sku, region, title) FROM STDIN", new StringReader("X\t9\tcopied\n")));
        ask(() -> own.getCopyAPI().copyOut("COPY (SELECT id, name FROM people ORDER BY id) TO STDOUT CSV", new java.io.StringWriter()));
        ask(() -> c.createStatement().executeUpdate("DELETE FROM shop.products WHERE sku = 'X'"));
        ask(own::getNotifications);
    }

    public static void main(String[] arguments) throws Exception {
        String url = "jdbc:postgresql://" + System.getenv("PGHOST") + ":" + System.getenv("PGPORT") + "/" + System.getenv("PGDATABASE");
        Properties p = new Properties();
        p.setProperty("user", System.getenv("PGUSER"));
        try (Connection c = DriverManager.getConnection(url, p)) {
            metadata(c.getMetaData());
            results(c);
            work(c);
        }
    }
}
