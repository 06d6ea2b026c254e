//! Parsed queries by their text: clients such as dashboards send the same texts over and over. Parsing looks at no catalog, so a
//! text always gives the same statements; their plans are kept with them (`plans`). Texts that differ only in the constants of their
//! conditions also share a [`Template`].

mod literals;
mod template;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use sightline_types::error::Result;

use self::literals::Scanned;
use self::template::Family;
pub use self::template::{SharedText, Template};
use crate::parser::insert::Heads;
use crate::parser::{self, Body, Statement};

/// Longer texts are made by programs, and differ each time.
const TEXT_BYTES_MAX: usize = 16 << 10;
/// What a statement and its plans take, roughly: so much each …
const STATEMENT_BYTES: u64 = 16 << 10;
/// … and so many times its text.
const TEXT_FACTOR: u64 = 64;
/// What a family takes, roughly, is so many times its text.
const FAMILY_FACTOR: u64 = 16;
/// The first characters of the keys of families and templates, which no query text begins with.
const FAMILY: char = '\u{1}';
const TEMPLATE: char = '\u{2}';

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

#[derive(Clone)]
enum Cached {
    Statements(Vec<Arc<Statement>>),
    Family(Arc<Family>),
    /// None if its texts cannot share a statement.
    Template(Option<Arc<Template>>),
}

struct Entry {
    value: Cached,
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
        if let Some(Cached::Statements(statements)) = self.known.lock().find(sql) {
            return Ok(statements);
        }
        let statements = parser::parse(sql)?;
        // Others have passwords in them, or do not come again.
        if !statements.is_empty() && statements.iter().all(|s| matches!(s.body, Body::Query(_))) {
            let bytes = STATEMENT_BYTES * statements.len() as u64 + TEXT_FACTOR * sql.len() as u64;
            self.known.lock().add(sql, Cached::Statements(statements.clone()), bytes, self.limit);
        }
        Ok(statements)
    }

    /// The template of a query, if texts that differ from it only in the constants of their conditions have come before. None for
    /// a text that is cached itself, since it has its own plans.
    pub fn share(&self, sql: &str) -> Option<SharedText> {
        let text = (sql.len() <= TEXT_BYTES_MAX).then(|| Scanned::new(sql))??;
        let key = text.build_key(FAMILY, |_| true);
        let mut known = self.known.lock();
        if known.by_text.contains_key(sql) {
            return None;
        }
        let Some(Cached::Family(family)) = known.find(&key) else {
            let family = Cached::Family(Arc::new(Family::new(&text)));
            known.add(&key, family, FAMILY_FACTOR * key.len() as u64, self.limit);
            return None;
        };
        drop(known);
        let positions = Some(family.find_parameters(&text)).filter(|positions| !positions.is_empty())?;
        let key = text.build_key(TEMPLATE, |n| positions.binary_search(&n).is_ok());
        let found = self.known.lock().find(&key);
        let template = match found {
            Some(Cached::Template(template)) => template?,
            _ => {
                let template = Template::new(&text, &positions).map(Arc::new);
                let bytes = STATEMENT_BYTES + TEXT_FACTOR * key.len() as u64;
                self.known.lock().add(&key, Cached::Template(template.clone()), bytes, self.limit);
                template?
            }
        };
        let parameters = positions.into_iter().map(|n| text.literals[n].clone()).collect();
        Some(SharedText { template, sql: sql.into(), statement: text.statement, parameters })
    }
}

impl Known {
    fn find(&mut self, sql: &str) -> Option<Cached> {
        self.now += 1;
        let entry = self.by_text.get_mut(sql)?;
        entry.used = self.now;
        Some(entry.value.clone())
    }

    fn add(&mut self, sql: &str, value: Cached, bytes: u64, limit: u64) {
        let entry = Entry { value, bytes, used: self.now };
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
    fn only_compared_literals_that_vary_become_parameters() {
        let texts = StatementCache::new(1 << 20);
        assert!(texts.share("SELECT 1 FROM t WHERE a = 'x' AND b < 5 AND c > 7 LIMIT 3").is_none());
        let shared = texts.share(" SELECT 2 FROM t WHERE a = 'it''s' AND b < 6 AND c > 7 LIMIT 4;").unwrap();
        assert_eq!(shared.template.statement.text, "SELECT 2 FROM t WHERE a =  $1  AND b <  $2  AND c > 7 LIMIT 4");
        assert_eq!(shared.values().collect::<Vec<_>>(), ["it's", "6"]);
    }

    #[test]
    fn families_and_templates_count_against_the_limit() {
        let texts = StatementCache::new(10 * STATEMENT_BYTES);
        for n in 0..100 {
            assert!(texts.share(&format!("SELECT c{n} FROM t WHERE a = 1")).is_none());
            assert!(texts.share(&format!("SELECT c{n} FROM t WHERE a = 2")).is_some());
        }
        let known = texts.known.lock();
        assert!(known.by_text.len() < 30 && known.bytes <= texts.limit);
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
