//! Parsed queries by their text: clients such as dashboards send the same texts over and over. Parsing looks at no catalog, so a
//! text always gives the same statements; their plans are kept with them (`plans`).

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_types::error::Result;

use crate::parser::insert::Heads;
use crate::parser::{self, Body, Statement};

/// Longer texts are made by programs, and differ each time.
const TEXT_BYTES_MAX: usize = 16 << 10;
/// What a statement and its plans take, roughly: so much each …
const STATEMENT_BYTES: u64 = 16 << 10;
/// … and so many times its text.
const TEXT_FACTOR: u64 = 64;

/// The texts of a node.
pub struct StatementCache {
    inserts: Heads,
    /// The most bytes that they take, roughly.
    limit: u64,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    by_text: HashMap<Arc<str>, Entry>,
    bytes: u64,
    /// Counts the questions.
    now: u64,
}

struct Entry {
    statements: Vec<Arc<Statement>>,
    bytes: u64,
    /// When it was last asked for.
    used: u64,
}

impl StatementCache {
    pub fn new(limit: u64) -> StatementCache {
        StatementCache { inserts: Heads::default(), limit, known: Mutex::default() }
    }

    /// As [`parser::parse`].
    ///
    /// # Errors
    /// 42601, 54001.
    pub fn parse(&self, sql: &str) -> Result<Vec<Arc<Statement>>> {
        if let Some(insert) = self.inserts.parse(sql) {
            return Ok(vec![Arc::new(insert)]);
        }
        if sql.len() > TEXT_BYTES_MAX {
            return parser::parse(sql);
        }
        if let Some(statements) = self.known.lock().find(sql) {
            return Ok(statements);
        }
        let statements = parser::parse(sql)?;
        // Others have passwords in them, or do not come again.
        if !statements.is_empty() && statements.iter().all(|s| matches!(s.body, Body::Query(_))) {
            self.known.lock().add(sql, &statements, self.limit);
        }
        Ok(statements)
    }
}

impl Known {
    fn find(&mut self, sql: &str) -> Option<Vec<Arc<Statement>>> {
        self.now += 1;
        let entry = self.by_text.get_mut(sql)?;
        entry.used = self.now;
        Some(entry.statements.clone())
    }

    fn add(&mut self, sql: &str, statements: &[Arc<Statement>], limit: u64) {
        let bytes = STATEMENT_BYTES * statements.len() as u64 + TEXT_FACTOR * sql.len() as u64;
        let entry = Entry { statements: statements.to_vec(), bytes, used: self.now };
        self.bytes += bytes;
        if let Some(before) = self.by_text.insert(sql.into(), entry) {
            self.bytes -= before.bytes;
        }
        if self.bytes > limit {
            self.shrink(limit / 4 * 3);
        }
    }

    /// Forgets those that nobody has asked for longest.
    fn shrink(&mut self, limit: u64) {
        let mut oldest = self.by_text.iter().map(|(text, entry)| (entry.used, text.clone())).collect::<Vec<_>>();
        oldest.sort_unstable_by_key(|(used, _)| *used);
        for (_, text) in oldest {
            if self.bytes <= limit {
                break;
            }
            if let Some(entry) = self.by_text.remove(&text) {
                self.bytes -= entry.bytes;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_parsed_once_as_long_as_it_is_used() {
        let texts = StatementCache::new(10 * (STATEMENT_BYTES + 20 * TEXT_FACTOR));
        let parse = |sql: &str| texts.parse(sql).unwrap();
        let first = parse("SELECT 1; SELECT 2");
        assert_eq!(first.len(), 2);
        for n in 0..100 {
            let again = parse("SELECT 1; SELECT 2");
            assert!(Arc::ptr_eq(&first[1], &again[1]));
            parse(&format!("SELECT {n} AS one"));
        }
        let known = texts.known.lock();
        assert!(known.by_text.len() < 12 && known.bytes <= texts.limit);
        assert_eq!(known.bytes, known.by_text.values().map(|e| e.bytes).sum::<u64>());
    }

    #[test]
    fn only_queries_are_kept() {
        let texts = StatementCache::new(1 << 20);
        for sql in ["CREATE ROLE r PASSWORD 'secret'", "SELECT 1; SET TimeZone = 'UTC'", ""] {
            texts.parse(sql).unwrap();
        }
        assert!(texts.parse("SELECT 1 FROM").is_err());
        assert!(texts.known.lock().by_text.is_empty());
    }
}
