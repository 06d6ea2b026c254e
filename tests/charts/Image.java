import java.sql.DriverManager;

/** Writes the bytea that a query with one parameter answers, seven times: from the fifth on the driver asks for it in binary. */
public class Image {
    public static void main(String[] arguments) throws Exception {
        var url = "jdbc:postgresql://127.0.0.1:" + System.getenv("PGPORT") + "/sightline?user=sightline";
        try (var connection = DriverManager.getConnection(url); var statement = connection.prepareStatement(arguments[0])) {
            for (int n = 0; n < 7; n++) {
                statement.setInt(1, 800);
                var rows = statement.executeQuery();
                rows.next();
                System.out.write(rows.getBytes("image"));
            }
        }
        System.out.flush();
    }
}
