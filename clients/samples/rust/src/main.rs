//! Sightline from Rust, over the PostgreSQL protocol and over HTTP. See docs/clients.md.

use std::env::var;

use serde_json::{Value, json};
use ureq::http::Response;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const REGION: &str = "华东";

fn main() -> Result<()> {
    let mut client = postgres::Config::new()
        .host(&var("PGHOST")?)
        .port(var("PGPORT")?.parse()?)
        .dbname(&var("PGDATABASE")?)
        .user(&var("PGUSER")?)
        .password(var("PGPASSWORD")?)
        .connect(postgres::NoTls)?;
    for row in client.query("SELECT product, quantity FROM orders WHERE region = $1 ORDER BY id", &[&REGION])? {
        let (product, quantity): (&str, i32) = (row.get("product"), row.get("quantity"));
        println!("order: {product} {quantity}");
    }

    let (url, bearer) = (var("API_URL")?, format!("Bearer {}", var("API_KEY")?));
    let agent = ureq::Agent::config_builder().http_status_as_error(false).build().new_agent();
    let get = |path: &str| agent.get(format!("{url}/{path}")).header("Authorization", &bearer);
    let post = |path: &str| agent.post(format!("{url}/{path}")).header("Authorization", &bearer);

    let query = json!({"sql": "SELECT count(*) AS n FROM orders WHERE region = $1", "params": [REGION]});
    println!("count: {}", read_rows(post("query").send_json(query)?)?[0]["n"]);

    // The second request stands for a retry: with the same key, it returns the first response and inserts nothing.
    let order = json!({"region": REGION, "product": "rice", "quantity": 5});
    let key = uuid::Uuid::new_v4().to_string();
    for _ in 0..2 {
        let response = post("tables/orders/rows?returning=id").header("Idempotency-Key", &key).send_json(&order)?;
        println!("inserted: {}", read_rows(response)?[0]["id"]);
    }

    for row in read_rows(get("endpoints/top_products").query("p_region", REGION).call()?)? {
        println!("top: {} {}", row["product"].as_str().unwrap_or_default(), row["sold"]);
    }
    Ok(())
}

fn read_rows(mut response: Response<ureq::Body>) -> Result<Vec<Value>> {
    let mut body: Value = response.body_mut().read_json()?;
    // An error late in a long result comes with status 200, so check `success`.
    if body["success"] != true {
        return Err(format!("{}: {}", body["error"]["code"], body["error"]["message"]).into());
    }
    Ok(serde_json::from_value(body["data"].take())?)
}
