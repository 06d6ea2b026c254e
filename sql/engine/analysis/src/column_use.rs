//! Finds where a query uses one column of a table or view, and rewrites the query's text for a new name of that column.
//!
//! Every occurrence of the old or the new name must be accounted for: if one is not, no rewrite is offered.

use std::collections::{BTreeMap, HashSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::sql::sqlparser::ast::{
    Expr, FunctionArg, Ident, JoinConstraint, ObjectName, Query, Select, SelectItem, Spanned, TableAlias,
};
use datafusion::sql::sqlparser::dialect::PostgreSqlDialect;
use datafusion::sql::sqlparser::keywords::Keyword;
use datafusion::sql::sqlparser::tokenizer::{Location, Span, Token, TokenWithSpan, Tokenizer};
use sightline_context::catalog::qualified::replaced;
use sightline_context::query::QueryContext;
use sightline_syntax::column_names::column_name;
use sightline_syntax::words::{fold, ident};
use sightline_syntax::{parser, walk};
use sightline_types::keywords::quote_ident;

use crate::Analysis;
use crate::scope::{Meant, Place, Table};
use crate::star::names_column;

/// A column of a table or view, and the name that it is to have.
#[derive(Clone, Copy, Debug)]
pub struct ColumnRename<'a> {
    pub relation: u32,
    pub old: &'a str,
    pub new: &'a str,
}

/// How one query uses the column.
#[derive(Debug, Default)]
pub struct ColumnUses {
    relation: u32,
    old: String,
    new: String,
    tokens: Vec<TokenWithSpan>,
    /// The new text of names, with the name that must be found there.
    names: BTreeMap<Span, (String, String)>,
    /// Where the column itself is named.
    references: HashSet<Location>,
    /// The column lists that replace `*`.
    stars: BTreeMap<Span, String>,
    /// Select items that are named after the column: the position of their SELECT, and of their last reference.
    items: Vec<(Location, Location)>,
    /// Occurrences of either name whose meaning is known.
    resolved: HashSet<Location>,
    uncertain: bool,
    /// The positions of the relation's columns that are read in any way.
    read: HashSet<usize>,
}

/// Words that end a select list.
const LIST_ENDS: [&str; 15] = [
    "FROM",
    "WHERE",
    "GROUP",
    "HAVING",
    "WINDOW",
    "ORDER",
    "LIMIT",
    "OFFSET",
    "FETCH",
    "FOR",
    "UNION",
    "INTERSECT",
    "EXCEPT",
    "VISUALISE",
    "VISUALIZE",
];

impl ColumnUses {
    /// Analyses `query`, which was parsed from `text`, in a catalog that still has the old name.
    pub fn find(ctx: &Arc<QueryContext>, text: &str, query: &Query, rename: ColumnRename<'_>) -> ColumnUses {
        let mut tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().unwrap_or_default();
        tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
        let (relation, old, new) = (rename.relation, rename.old.to_string(), rename.new.to_string());
        let mut analysis = Analysis::new(ctx, "", "", &[]);
        analysis.column_uses = Some(ColumnUses { relation, old, new, tokens, ..ColumnUses::default() });
        let failed = analysis.query(query).is_err();
        let mut uses = analysis.column_uses.take().unwrap_or_default();
        let unresolved = walk::expressions(query, |expr| match last_name(expr) {
            Some(name) if uses.concerns(name) && !uses.resolved.contains(&name.span.start) => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        });
        uses.uncertain |= failed || unresolved.is_break();
        let read = analysis.meanings.into_inner().read.into_iter();
        uses.read = read.filter(|(oid, _)| *oid == relation).map(|(_, position)| position).collect();
        uses
    }

    /// Whether the query names the column.
    pub fn is_named(&self) -> bool {
        !self.references.is_empty()
    }

    /// Whether a `*` includes the relation's columns.
    pub fn has_star(&self) -> bool {
        !self.stars.is_empty()
    }

    /// Whether the query reads the relation's column at this position: by name, by `*` or in a join.
    pub fn reads(&self, position: usize) -> bool {
        self.read.contains(&position)
    }

    /// The text with the new name. Its result columns, and those of its subqueries, have the names that they had.
    pub fn rewrite(&self, text: &str) -> Option<String> {
        if self.uncertain {
            return None;
        }
        let mut edits = self.list_star_edits()?;
        for (span, (expected, replacement)) in &self.names {
            let found = &self.tokens[self.find_token(span.start)?];
            (word(found).as_ref() == Some(expected)).then_some(())?;
            edits.push((found.span, replacement.clone()));
        }
        for (select, reference) in &self.items {
            let end = self.find_item_end(*select, *reference)?;
            edits.push((Span::new(end, end), format!(" AS {}", quote_ident(&self.old))));
        }
        Some(replaced(text, edits))
    }

    /// The text with the relation's present columns in place of `*`.
    pub fn expand_stars(&self, text: &str) -> Option<String> {
        Some(replaced(text, self.list_star_edits()?))
    }

    /// None if a `*` was made by the parser, and is not in the text.
    fn list_star_edits(&self) -> Option<Vec<(Span, String)>> {
        let is_written = |span: &Span| {
            self.tokens
                .iter()
                .any(|t| t.span.end == span.end && !matches!(&t.token, Token::Word(w) if w.keyword == Keyword::TABLE))
        };
        self.stars.iter().map(|(span, list)| is_written(span).then(|| (*span, list.clone()))).collect()
    }

    fn find_token(&self, start: Location) -> Option<usize> {
        self.tokens.binary_search_by_key(&start, |token| token.span.start).ok()
    }

    /// The spans of expressions omit casts and parentheses, so the end of an item is found among the tokens.
    fn find_item_end(&self, select: Location, reference: Location) -> Option<Location> {
        let (first, inside) = (self.find_token(select)?, self.find_token(reference)?);
        let (mut depth, mut end) = (0, None);
        for (n, token) in self.tokens.iter().enumerate().skip(first) {
            let ends = match &token.token {
                Token::Comma | Token::RParen | Token::SemiColon | Token::EOF => true,
                Token::Word(w) => w.quote_style.is_none() && LIST_ENDS.contains(&w.value.to_uppercase().as_str()),
                _ => false,
            };
            if n > inside && depth == 0 && ends {
                break;
            }
            depth += i32::from(matches!(token.token, Token::LParen | Token::LBracket));
            depth -= i32::from(matches!(token.token, Token::RParen | Token::RBracket));
            end = Some(token.span.end);
        }
        end
    }

    fn concerns(&self, name: &Ident) -> bool {
        [&self.old, &self.new].contains(&&fold(name))
    }

    fn is_of(&self, table: &Table) -> bool {
        table.oid == Some(self.relation)
    }

    /// The end of the EXCLUDE list that has these names.
    fn find_exclude_end(&self, excluded: &[ObjectName]) -> Option<Location> {
        let (start, end) = (excluded.first()?.span().start, excluded.last()?.span().end);
        let has_parentheses = self.tokens.get(self.find_token(start)?.checked_sub(1)?)?.token == Token::LParen;
        let last = self.tokens.iter().position(|token| token.span.end == end)?;
        Some(self.tokens.get(last + usize::from(has_parentheses))?.span.end)
    }

    /// The columns of a table as select items with their old names.
    fn list_columns(&self, table: &Table, qualified: bool, excluded: &[ObjectName]) -> Vec<String> {
        let prefix = if qualified { format!("{}.", quote_ident(&table.name)) } else { String::new() };
        let item = |name: &String| match self.is_of(table) && *name == self.old && self.old != self.new {
            true => format!("{prefix}{} AS {}", quote_column(&self.new), quote_ident(name)),
            false => format!("{prefix}{}", quote_column(name)),
        };
        let names = table.columns.iter().map(|column| &column.name);
        names.filter(|column| !excluded.iter().any(|name| names_column(name, &table.name, column))).map(item).collect()
    }
}

/// Also quotes names that only our parser takes for keywords, such as `top`.
fn quote_column(name: &str) -> String {
    let plain = quote_ident(name);
    let is_column = parser::query(&format!("SELECT {plain} AS a")).is_ok_and(|query| {
        let item = query.body.as_select().and_then(|select| select.projection.first());
        matches!(item, Some(SelectItem::ExprWithAlias { expr: Expr::Identifier(_), .. }))
    });
    if is_column { plain.into_owned() } else { ident(name) }
}

fn word(token: &TokenWithSpan) -> Option<String> {
    if let Token::Word(word) = &token.token { Some(fold(&word.to_ident(token.span))) } else { None }
}

fn last_name(expr: &Expr) -> Option<&Ident> {
    match expr {
        Expr::Identifier(name) => Some(name),
        Expr::CompoundIdentifier(parts) => parts.last(),
        _ => None,
    }
}

/// What the analysis reports while it looks for the uses of a column. Each does nothing at other times.
impl Analysis<'_> {
    pub(crate) fn track_name(&mut self, name: &Ident, meant: Meant, qualified: bool) {
        let Some(mut uses) = self.column_uses.take() else { return };
        if let (true, Meant::Column(place, _)) = (uses.concerns(name), meant)
            && self.resolve_name(&mut uses, name, place, qualified).is_some()
        {
            uses.resolved.insert(name.span.start);
        }
        self.column_uses = Some(uses);
    }

    /// Records what a name must become. None if no spelling is sure to mean the same column.
    fn resolve_name(&self, uses: &mut ColumnUses, name: &Ident, place: Place, qualified: bool) -> Option<()> {
        let (text, at, tables) = (fold(name), name.span.start, &self.scopes[place.level].tables);
        if !self.scopes.iter().flat_map(|scope| &scope.tables).any(|table| uses.is_of(table)) {
            return Some(());
        }
        let mut number = place.table;
        if tables[number].join {
            let has = |n: &usize| !tables[*n].join && tables[*n].columns.iter().any(|column| column.name == text);
            let [source] = (0..number).filter(has).collect::<Vec<_>>()[..] else { return None };
            tables[number].name.is_empty().then_some(())?;
            number = source;
        }
        let table = &tables[number];
        let is_renamed = uses.is_of(table) && text == uses.old;
        let needs_qualifier = match is_renamed {
            _ if qualified => false,
            true => {
                uses.tokens.iter().any(|token| word(token).as_ref() == Some(&uses.new))
                    || !matches!(self.column_if_any(&uses.new, at, 0), Ok(None))
            }
            // The renamed column could hide this one, or make it ambiguous.
            false => text == uses.new,
        };
        uses.references.extend(is_renamed.then_some(at));
        let mut replacement = quote_column(&uses.new);
        if needs_qualifier {
            (self.table(None, &table.name, at).ok()? == Some((place.level, number))).then_some(())?;
            replacement = format!("{}.{replacement}", quote_ident(&table.name));
        }
        if is_renamed || needs_qualifier {
            uses.names.insert(name.span, (text, replacement));
        }
        Some(())
    }

    /// A name in ORDER BY, GROUP BY or DISTINCT ON that means a result column. GROUP BY prefers an input column of that name.
    pub(crate) fn track_output(&mut self, name: &Ident, groups: bool) {
        self.routines.outputs.insert(name.span.start);
        if let Some(uses) = self.column_uses.as_mut().filter(|uses| !groups || fold(name) != uses.new) {
            uses.resolved.insert(name.span.start);
        }
    }

    /// A select item without an alias.
    pub(crate) fn track_item(&mut self, select: &Select, item: &Expr) {
        let Some(uses) = &mut self.column_uses else { return };
        if parser::starred(item).is_some() {
            // The fields of a whole row become columns.
            uses.uncertain = true;
        }
        if column_name(item) != uses.old || matches!(item, Expr::Function(_) | Expr::Subquery(_)) {
            return;
        }
        let mut last = None;
        let _: ControlFlow<()> = walk::expressions(item, |expr| {
            last = last.max(last_name(expr).map(|name| name.span.start).filter(|at| uses.references.contains(at)));
            ControlFlow::Continue(())
        });
        uses.items.extend(last.map(|reference| (select.select_token.0.span.start, reference)));
    }

    /// `*` of a query level, or of one of its tables.
    pub(crate) fn track_star(&mut self, span: Span, excluded: &[ObjectName], level: usize, only: Option<usize>) {
        let Some(uses) = &mut self.column_uses else { return };
        let tables = &self.scopes[level].tables;
        let covered = tables.iter().enumerate().filter(|(n, table)| only.map_or(table.shows, |only| only == *n));
        let covered = covered.map(|(_, table)| table).collect::<Vec<_>>();
        if covered.iter().any(|table| table.join || !table.qualifies || table.open && !excluded.is_empty()) {
            uses.uncertain |= tables.iter().any(|table| uses.is_of(table));
        } else if covered.iter().any(|table| uses.is_of(table)) {
            let qualified = only.is_some() || tables.len() > 1;
            let list = |table: &&Table| match uses.is_of(table) || !excluded.is_empty() {
                true => uses.list_columns(table, qualified, excluded),
                false => vec![format!("{}.*", quote_ident(&table.name))],
            };
            let text = covered.iter().flat_map(list).collect::<Vec<_>>().join(", ");
            let end = uses.find_exclude_end(excluded).unwrap_or(span.end);
            uses.stars.insert(Span::new(span.start, end), text);
        }
    }

    /// A join of the tables from `start` on. USING and NATURAL match columns by name.
    pub(crate) fn track_join(&mut self, start: usize, constraint: Option<&JoinConstraint>) {
        let (Some(uses), Some(scope)) = (&mut self.column_uses, self.scopes.last()) else { return };
        let by_name = match constraint {
            Some(JoinConstraint::Natural) => true,
            Some(JoinConstraint::Using(names)) => {
                names.iter().filter_map(|name| name.0.last()?.as_ident()).any(|name| uses.concerns(name))
            }
            _ => false,
        };
        uses.uncertain |= by_name && scope.tables[start..].iter().any(|table| uses.is_of(table));
    }

    /// An alias may give the columns other names.
    pub(crate) fn track_alias(&mut self, table: &Table, alias: &TableAlias) {
        if let Some(uses) = &mut self.column_uses {
            uses.uncertain |= !alias.columns.is_empty() && (table.join || uses.is_of(table));
        }
    }

    /// The arguments of a chart name the result columns of its query, except in subqueries.
    pub(crate) fn track_chart_argument(&mut self, argument: &FunctionArg) {
        let Some(uses) = &mut self.column_uses else { return };
        if walk::relations(argument, |_| ControlFlow::Break(())).is_continue() {
            let _: ControlFlow<()> = walk::expressions(argument, |expr| {
                uses.resolved.extend(last_name(expr).map(|name| name.span.start));
                ControlFlow::Continue(())
            });
        }
    }
}
