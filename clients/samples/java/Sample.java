// Sightline from Java, over the PostgreSQL protocol and over HTTP. See docs/clients.md.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.UUID;

public class Sample {
    static final String REGION = "华东";
    static final Map<String, String> ENV = System.getenv();
    static final Gson GSON = new Gson();
    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    record Failure(String code, String message) {}

    record Envelope(boolean success, List<JsonObject> data, Failure error) {}

    public static void main(String[] args) throws IOException, InterruptedException, SQLException {
        var url = "jdbc:postgresql://%s:%s/%s".formatted(ENV.get("PGHOST"), ENV.get("PGPORT"), ENV.get("PGDATABASE"));
        try (var connection = DriverManager.getConnection(url, ENV.get("PGUSER"), ENV.get("PGPASSWORD"));
             var select = connection.prepareStatement("SELECT product, quantity FROM orders WHERE region = ? ORDER BY id")) {
            select.setString(1, REGION);
            var rows = select.executeQuery();
            while (rows.next()) {
                System.out.println("order: " + rows.getString("product") + " " + rows.getInt("quantity"));
            }
        }

        var query = Map.of("sql", "SELECT count(*) AS n FROM orders WHERE region = $1", "params", List.of(REGION));
        System.out.println("count: " + send(post("query", query)).get(0).get("n"));

        // The second request stands for a retry: with the same key, it returns the first response and inserts nothing.
        var order = Map.of("region", REGION, "product", "rice", "quantity", 5);
        var insert = post("tables/orders/rows?returning=id", order).header("Idempotency-Key", UUID.randomUUID().toString());
        for (int attempt = 0; attempt < 2; attempt++) {
            System.out.println("inserted: " + send(insert).get(0).get("id"));
        }

        for (var row : send(request("endpoints/top_products?p_region=" + URLEncoder.encode(REGION, UTF_8)))) {
            System.out.println("top: " + row.get("product").getAsString() + " " + row.get("sold"));
        }
    }

    static HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create(ENV.get("API_URL") + "/" + path))
                .header("Authorization", "Bearer " + ENV.get("API_KEY"));
    }

    static HttpRequest.Builder post(String path, Object body) {
        return request(path)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(GSON.toJson(body)));
    }

    static List<JsonObject> send(HttpRequest.Builder request) throws IOException, InterruptedException {
        var envelope = GSON.fromJson(HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString()).body(), Envelope.class);
        // An error late in a long result comes with status 200, so check `success`.
        if (!envelope.success()) {
            throw new IOException(envelope.error().code() + ": " + envelope.error().message());
        }
        return envelope.data();
    }
}
