"use strict";
// What postgres.js asks by itself (arrays of types, at the first statement with parameters), and its ways to ask.
const postgres = require("postgres").default;

const attempt = (asked) => asked.catch((e) => console.error(e.message));

async function main() {
  const sql = postgres({ host: process.env.PGHOST, port: process.env.PGPORT, max: 1, onnotice: () => {} });
  const rows = [{ name: "Bo", height: 1.8 }, { name: "Cy", height: 1.9 }];
  await attempt(sql`SELECT * FROM people WHERE id = ${1}`);
  await attempt(sql`SELECT ${sql("name", "email")} FROM ${sql("people")} WHERE id IN ${sql([1, 2])} ORDER BY id`);
  await attempt(sql`SELECT * FROM people WHERE name = ANY(${["Ann", "x"]}) ORDER BY id`);
  await attempt(sql`SELECT table_schema, table_name FROM information_schema.tables WHERE table_schema = ${"shop"} ORDER BY 2`);
  await attempt(sql`SELECT ${sql.json({ a: 1 })}::jsonb AS j, ${new Date(0)}::timestamptz AS t`);
  await attempt(sql`SELECT count(*) FROM shop.orders WHERE total > ${10}`.describe());
  await attempt(sql`SELECT id, total FROM shop.orders ORDER BY id`.cursor(2, () => {}));
  await attempt(sql.begin(async (inner) => {
    await inner`INSERT INTO people ${inner(rows)} RETURNING name`;
    await inner.savepoint((deeper) => deeper`UPDATE people SET nosuch = 1`).catch(() => {});
    await inner`UPDATE people SET ${inner({ height: 2 }, "height")} WHERE name = ${"Bo"}`;
    throw new Error("all of it is undone");
  }));
  await attempt(sql.begin("read only", (inner) => inner`SELECT sum(total) FROM shop.orders`));
  await attempt(sql.listen("news", () => {}));
  await attempt(sql.notify("news", "x"));
  await attempt(sql.unsafe("SELECT 1 AS a; SELECT 2 AS b"));
  const into = await attempt(sql`COPY shop.products (sku, region, title) FROM STDIN`.writable());
  if (into) {
    await new Promise((done) => into.on("finish", done).end("X\t9\tcopied\n"));
  }
  await attempt(sql`DELETE FROM shop.products WHERE sku = ${"X"}`);
  await sql.end({ timeout: 5 });
}

main();
