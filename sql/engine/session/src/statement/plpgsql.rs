//! DO (<https://www.postgresql.org/docs/15/sql-do.html>). Each expression is a SELECT and each variable in it a parameter; all of
//! them are statements of the session, in its transaction and with its rights.

mod sql;

use std::collections::HashMap;

use sightline_context::answer::Notice;
use sightline_syntax::parser::function::Function;
use sightline_syntax::parser::plpgsql::{self, Block, Leave, Sql, Step};
use sightline_syntax::parser::utility::Transaction;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::sql::{Bound, Datum, Mention, Row};
use crate::answer::Answer;
use crate::session::Session;

/// The savepoint of a block with handlers. No user can write its name, nor make one while the block runs.
const SAVEPOINT: &str = "";

struct Variable<'a> {
    name: String,
    /// As it was written; none for a record.
    ty: Option<&'a str>,
    /// The first column of what is no record has no name; the fields of a composite value follow.
    row: Row,
}

struct Run<'a> {
    session: &'a mut Session,
    /// FOUND first, the innermost last.
    variables: Vec<Variable<'a>>,
    /// By their texts and the variables in them: a loop parses them once.
    statements: HashMap<(String, Vec<Mention>), Bound>,
    /// What the handlers around have caught.
    caught: Vec<Error>,
    /// Of the last statement of SQL.
    row_count: u64,
}

pub(super) async fn run(session: &mut Session, language: Option<&str>, code: &str) -> Result<Answer> {
    if let Some(other) = language.filter(|language| *language != "plpgsql") {
        return Err(Error::unsupported(format!("language \"{other}\" does not support inline code execution")));
    }
    let code = session.standardize(code);
    let block = plpgsql::parse(&code)?;
    Run::new(session).block(&block).await.map_err(|e| inside(e, "PL/pgSQL function inline_code_block"))?;
    Ok(super::done("DO"))
}

/// Runs a function, and answers the texts of its OUT parameters.
pub(super) async fn call(session: &mut Session, function: &Function) -> Result<Vec<Option<String>>> {
    let block = plpgsql::parse(&function.code)?;
    let columns = function.columns.iter().map(|(name, ty)| (name, ty.to_string())).collect::<Vec<_>>();
    let mut run = Run::new(session);
    for (name, ty) in &columns {
        run.define(name, ty, "NULL").await?;
    }
    run.block(&block).await.map_err(|e| inside(e, &format!("PL/pgSQL function {}()", function.name)))?;
    Ok(run.variables.into_iter().skip(1).map(|mut variable| variable.row.swap_remove(0).1.text).collect())
}

impl<'a> Run<'a> {
    fn new(session: &'a mut Session) -> Run<'a> {
        session.nested = true;
        let mut run =
            Run { session, variables: Vec::new(), statements: HashMap::new(), caught: Vec::new(), row_count: 0 };
        run.declare("found", "boolean", Datum::of(SqlType::Boolean, "f"));
        run
    }

    /// Declares a variable with the value of an expression.
    async fn define(&mut self, name: &str, ty: &'a str, expression: &str) -> Result<()> {
        let value = self.value(expression).await?;
        let row = self.cast(value, ty).await?;
        self.variables.push(Variable { name: name.to_string(), ty: Some(ty), row });
        Ok(())
    }

    fn declare(&mut self, name: &str, ty: &'a str, value: Datum) {
        self.variables.push(Variable { name: name.to_string(), ty: Some(ty), row: vec![(String::new(), value)] });
    }

    fn found(&mut self, found: bool) {
        self.variables[0].row[0].1.text = Some(found.to_string());
    }

    async fn block(&mut self, block: &'a Block<'a>) -> Result<Option<Leave>> {
        let around = self.variables.len();
        for (name, ty, value) in &block.variables {
            if ty.eq_ignore_ascii_case("record") {
                self.variables.push(Variable { name: name.clone(), ty: None, row: Vec::new() });
            } else {
                self.define(name, ty, value.unwrap_or("NULL")).await?;
            }
        }
        let left = if block.handlers.is_empty() { self.steps(&block.steps).await } else { self.guarded(block).await };
        self.variables.truncate(around);
        left
    }

    async fn guarded(&mut self, block: &'a Block<'a>) -> Result<Option<Leave>> {
        let declared = self.variables.len();
        self.control(Transaction::Savepoint).await?;
        let done = self.steps(&block.steps).await;
        if done.is_err() {
            self.control(Transaction::RollbackTo).await?;
        }
        self.control(Transaction::Release).await?;
        let Err(e) = done else { return done };
        let catches = |codes: &[&str]| codes.iter().any(|code| e.code().as_str().starts_with(code));
        let Some((_, steps)) = block.handlers.iter().find(|(codes, _)| catches(codes)) else { return Err(e) };
        self.variables.truncate(declared);
        self.declare("sqlstate", "text", Datum::of(SqlType::Text, e.code().as_str()));
        self.declare("sqlerrm", "text", Datum::of(SqlType::Text, e.message()));
        self.caught.push(e);
        let left = self.steps(steps).await;
        self.caught.pop();
        left
    }

    async fn control(&mut self, what: fn(String) -> Transaction) -> Result<()> {
        self.session.control(&what(SAVEPOINT.to_string())).await.map(drop)
    }

    async fn steps(&mut self, steps: &'a [Step<'a>]) -> Result<Option<Leave>> {
        // Others get their turn in a loop that never waits; and no handler goes on after a cancel.
        tokio::task::yield_now().await;
        for step in steps {
            if let Some(left) = Box::pin(self.step(step)).await? {
                return Ok(Some(left));
            }
        }
        Ok(None)
    }

    async fn step(&mut self, step: &'a Step<'a>) -> Result<Option<Leave>> {
        match step {
            Step::Block(block) => return self.block(block).await,
            Step::Assign(name, value) => {
                let row = vec![(String::new(), self.value(value).await?)];
                self.assign(std::slice::from_ref(name), row).await?;
            }
            Step::If(branches) => {
                for (condition, steps) in branches {
                    if self.holds(condition).await? {
                        return self.steps(steps).await;
                    }
                }
            }
            Step::While(condition, steps) => {
                while self.holds(condition).await? {
                    match self.steps(steps).await? {
                        None | Some(Leave::Continue) => {}
                        left => return Ok(left.filter(|left| *left == Leave::Return)),
                    }
                }
            }
            Step::For { into, rows, counts, steps } => return self.each(into, rows, *counts, steps).await,
            Step::Leave(leave, when) => return Ok(self.holds(when.unwrap_or("true")).await?.then_some(*leave)),
            Step::Raise { level, values, options } => self.raise(level, values, options).await?,
            Step::Diagnostics { stacked, items } => {
                for (name, item) in items {
                    let row = vec![(String::new(), Datum::of(SqlType::Text, &self.diagnostic(*stacked, item)?))];
                    self.assign(std::slice::from_ref(name), row).await?;
                }
            }
            Step::Sql { sql, into, strict } => self.statement(sql, into, *strict).await?,
        }
        Ok(None)
    }

    /// An item of GET DIAGNOSTICS; if `stacked`, of the error that was caught.
    fn diagnostic(&self, stacked: bool, item: &str) -> Result<String> {
        let unknown = || Error::new(SqlState::SYNTAX_ERROR, format!("unrecognized GET DIAGNOSTICS item \"{item}\""));
        if !stacked {
            return (item == "row_count").then(|| self.row_count.to_string()).ok_or_else(unknown);
        }
        let outside = "GET STACKED DIAGNOSTICS cannot be used outside an exception handler";
        let e = self.caught.last().ok_or_else(|| Error::new(SqlState::new("0Z002"), outside))?;
        let (code, object) = (e.code(), e.get_object());
        let text = match item {
            "returned_sqlstate" => Some(code.as_str()),
            "message_text" => Some(e.message()),
            "pg_exception_detail" => e.get_detail(),
            "pg_exception_hint" => e.get_hint(),
            "pg_exception_context" => e.get_context(),
            "schema_name" => object.and_then(|o| o.schema.as_deref()),
            "table_name" => object.and_then(|o| o.table.as_deref()),
            "column_name" => object.and_then(|o| o.column.as_deref()),
            "constraint_name" => object.and_then(|o| o.constraint.as_deref()),
            "pg_datatype_name" => object.and_then(|o| o.data_type.as_deref()),
            _ => return Err(unknown()),
        };
        Ok(text.unwrap_or_default().to_string())
    }

    async fn holds(&mut self, condition: &str) -> Result<bool> {
        Ok(condition == "true" || self.value(&format!("({condition})::boolean")).await?.text.as_deref() == Some("t"))
    }

    async fn each(
        &mut self,
        into: &[String],
        rows: &Sql<'_>,
        counts: bool,
        steps: &'a [Step<'a>],
    ) -> Result<Option<Leave>> {
        let (mut rows, around, mut left) = (self.sql(rows).await?, self.variables.len(), None);
        if counts {
            self.declare(&into[0], "integer", Datum::of(SqlType::Integer, "0"));
        }
        while matches!(left, None | Some(Leave::Continue))
            && let Some(row) = rows.next().await?
        {
            self.assign(into, row).await?;
            left = self.steps(steps).await?;
        }
        self.variables.truncate(around);
        self.found(rows.count > Some(0));
        Ok(left.filter(|left| *left == Leave::Return))
    }

    async fn statement(&mut self, sql: &Sql<'_>, into: &[String], strict: bool) -> Result<()> {
        let mut rows = self.sql(sql).await?;
        if into.is_empty() && matches!(sql, Sql::Written(_)) && !rows.nulls().is_empty() {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "query has no destination for result data")
                .hint("If you want to discard the results of a SELECT, use PERFORM instead."));
        }
        let first = rows.next().await?;
        while rows.next().await?.is_some() && into.is_empty() {}
        match rows.count {
            Some(0) if strict => return Err(Error::new(SqlState::new("P0002"), "query returned no rows")),
            Some(2..) if strict => return Err(Error::new(SqlState::new("P0003"), "query returned more than one row")),
            Some(count) if !matches!(sql, Sql::Executed(..)) => self.found(count > 0),
            _ => {}
        }
        self.row_count = rows.count.unwrap_or(0).min(if into.is_empty() { u64::MAX } else { 1 });
        self.assign(into, first.unwrap_or_else(|| rows.nulls())).await
    }

    async fn assign(&mut self, into: &[String], row: Row) -> Result<()> {
        let mut columns = row.into_iter();
        for name in into {
            let unknown = || Error::new(SqlState::SYNTAX_ERROR, format!("\"{name}\" is not a known variable"));
            let at = self.variables.iter().rposition(|variable| variable.name == *name).ok_or_else(unknown)?;
            let Some(ty) = self.variables[at].ty else {
                self.variables[at].row = columns.by_ref().collect();
                continue;
            };
            let Datum { ty: ref held, collation, text: _ } = self.variables[at].row[0].1;
            let value = match held {
                // Columns of a query, which have names, are its fields.
                SqlType::Composite(row) if columns.as_slice().first().is_some_and(|(name, _)| !name.is_empty()) => {
                    Datum::of_fields((0..row.fields.len()).map(|_| columns.next()?.1.text))
                }
                _ => {
                    columns.next().map_or_else(|| Datum { ty: held.clone(), text: None, collation }, |(_, value)| value)
                }
            };
            self.variables[at].row = match value.ty == *held && !matches!(held, SqlType::Composite(_)) {
                true => vec![(String::new(), Datum { collation, ..value })],
                false => self.cast(value, ty).await?,
            };
        }
        Ok(())
    }

    async fn raise(&mut self, level: &'static str, values: &[&str], options: &[(String, &str)]) -> Result<()> {
        if values.is_empty() && options.is_empty() {
            let alone = "RAISE without parameters cannot be used outside an exception handler";
            return Err(self.caught.last().map_or_else(|| Error::new(SqlState::new("0Z002"), alone), Error::again));
        }
        let mut texts = Vec::new();
        for value in values.iter().chain(options.iter().map(|(_, value)| value)) {
            texts.push(self.value(value).await?.text.unwrap_or_else(|| "<NULL>".to_string()));
        }
        let code = SqlState::new(match level {
            "EXCEPTION" => "P0001",
            "WARNING" => "01000",
            _ => "00000",
        });
        let mut told = Notice { severity: level, ..Notice::new(code, formatted(&texts[..values.len()])?) };
        for ((name, _), text) in options.iter().zip(texts.split_off(values.len())) {
            match name.as_str() {
                "errcode" => told.code = SqlState::new(plpgsql::condition(&text)?),
                "message" => told.message = text,
                "detail" => told.detail = Some(text),
                "hint" => told.hint = Some(text),
                _ => {
                    return Err(Error::new(
                        SqlState::SYNTAX_ERROR,
                        format!("unrecognized RAISE statement option \"{name}\""),
                    ));
                }
            }
        }
        if level == "EXCEPTION" {
            let error = told.detail.into_iter().fold(Error::new(told.code, told.message), Error::detail);
            return Err(told.hint.into_iter().fold(error, Error::hint));
        }
        self.session.notice(told);
        Ok(())
    }
}

/// The first text, with the others for its `%`.
fn formatted(texts: &[String]) -> Result<String> {
    let wrong = |how| Error::new(SqlState::SYNTAX_ERROR, format!("too {how} parameters specified for RAISE"));
    let (mut texts, mut message) = (texts.iter(), String::new());
    let mut format = texts.next().map_or("", String::as_str).chars().peekable();
    while let Some(c) = format.next() {
        match c == '%' && format.next_if_eq(&'%').is_none() {
            true => message.push_str(texts.next().ok_or_else(|| wrong("few"))?),
            false => message.push(c),
        }
    }
    texts.next().map_or(Ok(message), |_| Err(wrong("many")))
}

/// The error without its place, which is one in the command and not in the statement.
pub fn inside(e: Error, context: &str) -> Error {
    let mut error = Error::new(e.code(), e.message()).context(context);
    if let Some(detail) = e.get_detail() {
        error = error.detail(detail);
    }
    if let Some(hint) = e.get_hint() {
        error = error.hint(hint);
    }
    error
}
