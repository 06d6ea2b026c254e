//! The argument `tables`: a view over an existing relation takes the place of a pack's table.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_context::catalog::objects::schema_name;
use sightline_context::catalog::split_name;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::find_relation;
use sightline_session::statement::names;
use sightline_syntax::parser::object::written;
use sightline_syntax::parser::{self, Body, Statement};
use sightline_syntax::words::{fold, ident};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::arguments::Arguments;
use crate::pack::list_added_columns;

/// The bound relations, by the names of the pack's tables.
pub(super) struct Bindings(BTreeMap<String, BoundRelation>);

struct BoundRelation {
    /// Qualified and quoted.
    name: String,
    columns: BTreeMap<String, SqlType>,
    /// The optional columns that it lacks.
    absent: Vec<&'static str>,
}

impl Bindings {
    pub(super) fn resolve(ctx: &QueryContext, arguments: &Arguments) -> Result<Bindings> {
        let resolved = arguments.tables.iter().map(|(table, name)| {
            let optional = list_added_columns(&format!("{}.{table}", arguments.pack.name));
            Ok((table.clone(), BoundRelation::resolve(ctx, name, optional)?))
        });
        resolved.collect::<Result<_>>().map(Bindings)
    }

    /// The optional columns that the bound relations lack.
    pub(super) fn list_absent_columns(&self) -> Vec<&'static str> {
        self.0.values().flat_map(|relation| relation.absent.iter().copied()).collect()
    }

    /// Returns the CREATE VIEW that replaces a statement, if it creates a bound table.
    pub(super) fn replace_table(&self, statement: &Statement) -> Result<Option<Arc<Statement>>> {
        let Body::CreateTable(create) = &statement.body else { return Ok(None) };
        let table = names::last(&create.name);
        let Some(relation) = self.0.get(&table) else { return Ok(None) };
        let declared =
            create.columns.iter().map(|column| (fold(&column.name), column.data_type.to_string().to_lowercase()));
        let list = relation.write_select_list(&Vec::from_iter(declared))?;
        Ok(parser::parse(&format!("CREATE VIEW {} AS SELECT {list} FROM {}", ident(&table), relation.name))?.pop())
    }
}

impl BoundRelation {
    fn resolve(ctx: &QueryContext, text: &str, optional: &[&'static str]) -> Result<BoundRelation> {
        let relation = find_relation(ctx, &ctx.search_path(), &split_name(text)?)?;
        let (schema, name, columns): (_, _, BTreeMap<String, SqlType>) = match relation {
            Relation::Table(table) => {
                let columns = table.columns.iter().map(|column| (column.name.clone(), column.ty.clone()));
                (table.schema, table.name.clone(), columns.collect())
            }
            Relation::View(view) => (view.schema, view.name.clone(), view.columns.iter().cloned().collect()),
            Relation::Sequence(_) | Relation::System(..) => {
                return Err(Error::new(
                    SqlState::WRONG_OBJECT_TYPE,
                    format!("\"{text}\" is not a user's table or view"),
                ));
            }
        };
        let schema = schema_name(ctx, schema.0).unwrap_or_default().to_string();
        let absent = optional.iter().copied().filter(|column| !columns.contains_key(*column)).collect();
        Ok(BoundRelation { name: written(&[schema, name]), columns, absent })
    }

    /// `declared` has the names and types of the pack's columns.
    fn write_select_list(&self, declared: &[(String, String)]) -> Result<String> {
        let missing = declared
            .iter()
            .filter(|(name, _)| !self.columns.contains_key(name) && !self.absent.contains(&name.as_str()));
        let missing = Vec::from_iter(missing.map(|(name, ty)| format!("{name} ({ty})")));
        if !missing.is_empty() {
            let message = format!("relation {} lacks columns of the pack: {}", self.name, missing.join(", "));
            return Err(Error::new(SqlState::UNDEFINED_COLUMN, message)
                .hint("Create a view that has these columns, and bind the view. A column may be NULL."));
        }
        let items = declared.iter().map(|(name, ty)| self.write_column(name, ty));
        Ok(items.collect::<Result<Vec<_>>>()?.join(", "))
    }

    fn write_column(&self, name: &str, declared: &str) -> Result<String> {
        use SqlType::{BigInt, Boolean, Date, Double, Integer, Numeric, Real, SmallInt, Timestamp, TimestampTz};
        let column = ident(name);
        let Some(actual) = self.columns.get(name) else { return Ok(format!("NULL::{declared} AS {column}")) };
        let base = if let SqlType::Domain(domain) = actual { domain.base.plain() } else { actual.plain() };
        let (fits, target) = match declared {
            // Keys keep their type, which may be text or uuid.
            "bigint" => return Ok(column),
            "text" => (true, declared),
            "timestamptz" => (matches!(base, Date | Timestamp | TimestampTz), declared),
            "boolean" => (base == Boolean, declared),
            // A cast to the declared precision could overflow.
            _ if matches!(base, SmallInt | Integer | BigInt | Numeric(_)) => return Ok(column),
            _ => (matches!(base, Real | Double), "numeric"),
        };
        if !fits {
            let message =
                format!("column \"{name}\" of relation {} has type {actual}, but the pack needs {declared}", self.name);
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message).hint("Bind a view that casts the column."));
        }
        Ok(format!("{column}::{target} AS {column}"))
    }
}
