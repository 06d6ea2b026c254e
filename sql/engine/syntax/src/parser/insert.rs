//! An INSERT as the parser leaves it. Rows of plain values stay places in its text ([`Rows`]): applications send hundreds of them in
//! one statement, and a tree of each value would cost more than all that is done with it. Who wants the trees gets them.
//!
//! What stands before the rows comes again and again, so it is parsed once ([`Heads`]).

use std::collections::HashMap;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use sqlparser::ast;

use super::clause::rows::{self, Rows};
use super::plan_slot::PlanSlot;
use super::{Body, Statement, body, with_parser};
use crate::fingerprint::Shape;

/// How many heads are kept; then all are forgotten, and those that come again are parsed again.
const HEADS_MAX: usize = 1024;
/// Longer ones are made by programs for one use.
const HEAD_BYTES_MAX: usize = 4 << 10;
/// How many shapes are kept with a head: one for each number of rows, and way to write them.
const SHAPES_MAX: usize = 64;

/// One INSERT. It is the tree that sqlparser makes of it, which is made when somebody first looks at it.
#[derive(Clone, Debug)]
pub struct Insert {
    head: Arc<Head>,
    rows: Option<Rows>,
    whole: OnceLock<Box<ast::Insert>>,
}

/// What INSERTs have in common that differ in their rows.
#[derive(Debug)]
struct Head {
    insert: ast::Insert,
    /// By what stands between the values.
    shapes: Mutex<Vec<(u64, Arc<Shape>)>>,
}

impl Insert {
    /// All of it but its plain rows: VALUES has none here if there are [`rows`](Insert::rows).
    pub fn head(&self) -> &ast::Insert {
        &self.head.insert
    }

    /// The rows, if all their values are plain.
    pub fn rows(&self) -> Option<&Rows> {
        self.rows.as_ref()
    }

    /// The statement's shape, which others with this head may have.
    pub(super) fn shape(&self, of: impl FnOnce() -> Arc<Shape>) -> Arc<Shape> {
        let Some(rows) = &self.rows else { return of() };
        let find = |shapes: &[(u64, Arc<Shape>)]| shapes.iter().find(|s| s.0 == rows.between()).map(|s| s.1.clone());
        if let Some(known) = find(&self.head.shapes.lock()) {
            return known;
        }
        let shape = of();
        let mut shapes = self.head.shapes.lock();
        if shapes.len() >= SHAPES_MAX {
            shapes.remove(0);
        }
        shapes.push((rows.between(), shape.clone()));
        shape
    }
}

impl From<ast::Insert> for Insert {
    fn from(insert: ast::Insert) -> Insert {
        Insert { head: Arc::new(Head::new(insert)), rows: None, whole: OnceLock::new() }
    }
}

impl Deref for Insert {
    type Target = ast::Insert;

    fn deref(&self) -> &ast::Insert {
        let Some(rows) = &self.rows else { return &self.head.insert };
        self.whole.get_or_init(|| {
            let mut whole = Box::new(self.head.insert.clone());
            if let Some(values) = values(&mut whole) {
                values.rows = rows.trees();
            }
            whole
        })
    }
}

impl Head {
    fn new(insert: ast::Insert) -> Head {
        Head { insert, shapes: Mutex::default() }
    }

    /// That of a text with one row, which is left out. What is wrong with the text is told of the whole statement.
    fn parse(text: &str, offset: usize) -> Option<Head> {
        let parsed = with_parser(text, offset, |p| body(p, text, offset)).ok()?;
        let Body::Insert(insert) = parsed else { return None };
        let mut insert = insert.head().clone();
        let values = values(&mut insert).filter(|values| values.rows.len() == 1)?;
        values.rows.clear();
        Some(Head::new(insert))
    }
}

fn values(insert: &mut ast::Insert) -> Option<&mut ast::Values> {
    match insert.source.as_mut()?.body.as_mut() {
        ast::SetExpr::Values(values) => Some(values),
        _ => None,
    }
}

/// An INSERT of many plain rows, whatever stands behind them.
pub(super) fn of_many(text: &str, offset: usize) -> Option<Insert> {
    let found = rows::find(text).filter(|found| found.is_long(text))?;
    let head = Arc::new(Head::parse(&found.with_one_row(text), offset)?);
    Some(Insert { head, rows: Some(found.rows(text.into())), whole: OnceLock::new() })
}

/// INSERTs by what stands before their rows.
#[derive(Debug, Default)]
pub struct Heads(Mutex<HashMap<Box<str>, Arc<Head>>>);

impl Heads {
    /// The statement, if the query string is one INSERT that ends with plain rows. Otherwise, or if anything is wrong with
    /// it, the parser has to look.
    pub fn parse(&self, sql: &str) -> Option<Statement> {
        let text = sql.trim_start_matches(is_blank);
        let found = rows::find(text)?;
        if !text[found.end..].chars().all(|c| c == ';' || is_blank(c)) {
            return None;
        }
        // Only blanks of one byte were left out.
        let offset = sql.len() - text.len();
        let key = &text[..found.start];
        let known = self.0.lock().get(key).cloned();
        let head = match known {
            Some(head) => head,
            None => {
                let head = Arc::new(Head::parse(&text[..found.first_end], offset)?);
                self.keep(key, &head);
                head
            }
        };
        let source: Arc<str> = text.into();
        let text = text[..found.end].to_string();
        let body = Body::Insert(Insert { head, rows: Some(found.rows(source.clone())), whole: OnceLock::new() });
        let (before, plans, shape) = (String::new(), PlanSlot::default(), OnceLock::new());
        Some(Statement { long_names: Vec::new(), text, offset, before, source, body, plans, shape })
    }

    fn keep(&self, key: &str, head: &Arc<Head>) {
        if key.len() > HEAD_BYTES_MAX {
            return;
        }
        let mut known = self.0.lock();
        if known.len() >= HEADS_MAX {
            known.clear();
        }
        known.insert(key.into(), head.clone());
    }
}

/// What stands between statements and is no comment.
fn is_blank(c: char) -> bool {
    c.is_ascii_whitespace() || c == '\x0b'
}
