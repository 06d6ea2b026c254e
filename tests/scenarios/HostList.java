import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;

/** Connects to each JDBC URL, inserts a row into "marks", and prints the number of rows. */
public class HostList {
    public static void main(String[] urls) throws Exception {
        for (String url : urls) {
            try (Connection connection = DriverManager.getConnection(url, "sightline", "")) {
                connection.createStatement().execute("INSERT INTO marks VALUES (1)");
                ResultSet count = connection.createStatement().executeQuery("SELECT count(*) FROM marks");
                count.next();
                System.out.println(count.getLong(1));
            }
        }
    }
}
