// Sightline from JavaScript, over the PostgreSQL protocol and over HTTP. See docs/clients.md.
import pg from "pg";

const { API_URL, API_KEY } = process.env;
const region = "华东";

async function request(path, json, headers = {}) {
  const response = await fetch(`${API_URL}/${path}`, {
    method: json ? "POST" : "GET",
    headers: { Authorization: `Bearer ${API_KEY}`, "Content-Type": "application/json", ...headers },
    body: JSON.stringify(json),
  });
  // An error late in a long result comes with status 200, so check `success`.
  const { success, error, data } = await response.json();
  if (!success) throw new Error(`${error.code}: ${error.message}`);
  return data;
}

// The driver reads the PG* variables.
const client = new pg.Client();
await client.connect();
const { rows } = await client.query("SELECT product, quantity FROM orders WHERE region = $1 ORDER BY id", [region]);
await client.end();
for (const { product, quantity } of rows) console.log(`order: ${product} ${quantity}`);

const [{ n }] = await request("query", { sql: "SELECT count(*) AS n FROM orders WHERE region = $1", params: [region] });
console.log(`count: ${n}`);

// The second request stands for a retry: with the same key, it returns the first response and inserts nothing.
const order = { region, product: "rice", quantity: 5 };
const headers = { "Idempotency-Key": crypto.randomUUID() };
for (let attempt = 0; attempt < 2; attempt++) {
  const [{ id }] = await request("tables/orders/rows?returning=id", order, headers);
  console.log(`inserted: ${id}`);
}

for (const { product, sold } of await request(`endpoints/top_products?${new URLSearchParams({ p_region: region })}`)) {
  console.log(`top: ${product} ${sold}`);
}
