// drizzle-kit pulls the tables that are there and pushes those of schema.js, which drizzle then uses.
'use strict';

const { spawnSync } = require('node:child_process');
const { mkdtempSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { eq, sql, sum } = require('drizzle-orm');
const { drizzle } = require('drizzle-orm/node-postgres');
const { scenario } = require('../scenarios');
const schema = require('./schema');

const { authors, books } = schema;
const { PGHOST, PGPORT, PGUSER, PGDATABASE } = process.env;
const url = `postgres://${PGUSER}@${PGHOST}:${PGPORT}/${PGDATABASE}`;
const folder = mkdtempSync(`${tmpdir()}/drizzle-`);

// Its last line. It tells of some errors and still ends with 0.
function kit(command, schemaFilter, environment) {
  const config = { dialect: 'postgresql', schema: `${__dirname}/schema.js`, out: 'pulled', schemaFilter, dbCredentials: { url } };
  writeFileSync(`${folder}/drizzle.config.json`, JSON.stringify(config));
  const done = spawnSync('drizzle-kit', [command], { cwd: folder, encoding: 'utf8', env: { ...process.env, ...environment } });
  if (done.status || /error/i.test(done.stderr)) throw new Error(`status ${done.status} ${done.stderr.slice(0, 600)}`);
  return done.stdout.trim().split('\n').at(-1);
}

// The lines of the schema that it writes, whose order is that in which answers came.
function pull() {
  kit('pull', ['public', 'shop']);
  return readFileSync(`${folder}/pulled/schema.ts`, 'utf8').split('\n').filter((line) => !line.startsWith('import')).sort();
}

async function main() {
  const db = drizzle(url, { schema });
  await scenario('pull', pull);
  await scenario('push', () => kit('push', ['library']));
  await scenario('insert', () => db.insert(authors).values([{ name: 'Ann', extra: { a: 1 } }, { name: 'Bob' }]).returning());
  await scenario('savepoint', () => db.transaction((outer) => outer.transaction((inner) => inner.insert(books).values({ author: 1, title: 'One', price: '2.5' }).returning())));
  await scenario('upsert', () => db.insert(authors).values({ name: 'Ann' }).onConflictDoUpdate({ target: authors.name, set: { level: 'known' } }).returning());
  await scenario('join', () => db.select({ name: authors.name, all: sum(books.price) }).from(authors).leftJoin(books, eq(books.author, authors.id)).groupBy(authors.id).orderBy(authors.id));
  await scenario('with many', () => db.query.authors.findMany({ with: { books: { orderBy: books.id, limit: 3 } }, orderBy: authors.id }));
  await scenario('with one', () => db.query.books.findFirst({ with: { by: true } }));
  await scenario('prepared', () => db.select().from(authors).where(eq(authors.id, sql.placeholder('id'))).prepare('by_id').execute({ id: 2 }));
  await scenario('push a change', () => kit('push', ['library'], { LATER: '1' }));
  await scenario('push nothing', () => kit('push', ['library'], { LATER: '1' }));
  await scenario('delete', async () => [(await db.delete(authors).where(eq(authors.id, 1))).rowCount, await db.$count(books)]);
  await db.$client.end();
}

main().finally(() => rmSync(folder, { recursive: true }));
