// Sequelize reads tables that are there, makes and alters those of its models, and uses them.
'use strict';

const { DataTypes, Op, Sequelize } = require('sequelize');
const { scenario } = require('../scenarios');

const { PGHOST, PGPORT, PGUSER, PGDATABASE } = process.env;
const db = new Sequelize(`postgres://${PGUSER}@${PGHOST}:${PGPORT}/${PGDATABASE}`, { logging: false, define: { timestamps: false } });
const Author = db.define('author', {
  name: { type: DataTypes.STRING(40), unique: true, allowNull: false },
  tags: DataTypes.ARRAY(DataTypes.TEXT),
  extra: { type: DataTypes.JSONB, comment: 'whatever else' },
});
const Book = db.define('book', { title: DataTypes.TEXT, price: DataTypes.DECIMAL(8, 2), out: DataTypes.DATE }, { indexes: [{ fields: ['title'] }] });
Author.hasMany(Book, { onDelete: 'CASCADE' });

const json = (name, ask) => scenario(name, async () => JSON.stringify(await ask()));
const done = (name, ask) => scenario(name, () => ask().then(() => 'done'));

async function main() {
  const tables = db.getQueryInterface();
  await done('connect', () => db.authenticate());
  await json('tables', async () => (await tables.showAllTables()).sort());
  await json('columns', async () => Object.entries(await tables.describeTable('people')).sort());
  await json('indexes', async () => (await tables.showIndex('people')).map((i) => i.definition));
  await json('references', async () => (await tables.getForeignKeyReferencesForTable('orders')).map((k) => `${k.columnName} ${k.referencedColumnName}`).sort());
  await done('sync', () => db.sync());
  await json('create', () => Author.create({ name: 'Ann', tags: ['a'], extra: { a: { b: 1 } }, books: [{ title: 'One', price: 2.5 }] }, { include: Book }));
  await json('create many', () => Book.bulkCreate([{ title: 'Two', authorId: 1, out: new Date(0) }, { title: 'Three', price: 4 }]));
  await json('page', () => Author.findAndCountAll({ include: Book, order: ['id', [Book, 'id']], limit: 5, distinct: true }));
  await json('operators', () => Author.count({ where: { tags: { [Op.contains]: ['a'] }, 'extra.a.b': 1, name: { [Op.iLike]: 'a%' } } }));
  await json('upsert', () => Author.upsert({ name: 'Ann', tags: [] }));
  await json('increment', () => Book.increment('price', { where: { id: 1 } }));
  await json('error', () => Author.create({ name: 'Ann' }));
  await json('savepoint and lock', () => db.transaction((outer) => db.transaction({ transaction: outer }, (transaction) => Author.findByPk(1, { transaction, lock: true }))));
  await json('find or create', () => Author.findOrCreate({ where: { name: 'Bob' } }));
  await done('alter', () => db.sync({ alter: true }));
  await done('enum', () => db.define('review', { verdict: DataTypes.ENUM('good', 'bad') }).sync());
  await json('destroy', async () => [await Author.destroy({ where: { id: 1 } }), await Book.count()]);
  await done('truncate', () => Author.truncate({ cascade: true, restartIdentity: true }));
  await done('drop', () => db.drop({ cascade: true }));
  await db.close();
}

main();
