// TypeORM reads tables that are there, makes those of its entities, uses them, and migrates.
'use strict';

const { DataSource, EntitySchema, ILike, TableColumn } = require('typeorm');
const { scenario } = require('../scenarios');

const id = { type: Number, primary: true, generated: true };
const Author = new EntitySchema({
  name: 'author',
  columns: {
    id,
    name: { type: String, length: 40, unique: true, comment: 'in full' },
    level: { type: 'enum', enum: ['new', 'known'], default: 'new' },
    extra: { type: 'jsonb', nullable: true },
    made: { type: 'timestamptz', createDate: true, select: false },
  },
  relations: { books: { type: 'one-to-many', target: 'book', inverseSide: 'author', cascade: true } },
});
const Book = new EntitySchema({
  name: 'book',
  columns: { id, title: { type: 'text' }, price: { type: 'numeric', precision: 8, scale: 2, default: 0 } },
  relations: { author: { type: 'many-to-one', target: 'author', onDelete: 'CASCADE' } },
  indices: [{ columns: ['title'] }],
  checks: [{ expression: 'price >= 0' }],
});
const Token = new EntitySchema({ name: 'token', columns: { id: { type: 'uuid', primary: true, generated: 'uuid' } } });

class Pages1700000000000 {
  async up(runner) {
    await runner.addColumn('book', new TableColumn({ name: 'pages', type: 'integer', default: 1 }));
    await runner.renameTable('book', 'volume');
  }

  async down(runner) {
    await runner.renameTable('volume', 'book');
    await runner.dropColumn('book', 'pages');
  }
}

const open = (options) => new DataSource({ type: 'postgres', poolSize: 2, ...options }).initialize();

async function main() {
  const source = await open({ entities: [Author, Book], migrations: [Pages1700000000000] });
  const runner = source.createQueryRunner();
  for (const name of ['people', 'shop.orders']) {
    await scenario(`columns of ${name}`, async () => (await runner.getTable(name)).columns.map((c) => `${c.name} ${c.type} ${c.default}`).sort());
  }
  await runner.release();
  const authors = source.getRepository(Author);
  await scenario('synchronize', () => source.synchronize());
  await scenario('nothing left to do', async () => (await source.driver.createSchemaBuilder().log()).upQueries);
  await scenario('save', async () => (await authors.save({ name: 'Ann', extra: { a: 1 }, books: [{ title: 'One' }, { title: 'Two' }] })).books);
  await scenario('page', () => authors.findAndCount({ where: { name: ILike('a%') }, relations: { books: true }, order: { books: { id: 'ASC' } }, take: 5 }));
  await scenario('upsert', async () => (await authors.upsert({ name: 'Ann', level: 'known' }, ['name'])).identifiers);
  await scenario('error', () => authors.insert({ name: 'Ann' }));
  await scenario('lock', () => source.transaction('SERIALIZABLE', (m) => m.find(Author, { lock: { mode: 'pessimistic_write' } })));
  await scenario('migrate', async () => (await source.runMigrations()).map((m) => m.name));
  await scenario('revert', () => source.undoLastMigration());
  await scenario('delete', async () => [(await authors.delete({ name: 'Ann' })).affected, await source.manager.count(Book)]);
  await scenario('keys of uuid', async () => (await open({ entities: [Token], synchronize: true })).destroy());
  await scenario('drop all', () => source.dropDatabase());
  await source.destroy();
}

main();
