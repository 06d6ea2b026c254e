//! What names mean in one query: its tables in the order they were named, which of them can be seen at the moment, and
//! the hints for a name that means nothing (<https://www.postgresql.org/docs/15/queries-table-expressions.html>).

use datafusion::sql::sqlparser::ast::Ident;
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_context::error::levenshtein;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

use crate::types::{OPEN, Ty};
use crate::{Analysis, Clause};

/// One column of a table or query.
#[derive(Clone, Debug)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) ty: Ty,
}

/// One entry of FROM.
#[derive(Clone, Debug)]
pub(crate) struct Table {
    /// As it is called here.
    pub(crate) name: String,
    /// Schema and name of the relation that an alias hides.
    pub(crate) relation: Option<(String, String)>,
    /// Of a table or view of users.
    pub(crate) oid: Option<u32>,
    pub(crate) columns: Vec<Column>,
    /// There may be more columns.
    pub(crate) open: bool,
    /// A join: its columns are those of its sides.
    pub(crate) join: bool,
    /// Of a USING: where it names its columns, which are the first.
    pub(crate) using: Vec<Location>,
    /// The columns of its primary key.
    pub(crate) key: Vec<usize>,
    /// `t.c` means something.
    pub(crate) qualifies: bool,
    /// `c` means something.
    pub(crate) shows: bool,
    /// Only what is LATERAL sees it at the moment; and whether it may.
    pub(crate) lateral: Option<bool>,
}

/// A query of WITH.
#[derive(Clone, Debug)]
pub(crate) struct Named {
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) open: bool,
}

/// One query level.
#[derive(Debug)]
pub(crate) struct Scope {
    pub(crate) tables: Vec<Table>,
    /// Queries of WITH.
    pub(crate) named: Vec<Named>,
    /// Queries of WITH that come later.
    pub(crate) later: Vec<String>,
    pub(crate) clause: Clause,
    /// What is being looked at is LATERAL.
    pub(crate) lateral: bool,
    pub(crate) aggregates: bool,
    /// One of its aggregates stands in a subquery, or may come to.
    pub(crate) lends: bool,
    /// Its first table is that of an UPDATE or DELETE.
    pub(crate) changes: bool,
    /// A RIGHT or FULL join merges columns, which then need not equal those of its left side.
    pub(crate) merges_right: bool,
    /// The windows of its WINDOW clause.
    pub(crate) windows: Vec<String>,
}

impl Scope {
    pub(crate) fn new() -> Scope {
        Scope {
            tables: vec![],
            named: vec![],
            later: vec![],
            clause: Clause::Select,
            lateral: false,
            aggregates: false,
            lends: false,
            changes: false,
            merges_right: false,
            windows: vec![],
        }
    }

    fn seen(&self) -> impl Iterator<Item = (usize, &Table)> {
        self.tables.iter().enumerate().filter(|(_, t)| t.lateral.is_none() || self.lateral)
    }
}

/// What a column's name means: level from the outermost, table, column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Place {
    pub(crate) level: usize,
    pub(crate) table: usize,
    pub(crate) column: usize,
}

/// A name that was found.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Meant {
    Column(Place, Ty),
    /// A whole row.
    Row,
    /// A column of what is not known here.
    Open,
}

impl<'a> Analysis<'a> {
    /// What a name alone means: the innermost query that has such a column.
    ///
    /// # Errors
    /// 42702 for several, 42703 for none.
    pub(crate) fn column(&self, name: &str, at: Location) -> Result<Meant> {
        let found = self.column_if_any(name, at, 0)?;
        if let Some(Meant::Column(..)) = found {
            return Ok(found.unwrap_or(Meant::Open));
        }
        if self.has_row(name) {
            self.meanings.borrow_mut().rows.insert(at);
            return Ok(Meant::Row);
        }
        if found.is_some() || SYSTEM_COLUMNS.contains(&name) {
            return Ok(Meant::Open);
        }
        Err(self.missing_column(None, name, at))
    }

    /// Notes what a column was found to mean.
    pub(crate) fn note_column(&self, place: Place, alone_at: Option<Location>) {
        let tables = &self.scopes[place.level].tables;
        let table = &tables[place.table];
        if table.join {
            self.note_read(&tables[..place.table], |t, c| !t.shows && c.name == table.columns[place.column].name);
        }
        let mut meanings = self.meanings.borrow_mut();
        meanings.read.extend(table.oid.map(|oid| (oid, place.column)));
        meanings.merged.extend(alone_at.filter(|at| at.line > 0).zip(table.using.get(place.column).copied()));
        if table.qualifies && place.level == 0 && tables.iter().any(|t| t.lateral.is_some()) {
            meanings.sided.extend(alone_at.filter(|at| at.line > 0).map(|at| (at, table.name.clone())));
        }
    }

    /// Notes that some columns of these tables are read.
    pub(crate) fn note_read(&self, tables: &[Table], is_read: impl Fn(&Table, &Column) -> bool) {
        for (table, oid) in tables.iter().filter_map(|t| Some((t, t.oid?))) {
            let read = table.columns.iter().enumerate().filter(|(_, c)| is_read(table, c));
            self.meanings.borrow_mut().read.extend(read.map(|(n, _)| (oid, n)));
        }
    }

    /// Notes what `*` or `t.*` reads.
    pub(crate) fn note_star(&self, of: Option<&Ident>) {
        let (of, tables) = (of.map(fold), &self.scopes[self.scopes.len() - 1].tables);
        self.note_read(tables, |t, _| of.as_ref().is_none_or(|name| *name == t.name));
    }

    /// Whether there is a table of this name whose columns are known.
    fn has_row(&self, name: &str) -> bool {
        let mut named = self.scopes.iter().rev().flat_map(|s| s.seen()).filter(|(_, t)| t.qualifies && t.name == name);
        named.next().is_some_and(|(_, t)| !t.open)
    }

    /// Whether a name alone stands for a whole row, if it has a meaning.
    pub(crate) fn is_row(&self, name: &str, at: Location) -> bool {
        !matches!(self.column_if_any(name, at, 0), Ok(Some(Meant::Column(..))) | Err(_)) && self.has_row(name)
    }

    /// As [`column`](Analysis::column), down to a level, without a fault if there is none.
    ///
    /// # Errors
    /// 42702.
    pub(crate) fn column_if_any(&self, name: &str, at: Location, outermost: usize) -> Result<Option<Meant>> {
        for (level, scope) in self.scopes.iter().enumerate().skip(outermost).rev() {
            let mut found = None;
            for (table, entry) in scope.seen().filter(|(_, t)| t.shows) {
                for (column, c) in entry.columns.iter().enumerate().filter(|(_, c)| c.name == name) {
                    if found.is_some() {
                        let message = format!("column reference \"{name}\" is ambiguous");
                        return Err(self.error(SqlState::AMBIGUOUS_COLUMN, message, at));
                    }
                    self.may_name(scope, table, at)?;
                    found = Some(Meant::Column(Place { level, table, column }, c.ty));
                }
            }
            if found.is_some() {
                return Ok(found);
            }
            // What is hidden here could be the one.
            if scope.seen().any(|(_, t)| t.open) {
                return Ok(Some(Meant::Open));
            }
        }
        Ok(None)
    }

    /// What `t.c` or `s.t.c` means.
    ///
    /// # Errors
    /// 42P01, 42702, 42703.
    pub(crate) fn qualified(&self, parts: &[Ident]) -> Result<Meant> {
        let names = parts.iter().map(fold).collect::<Vec<_>>();
        let at = parts[0].span.start;
        let (schema, table, column) = match names.as_slice() {
            [table, column] => (None, table, column),
            [schema, table, column] => (Some(schema), table, column),
            // A database in front, which others look at.
            _ => return Ok(Meant::Open),
        };
        let Some((level, number)) = self.table(schema.map(String::as_str), table, at)? else {
            return Err(self.missing_table(schema.map(String::as_str), table, at));
        };
        let entry = &self.scopes[level].tables[number];
        let nearer = || self.scopes[level + 1..].iter().flat_map(|s| s.seen()).map(|(_, t)| t);
        let is_column = |name: &str| nearer().any(|t| t.columns.iter().any(|c| c.name == name));
        let plain = at.line > 0 && schema.is_none();
        if plain && (is_column(table) || nearer().any(|t| t.open)) {
            let schema = entry.relation.as_ref().map(|(schema, _)| schema.as_str());
            let schema = schema.filter(|schema| !is_column(schema)).unwrap_or(NOWHERE);
            self.meanings.borrow_mut().further.insert(at, schema.to_string());
        }
        let mut found = entry.columns.iter().enumerate().filter(|(_, c)| c.name == *column);
        match (found.next(), found.next()) {
            (Some(_), Some(_)) => {
                let message = format!("column reference \"{column}\" is ambiguous");
                Err(self.error(SqlState::AMBIGUOUS_COLUMN, message, at))
            }
            (Some((n, c)), None) => Ok(Meant::Column(Place { level, table: number, column: n }, c.ty)),
            _ if entry.open || SYSTEM_COLUMNS.contains(&column.as_str()) => Ok(Meant::Open),
            _ => Err(self.missing_column(Some(table), column, at)),
        }
    }

    /// The table that a name in front of a column means.
    ///
    /// # Errors
    /// 42P09 for several.
    pub(crate) fn table(&self, schema: Option<&str>, name: &str, at: Location) -> Result<Option<(usize, usize)>> {
        for (level, scope) in self.scopes.iter().enumerate().rev() {
            let fits = |t: &Table| match (schema, &t.relation) {
                (None, _) => t.name == name,
                (Some(schema), Some((s, n))) => s == schema && n == name && t.name == name,
                (Some(_), None) => t.open && t.name == name,
            };
            let mut found = scope.seen().filter(|(_, t)| t.qualifies && fits(t));
            match (found.next(), found.next()) {
                (Some(_), Some(_)) => {
                    let message = format!("table reference \"{name}\" is ambiguous");
                    return Err(self.error(SqlState::new("42P09"), message, at));
                }
                (Some((number, _)), None) => {
                    self.may_name(scope, number, at)?;
                    return Ok(Some((level, number)));
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Refuses a table that LATERAL sees and must not read.
    fn may_name(&self, scope: &Scope, number: usize, at: Location) -> Result<()> {
        let Table { name, lateral, .. } = &scope.tables[number];
        let error = || {
            let message = format!("invalid reference to FROM-clause entry for table \"{name}\"");
            self.error(SqlState::new("42P10"), message, at)
        };
        match lateral {
            Some(false) => {
                Err(error().detail("The combining JOIN type must be INNER or LEFT for a LATERAL reference."))
            }
            Some(true) if scope.changes && number == 0 => Err(error().hint(out_of_reach(name))),
            _ => Ok(()),
        }
    }

    /// 42P01 for a table that no FROM has, or that cannot be seen from here.
    pub(crate) fn missing_table(&self, schema: Option<&str>, name: &str, at: Location) -> Error {
        let path = schema.map(str::to_string);
        let same = |t: &Table| {
            let hidden = t.relation.as_ref().is_some_and(|(s, n)| {
                n == name && path.as_ref().map_or_else(|| self.finds(s, name), |wanted| wanted == s)
            });
            !t.join && (hidden || t.name == name)
        };
        let entry = self.scopes.iter().rev().flat_map(|s| s.tables.iter()).find(|t| same(t));
        let Some(entry) = entry else {
            let message = format!("missing FROM-clause entry for table \"{name}\"");
            return self.error(SqlState::UNDEFINED_TABLE, message, at);
        };
        let message = format!("invalid reference to FROM-clause entry for table \"{name}\"");
        let error = self.error(SqlState::UNDEFINED_TABLE, message, at);
        let reachable = matches!(self.table(None, &entry.name, at), Ok(Some(_)));
        if entry.name != name && reachable {
            return error.hint(format!("Perhaps you meant to reference the table alias \"{}\".", entry.name));
        }
        error.hint(out_of_reach(name))
    }

    /// 42703, with the column that was meant by PostgreSQL's rule: the one or two nearest by Levenshtein's distance, if
    /// at most half of the letters differ; the distance of a table's name counts as well.
    pub(crate) fn missing_column(&self, table: Option<&str>, name: &str, at: Location) -> Error {
        let shown = table.map_or_else(|| format!("\"{name}\""), |t| format!("{t}.{name}"));
        let error = self.error(SqlState::UNDEFINED_COLUMN, format!("column {shown} does not exist"), at);
        let mut best = FARTHEST + 1;
        let mut nearest: Vec<(&str, &str)> = Vec::new();
        for entry in self.scopes.iter().rev().flat_map(|s| s.tables.iter()).filter(|t| !t.join) {
            let apart = table.map_or(0, |t| levenshtein(t, &entry.name));
            for column in &entry.columns {
                if apart == 0 && column.name == name {
                    return error.hint(format!(
                        "There is a column named \"{name}\" in table \"{}\", but it cannot be referenced from this \
                         part of the query.",
                        entry.name
                    ));
                }
                let distance = levenshtein(name, &column.name);
                if apart > best || distance > name.len() / 2 {
                    continue;
                }
                let distance = distance + apart;
                if distance < best {
                    (best, nearest) = (distance, vec![(entry.name.as_str(), column.name.as_str())]);
                } else if distance == best && nearest.len() < 2 {
                    nearest.push((&entry.name, &column.name));
                } else if distance == best {
                    // Too many are as near.
                    (best, nearest) = (distance.saturating_sub(1), vec![]);
                }
            }
        }
        match nearest.as_slice() {
            [(t, c)] => error.hint(format!("Perhaps you meant to reference the column \"{t}.{c}\".")),
            [(t, c), (u, d)] => {
                error.hint(format!("Perhaps you meant to reference the column \"{t}.{c}\" or the column \"{u}.{d}\"."))
            }
            _ => error,
        }
    }

    /// The columns that `*` or `t.*` stands for; none if that is not known.
    pub(crate) fn starred(&self, level: usize, only: Option<usize>) -> Option<Vec<Column>> {
        let scope = &self.scopes[level];
        let mut columns = Vec::new();
        for (n, table) in scope.tables.iter().enumerate() {
            if only.map_or(!table.shows, |o| o != n) {
                continue;
            }
            if table.open {
                return None;
            }
            columns.extend(table.columns.iter().cloned());
        }
        Some(columns)
    }
}

/// The schema of what is in none; no user can write it, so no column is called so.
const NOWHERE: &str = "\u{1}nowhere";

/// The farthest that a name may be from what is hinted at.
const FARTHEST: usize = 3;

/// Columns that every table has in PostgreSQL; which of them we have is not looked at here.
const SYSTEM_COLUMNS: [&str; 6] = ["tableoid", "ctid", "xmin", "xmax", "cmin", "cmax"];

impl Named {
    pub(crate) fn table(&self) -> Table {
        Table {
            name: self.name.clone(),
            relation: None,
            oid: None,
            columns: self.columns.clone(),
            open: self.open,
            join: false,
            using: Vec::new(),
            key: vec![],
            qualifies: true,
            shows: true,
            lateral: None,
        }
    }

    /// A query of which nothing is known but its name.
    pub(crate) fn unknown(name: String) -> Named {
        Named { name, columns: vec![], open: true }
    }
}

/// A column of a type not known here.
pub(crate) fn open_column(name: &str) -> Column {
    Column { name: name.to_string(), ty: OPEN }
}

fn out_of_reach(name: &str) -> String {
    format!("There is an entry for table \"{name}\", but it cannot be referenced from this part of the query.")
}
