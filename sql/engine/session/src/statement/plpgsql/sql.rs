//! The SQL in a DO: which of its names are variables, and what it answers.

use std::ops::Range;
use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_context::answer::RowStream;
use sightline_context::collation::INDETERMINATE;
use sightline_context::collation::mentions::build_implicit_name;
use sightline_functions::input::parse_text_styled;
use sightline_syntax::parser::plpgsql::{Sql, name, words};
use sightline_syntax::parser::{Body, Statement, parse};
use sightline_types::codec::Style;
use sightline_types::codec::cells::Cells;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::SetExpr;

use super::Run;
use crate::answer::Answer;

/// A value, as a client would be sent it.
#[derive(Clone)]
pub(super) struct Datum {
    pub(super) ty: SqlType,
    pub(super) text: Option<String>,
    pub(super) collation: Option<u32>,
}

/// Where a text names a variable, and the collation of that variable.
pub(super) type Mention = (usize, Option<u32>);

/// Values by the names of their columns.
pub(super) type Row = Vec<(String, Datum)>;

/// A statement with parameters for its variables, and where in its text these stood.
#[derive(Clone)]
pub(super) struct Bound(Vec<Arc<Statement>>, Vec<usize>);

/// What a statement answers.
#[derive(Default)]
pub(super) struct Rows {
    /// How many were read so far, or were changed; none for a statement that has no rows.
    pub(super) count: Option<u64>,
    columns: Arc<[Column]>,
    stream: Option<RowStream>,
    style: Style,
    /// The batch at hand, and the rows that are left of it.
    batch: (Vec<Cells>, Range<usize>),
}

impl Datum {
    /// Its type as a parameter: what has left as a name comes back as one.
    fn held(&self) -> SqlType {
        if matches!(self.ty, SqlType::Reg(_) | SqlType::Unknown) { SqlType::Text } else { self.ty.clone() }
    }

    /// The n-th parameter, as an expression of its type.
    fn parameter(&self, n: usize) -> String {
        if let SqlType::Reg(kind) = &self.ty { format!("${n}::{}", kind.name()) } else { format!("${n}") }
    }

    fn collated_parameter(&self, n: usize) -> String {
        match self.collation {
            None | Some(INDETERMINATE) => self.parameter(n),
            Some(oid) => format!("(${n} COLLATE {})", build_implicit_name(oid)),
        }
    }

    /// The text of a composite value.
    pub(super) fn of_fields(fields: impl Iterator<Item = Option<String>>) -> Datum {
        let quoted = |text: String| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\"\""));
        let fields = fields.map(|field| field.map(quoted).unwrap_or_default()).collect::<Vec<_>>();
        Datum::of(SqlType::Text, &format!("({})", fields.join(",")))
    }

    pub(super) fn of(ty: SqlType, text: &str) -> Datum {
        Datum { ty, text: Some(text.to_string()), collation: None }
    }
}

impl Rows {
    pub(super) fn nulls(&self) -> Row {
        self.columns
            .iter()
            .map(|c| (c.name.clone(), Datum { ty: c.ty.clone(), text: None, collation: c.collation }))
            .collect()
    }

    pub(super) async fn next(&mut self) -> Result<Option<Row>> {
        while let Some(stream) = self.stream.as_mut().filter(|_| self.batch.1.is_empty()) {
            let Some(batch) = stream.try_next().await? else {
                self.stream = None;
                break;
            };
            let cells = batch.columns().iter().zip(self.columns.iter()).map(|(array, c)| Cells::new(array, &c.ty));
            self.batch = (cells.collect::<Result<_>>()?, 0..batch.num_rows());
        }
        let (Some(at), mut row) = (self.batch.1.next(), self.nulls()) else { return Ok(None) };
        for ((_, value), cells) in row.iter_mut().zip(&self.batch.0).filter(|(_, cells)| !cells.is_null(at)) {
            let mut text = Vec::new();
            cells.write_text(at, &self.style, &mut text);
            value.text = Some(String::from_utf8_lossy(&text).into_owned());
        }
        self.count = self.count.map(|count| count + 1);
        Ok(Some(row))
    }

    async fn only(mut self) -> Result<Datum> {
        let row = self.next().await?.unwrap_or_else(|| self.nulls());
        match (<[_; 1]>::try_from(row), self.next().await?) {
            (Ok([(_, value)]), None) => Ok(value),
            (Ok(_), Some(_)) => Err(Error::new(SqlState::CARDINALITY_VIOLATION, "query returned more than one row")),
            (Err(row), _) => Err(Error::new(SqlState::SYNTAX_ERROR, format!("query returned {} columns", row.len()))),
        }
    }
}

impl Run<'_> {
    pub(super) async fn value(&mut self, expression: &str) -> Result<Datum> {
        self.written(&format!("SELECT {expression}")).await?.only().await
    }

    /// A value as a variable of this type holds it.
    pub(super) async fn cast(&mut self, mut value: Datum, ty: &str) -> Result<Row> {
        // A row becomes one of another type by its text.
        if matches!(value.ty, SqlType::Composite(_)) {
            value.ty = SqlType::Text;
        }
        let (text, parameter, value) = (value.text.clone(), value.parameter(1), [value]);
        let cast = self.run(&parse(&format!("SELECT {parameter}::{ty}"))?, &value).await?.only().await?;
        let fields = match (&cast.ty, text) {
            (SqlType::Composite(_), _) => {
                self.run(&parse(&format!("SELECT ($1::{ty}).*"))?, &value).await?.next().await?
            }
            // A cast cuts what is too long; an assignment refuses it.
            (SqlType::Varchar(_) | SqlType::Char(_), Some(text)) => {
                parse_text_styled(&cast.ty, &text, self.session.settings.style()).map(|_| None)?
            }
            _ => None,
        };
        Ok([(String::new(), cast)].into_iter().chain(fields.into_iter().flatten()).collect())
    }

    pub(super) async fn sql(&mut self, sql: &Sql<'_>) -> Result<Rows> {
        let (text, using) = match sql {
            Sql::Written(text) | Sql::Performed(text) => return self.written(text).await,
            Sql::Executed(text, using) => (self.value(text).await?.text, using),
        };
        let text =
            text.ok_or_else(|| Error::new(SqlState::new("22004"), "query string argument of EXECUTE is null"))?;
        let mut values = Vec::new();
        for value in using {
            values.push(self.value(value).await?);
        }
        let statements = parse(&self.session.standardize(&text))?;
        self.run(&statements, &values).await
    }

    async fn written(&mut self, text: &str) -> Result<Rows> {
        let named = self.named(text);
        let key = (text.to_string(), named.iter().map(|(at, value)| (at.start, value.collation)).collect());
        let Bound(statements, places) = match self.statements.get(&key).cloned() {
            Some(known) => known,
            None => {
                let bound = self.bind(text, &named).await?;
                self.statements.entry(key).or_insert(bound).clone()
            }
        };
        let values =
            named.into_iter().filter(|(at, _)| places.contains(&at.start)).map(|(_, value)| value).collect::<Vec<_>>();
        self.run(&statements, &values).await
    }

    /// Where a text has the name of a variable, or of a record's field, and its value.
    fn named(&self, text: &str) -> Vec<(Range<usize>, Datum)> {
        let words = words(text);
        let word = |n: usize| words.get(n).map_or("", |at| &text[at.clone()]);
        let found = (0..words.len()).filter(|n| !matches!(word(n.wrapping_sub(1)), "." | "::")).filter_map(|n| {
            let (field, last) = if word(n + 1) == "." { (name(word(n + 2))?, n + 2) } else { (String::new(), n) };
            let called = name(word(n))?;
            let variable = self.variables.iter().rfind(|variable| variable.name == called)?;
            let (_, value) = variable.row.iter().find(|(column, _)| *column == field)?;
            Some((words[n].start..words[last].end, value.clone()))
        });
        found.collect()
    }

    /// Such a name is the variable where a parameter can stand for it. If the statement means something without, it is a column's, too.
    async fn bind(&mut self, text: &str, named: &[(Range<usize>, Datum)]) -> Result<Bound> {
        let with = |parameters: &[&(Range<usize>, Datum)], write: fn(&Datum, usize) -> String| {
            let mut text = text.to_string();
            for (n, (at, value)) in parameters.iter().enumerate().rev() {
                text.replace_range(at.clone(), &write(value, n + 1));
            }
            parse(&text)
        };
        let mut parameters = Vec::new();
        for one in named {
            tokio::task::yield_now().await;
            parameters.extend(
                with(&[one], Datum::parameter)
                    .is_ok_and(|all| all.iter().all(|s| takes_parameters(&s.body)))
                    .then_some(one),
            );
        }
        for n in 0..parameters.len() {
            tokio::task::yield_now().await;
            let others = [&parameters[..n], &parameters[n + 1..]].concat();
            // The spare parameter makes an INSERT resolve its names now: one without any does so only when it runs.
            let types =
                others.iter().map(|(_, value)| value.held()).chain([SqlType::Text]).map(Some).collect::<Vec<_>>();
            if let Ok([statement]) = with(&others, Datum::parameter).as_deref()
                // An INSERT of VALUES may be looked at only when it runs.
                && !matches!(&statement.body, Body::Insert(i) if i.source.as_ref().is_none_or(|s| matches!(*s.body, SetExpr::Values(_))))
                && self.session.prepare_nested(statement, &types).await.is_ok()
            {
                let message = format!("column reference \"{}\" is ambiguous", &text[parameters[n].0.clone()]);
                return Err(Error::new(SqlState::AMBIGUOUS_COLUMN, message)
                    .detail("It could refer to either a PL/pgSQL variable or a table column."));
            }
        }
        // Brackets come only now: in place of an alias they would have parsed as a call.
        Ok(Bound(with(&parameters, Datum::collated_parameter)?, parameters.iter().map(|(at, _)| at.start).collect()))
    }

    /// What the last of them answers.
    async fn run(&mut self, statements: &[Arc<Statement>], values: &[Datum]) -> Result<Rows> {
        let (mut rows, types) = (Rows::default(), values.iter().map(|value| Some(value.held())).collect::<Vec<_>>());
        for statement in statements {
            while rows.next().await?.is_some() {}
            let (prepared, style) =
                (self.session.prepare_nested(statement, &types).await?, self.session.settings.style().clone());
            if prepared.parameters.len() > values.len() {
                return Err(Error::new(
                    SqlState::new("42P02"),
                    format!("there is no parameter ${}", prepared.parameters.len()),
                ));
            }
            let values = values.iter().map(|value| scalar(value, &style)).collect::<Result<Vec<_>>>()?;
            rows = match Box::pin(crate::statement::run(self.session, &prepared, values)).await? {
                Answer::Rows { columns, rows, .. } | Answer::Fetched { columns, rows, .. } => {
                    Rows { count: Some(0), columns, stream: Some(rows), style, batch: Default::default() }
                }
                Answer::Done { tag } => {
                    Rows { count: tag.rsplit(' ').next().and_then(|n| n.parse().ok()), ..Rows::default() }
                }
                Answer::Empty => Rows::default(),
                Answer::CopyIn(_) | Answer::CopyOut { .. } => {
                    return Err(Error::unsupported("cannot COPY to/from client in PL/pgSQL"));
                }
            };
        }
        Ok(rows)
    }
}

fn scalar(value: &Datum, style: &Style) -> Result<ScalarValue> {
    match &value.text {
        Some(text) => parse_text_styled(&value.held(), text, style),
        None => ScalarValue::try_new_null(&value.held().arrow()).map_err(sightline_context::error::from_datafusion),
    }
}

fn takes_parameters(body: &Body) -> bool {
    matches!(body, Body::Query(_) | Body::Insert(_) | Body::Change(_) | Body::Merge(_) | Body::Chain(_))
        || matches!(body, Body::CreateTable(table) if table.query.is_some())
}
