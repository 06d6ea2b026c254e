// The tables that drizzle-kit pushes; with LATER in the environment, as they are some time later.
'use strict';

const { relations } = require('drizzle-orm');
const { index, integer, jsonb, numeric, pgSchema, serial, text, varchar } = require('drizzle-orm/pg-core');

const { LATER } = process.env;
const library = pgSchema('library');
const level = library.enum('level', ['new', 'known', ...(LATER ? ['famous'] : [])]);
const authors = library.table('authors', {
  id: serial().primaryKey(),
  name: varchar({ length: 40 }).notNull().unique(),
  level: level().default('new'),
  extra: jsonb(),
  ...(LATER && { score: integer().notNull().default(0) }),
});
const books = library.table('books', {
  id: integer().primaryKey().generatedAlwaysAsIdentity(),
  author: integer().references(() => authors.id, { onDelete: 'cascade' }),
  title: text(),
  price: numeric({ precision: 8, scale: 2 }),
}, (book) => [index('by_title').on(book.title)]);
const writes = relations(authors, ({ many }) => ({ books: many(books) }));
const written = relations(books, ({ one }) => ({ by: one(authors, { fields: [books.author], references: [authors.id] }) }));

module.exports = { authors, books, level, library, writes, written };
