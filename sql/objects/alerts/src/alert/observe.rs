//! Runs the query of an alert, and converts each row to labels, values and a condition result.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::RecordBatch;
use futures::TryStreamExt;
use sightline_channels::outbox::Fields;
use sightline_context::digest::identity;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::{ALERT_ROWS, TransientRelation};
use sightline_lifecycle::kind::require_query;
use sightline_plan::{Planned, plan_query, run};
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::codec::{Cells, Style};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::Expr;

use super::machine::Input;
use super::own_labels;

/// Without KEYED BY, the columns with this prefix form the key, as in GreptimeDB.
const LABEL: &str = "label_";

const UNKNOWN_LEVEL: &str = "-1";

/// The size limit of all rows as text. Instances are held in memory and written by each evaluation.
const BYTES_MAX: usize = 4 << 20;
/// Below this, a double is precise to the cent.
const EXACT_MAX: f64 = 1e13;

/// The result of an alert's query.
pub(crate) struct Observed {
    /// The names of the key columns.
    pub(super) key: Vec<String>,
    /// By fingerprint.
    pub(super) rows: BTreeMap<String, Row>,
    columns: Vec<Column>,
    /// For each WHEN, the columns in which a NaN means no data.
    compared: Vec<Vec<usize>>,
    /// The columns in which a NULL means no data, unless a WHEN is true.
    required: BTreeSet<usize>,
    /// The original rows, each with its fingerprint.
    raw: Vec<(String, RecordBatch)>,
}

/// The observation for one key.
pub(super) struct Row {
    pub(super) labels: Fields,
    pub(super) values: Fields,
    /// Unknown if no WHEN is true and one is NULL, or reads a NULL or a NaN.
    pub(super) input: Input,
    /// The position of the first WHEN that is true.
    pub(super) level: Option<usize>,
}

/// The query to run. WHEN clauses add a column with the index of the first true clause, or else [`UNKNOWN_LEVEL`] if
/// one is NULL.
pub(crate) fn query(alert: &Object) -> Result<String> {
    let query = require_query(alert)?;
    let Some(levels) = &alert.clauses.levels else { return Ok(query.to_string()) };
    let arms = levels.iter().enumerate().map(|(n, (condition, _))| format!("WHEN ({condition}\n) THEN {n} "));
    let unknown =
        levels.iter().map(|(condition, _)| format!("WHEN (({condition}\n)::boolean) IS NULL THEN {UNKNOWN_LEVEL} "));
    Ok(format!(
        "SELECT *, CASE {}END AS \"\u{2}level\" FROM ({query}\n) AS alert",
        arms.chain(unknown).collect::<String>()
    ))
}

/// The columns that a condition names, unless it tests for NaN itself.
fn find_compared(condition: &str, columns: &[Column]) -> Result<Vec<usize>> {
    let mut found = Vec::from_iter(list_named(&parser::parse_expr(condition)?, columns));
    found.retain(|at| columns[*at].ty != SqlType::Text);
    Ok(if condition.to_ascii_lowercase().contains("'nan'") { Vec::new() } else { found })
}

/// The columns that a condition reads without handling NULL.
fn find_required(condition: &str, columns: &[Column]) -> Result<BTreeSet<usize>> {
    let condition = parser::parse_expr(condition)?;
    let mut required = list_named(&condition, columns);
    let _: ControlFlow<()> = walk::expressions(&condition, |expr| {
        if handles_null(expr) {
            required = &required - &list_named(expr, columns);
        }
        ControlFlow::Continue(())
    });
    Ok(required)
}

fn handles_null(expr: &Expr) -> bool {
    const FUNCTIONS: [&str; 8] =
        ["coalesce", "nvl", "ifnull", "greatest", "least", "concat", "num_nulls", "num_nonnulls"];
    match expr {
        Expr::Function(call) => FUNCTIONS.contains(&call.name.to_string().to_lowercase().as_str()),
        Expr::IsNull(_)
        | Expr::IsNotNull(_)
        | Expr::IsDistinctFrom(..)
        | Expr::IsNotDistinctFrom(..)
        | Expr::IsTrue(_)
        | Expr::IsNotTrue(_)
        | Expr::IsFalse(_)
        | Expr::IsNotFalse(_)
        | Expr::IsUnknown(_)
        | Expr::IsNotUnknown(_)
        | Expr::Case { .. }
        | Expr::Exists { .. }
        | Expr::Subquery(_) => true,
        _ => false,
    }
}

fn list_named(expr: &Expr, columns: &[Column]) -> BTreeSet<usize> {
    let mut found = BTreeSet::new();
    let _: ControlFlow<()> = walk::expressions(expr, |expr| {
        if let Expr::Identifier(name) = expr {
            found.extend(columns.iter().position(|column| column.name == fold(name)));
        }
        ControlFlow::Continue(())
    });
    found
}

impl Observed {
    /// Plans the query without running it.
    ///
    /// # Errors
    /// Planning errors; 42703 if KEYED BY names a column that the query lacks.
    pub(crate) fn planned(ctx: &Arc<QueryContext>, alert: &Object) -> Result<(Observed, Planned)> {
        let planned = plan_query(ctx, &parser::query(&query(alert)?)?, &[])?;
        let columns = planned.columns[..planned.columns.len() - usize::from(alert.clauses.levels.is_some())].to_vec();
        let names = || columns.iter().map(|column| &column.name);
        let mut key =
            alert.clauses.key.clone().unwrap_or_else(|| names().filter(|n| n.starts_with(LABEL)).cloned().collect());
        key.sort_unstable();
        if let Some(missing) = key.iter().find(|wanted| !names().any(|name| name == *wanted)) {
            return Err(Error::new(
                SqlState::UNDEFINED_COLUMN,
                format!("column \"{missing}\" named in KEYED BY does not exist"),
            )
            .hint(format!("The query has {}.", names().cloned().collect::<Vec<_>>().join(", "))));
        }
        let conditions = alert.clauses.levels.iter().flatten();
        let mut required = BTreeSet::new();
        for (condition, _) in conditions.clone() {
            required.extend(find_required(condition, &columns)?);
        }
        // NULL is a key like any other.
        required.retain(|at| !key.contains(&columns[*at].name));
        let compared = conditions.map(|(condition, _)| find_compared(condition, &columns)).collect::<Result<_>>()?;
        Ok((Observed { key, rows: BTreeMap::new(), columns, compared, required, raw: Vec::new() }, planned))
    }

    /// Runs the query.
    ///
    /// # Errors
    /// The query's errors; 21000 for two rows with one key; 54000 for too many rows. No row is silently skipped.
    pub(crate) async fn of(ctx: &Arc<QueryContext>, alert: &Object) -> Result<Observed> {
        alert.check_reads(ctx, &query(alert)?)?;
        let (mut observed, planned) = Observed::planned(ctx, alert)?;
        let most: usize = alert.number("max_instances").unwrap_or_default();
        // All rows form one instance, so one row is enough unless DO needs them all.
        let as_one = observed.key.is_empty() && alert.clauses.levels.is_none();
        let (types, mut bytes) = (planned.columns.clone(), 0);
        let mut batches = run(ctx, planned, Vec::new()).await?;
        while let Some(batch) = batches.try_next().await? {
            let cells = batch.columns().iter().zip(types.iter()).map(|(array, column)| Cells::new(array, &column.ty));
            let cells = cells.collect::<Result<Vec<_>>>()?;
            for at in 0..batch.num_rows() {
                let texts = cells.iter().map(|cells| json(cells, at, ctx.settings.style())).collect::<Vec<_>>();
                bytes += texts.iter().map(String::len).sum::<usize>();
                if observed.raw.len() == most || bytes > BYTES_MAX {
                    let text =
                        format!("the query of the alert answers more than {most} rows or {} MB", BYTES_MAX >> 20);
                    return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text)
                        .hint("Aggregate them, or raise max_instances."));
                }
                let (fingerprint, row) = observed.row(alert, &texts);
                if !as_one && observed.rows.contains_key(&fingerprint) {
                    let text = format!(
                        "the query of the alert answers more than one row for {}",
                        serde_json::Value::from(row.labels)
                    );
                    return Err(Error::new(SqlState::CARDINALITY_VIOLATION, text)
                        .hint("Name the columns that tell them apart in KEYED BY."));
                }
                observed.raw.push((fingerprint.clone(), batch.slice(at, 1)));
                observed.rows.entry(fingerprint).or_insert(row);
                if as_one && alert.clauses.command.is_none() {
                    return Ok(observed);
                }
            }
        }
        Ok(observed)
    }

    /// Builds a row from JSON values. Its fingerprint depends only on the alert's OID and the key.
    fn row(&self, alert: &Object, texts: &[String]) -> (String, Row) {
        let has_nan = |columns: &Vec<usize>| columns.iter().any(|column| texts[*column].trim_matches('"') == "NaN");
        let level = texts.last().map_or("", String::as_str);
        let input = match (&alert.clauses.levels, level.parse::<usize>()) {
            (None, _) => Input::True(alert.clauses.severity.unwrap_or_default()),
            (Some(_), Ok(n)) if has_nan(&self.compared[n]) => Input::Unknown,
            (Some(levels), Ok(n)) => Input::True(levels[n].1),
            (Some(_), Err(_)) if level == UNKNOWN_LEVEL || self.compared.iter().any(has_nan) => Input::Unknown,
            (Some(_), Err(_)) if self.required.iter().any(|column| texts[*column] == "null") => Input::Unknown,
            (Some(_), Err(_)) => Input::False,
        };
        let level = alert.clauses.levels.as_ref().and(level.parse().ok());
        let (mut row, mut key) =
            (Row { labels: own_labels(alert), values: Fields::new(), input, level }, BTreeMap::new());
        for (Column { name, .. }, text) in self.columns.iter().zip(texts) {
            // A number outside the range of a double stays text, as does a value nested too deeply to be parsed back
            // from a record.
            let flat = text.matches(['[', '{']).count() < 100 || text.starts_with('"');
            // So does a number with too many digits: two 20-digit keys must not look alike.
            let rounded =
                |value: &serde_json::Value| value.as_f64().is_some_and(|n| value.is_f64() && n.abs() >= EXACT_MAX);
            let value = serde_json::from_str(text)
                .ok()
                .filter(|value| flat && !rounded(value))
                .unwrap_or_else(|| text.as_str().into());
            if self.key.contains(name) {
                key.insert(name, text);
                row.labels.insert(label(alert, name).to_string(), value);
            } else {
                row.values.insert(name.clone(), value);
            }
        }
        (identity(&(alert.def.id.0, key)), row)
    }

    /// Whether there is no data at all. A keyed row with an unknown result means no data for its key only.
    pub(super) fn is_empty(&self) -> bool {
        self.rows.values().all(|row| self.key.is_empty() && row.input == Input::Unknown)
    }

    /// The names of the labels that its instances have.
    pub(crate) fn labels(&self, alert: &Object) -> Vec<String> {
        self.key
            .iter()
            .map(|name| label(alert, name).to_string())
            .chain(own_labels(alert).into_iter().map(|(name, _)| name))
            .collect()
    }

    pub(crate) fn is_keyed(&self) -> bool {
        !self.key.is_empty()
    }

    /// How many rows were read.
    pub(crate) fn count(&self) -> u64 {
        self.raw.len() as u64
    }

    /// The result of `alert_rows()`: the rows of these instances.
    pub(crate) fn given(&self, fingerprints: &BTreeSet<String>) -> Result<TransientRelation> {
        let rows = self.raw.iter().filter(|(of, _)| fingerprints.contains(of)).map(|(_, row)| row.clone());
        TransientRelation::of_query(ALERT_ROWS, &self.columns, rows.collect(), None)
    }
}

/// The name of the label of a key column.
pub(super) fn label<'a>(alert: &Object, column: &'a str) -> &'a str {
    column.strip_prefix(LABEL).filter(|_| alert.clauses.key.is_none()).unwrap_or(column)
}

fn json(cells: &Cells, row: usize, style: &Style) -> String {
    if cells.is_null(row) {
        return "null".to_string();
    }
    let mut text = Vec::new();
    cells.write_json(row, style, &mut text);
    String::from_utf8_lossy(&text).into_owned()
}
