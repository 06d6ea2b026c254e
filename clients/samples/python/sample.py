"""Sightline from Python, over the PostgreSQL protocol and over HTTP. See docs/clients.md."""

import os
import uuid

import httpx
import psycopg

REGION = "华东"


def read_rows(response: httpx.Response) -> list[dict]:
    # An error late in a long result comes with status 200, so check `success`.
    body = response.json()
    if not body["success"]:
        raise RuntimeError(f"{body['error']['code']}: {body['error']['message']}")
    return body["data"]


# The driver reads the PG* variables.
with psycopg.connect() as connection:
    sql = "SELECT product, quantity FROM orders WHERE region = %s ORDER BY id"
    for product, quantity in connection.execute(sql, [REGION]):
        print("order:", product, quantity)

with httpx.Client(base_url=os.environ["API_URL"], timeout=30) as api:
    api.headers["Authorization"] = f"Bearer {os.environ['API_KEY']}"

    query = {"sql": "SELECT count(*) AS n FROM orders WHERE region = $1", "params": [REGION]}
    print("count:", read_rows(api.post("query", json=query))[0]["n"])

    # The second request stands for a retry: with the same key, it returns the first response and inserts nothing.
    order = {"region": REGION, "product": "rice", "quantity": 5}
    headers = {"Idempotency-Key": str(uuid.uuid4())}
    for _ in range(2):
        response = api.post("tables/orders/rows", params={"returning": "id"}, json=order, headers=headers)
        print("inserted:", read_rows(response)[0]["id"])

    for row in read_rows(api.get("endpoints/top_products", params={"p_region": REGION})):
        print("top:", row["product"], row["sold"])
