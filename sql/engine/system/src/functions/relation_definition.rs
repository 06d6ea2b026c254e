//! The statements that create a table or a view again, for SHOW CREATE TABLE and SHOW CREATE VIEW.

use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{access, deparse, names, pg_type, qualified};
use sightline_context::collation::{Collation, DEFAULT, find_type_collation};
use sightline_context::external::{ForeignTable, Server};
use sightline_context::masking::ColumnRules;
use sightline_context::partition::{self, Bound, Limit, PartitionKey};
use sightline_context::protect::policy::ViewSecurity;
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_storage::catalog::{ColumnDef, IndexDef, PartitionExpr, SequenceDef, TableDef, ViewDef};
use sightline_syntax::parser::object::literal;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::definition::class;
use super::{Arg, Function, returns};
use crate::indexdef;
use crate::pg_catalog::pg_views::view_definition;

pub(super) const FUNCTIONS: &[Function] =
    &[Function::new("relation_definition", &[Arg::Named], returns::text, define_relation)];

pub(super) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "relation_definition(relation)",
    "The statements that recreate a table or view, given by name or OID, as SHOW CREATE prints them.",
)]);

fn define_relation(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let Some(relation) = class(ctx, &args[0])?.and_then(|oid| objects::relation(ctx, oid)) else {
        return Ok(Value::Null);
    };
    let refuse = || Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a table or view", relation.name()));
    let statements = match &relation {
        _ if relation.is_materialized() => {
            return Err(refuse().hint("Use SHOW CREATE MATERIALIZED VIEW or SHOW CREATE SEGMENT."));
        }
        Object::Table(table) if relation.is_foreign() => define_foreign_table(ctx, table)?,
        Object::Table(table) if table.kind.is_external() => return Err(refuse().hint("See sys.sources.")),
        Object::Table(table) => define_table(ctx, table)?,
        Object::View(view) => define_view(ctx, view)?,
        Object::Index(..) | Object::Sequence(_) | Object::System(_) => return Err(refuse()),
    };
    Ok(qualified::types(ctx, &[], &format!("{};", statements.join(";\n"))).into())
}

fn define_view(ctx: &QueryContext, view: &ViewDef) -> Result<Vec<String>> {
    let name = names::regclass_out(ctx, view.id.0);
    let options = list_clause(" WITH", ViewSecurity::of(&ctx.snapshot.catalog, view.id.0)?.list_options());
    let query = view_definition(ctx, view, true);
    let mut statements = vec![format!("CREATE VIEW {name}{options} AS\n{}", query.trim_end_matches(';'))];
    statements.extend(comment(format!("VIEW {name}"), view.comment.as_deref()));
    let relation = Object::View(view);
    for (number, (column, _)) in (1..).zip(&view.columns) {
        statements.extend(comment(format!("COLUMN {name}.{}", quote_ident(column)), relation.column_comment(number)));
    }
    Ok(statements)
}

fn define_foreign_table(ctx: &QueryContext, table: &TableDef) -> Result<Vec<String>> {
    let (catalog, name) = (&ctx.snapshot.catalog, names::regclass_out(ctx, table.id.0));
    let foreign = ForeignTable::of_table(catalog, table.id.0)?.unwrap_or_default();
    let (mut items, mut later) = (Vec::new(), Vec::new());
    for column in &table.columns {
        let own = quote_ident(&column.name);
        items.push(define_column(ctx, column));
        later.extend(foreign.columns.get(&column.id.0).map(|remote| {
            format!("ALTER FOREIGN TABLE {name} ALTER COLUMN {own} OPTIONS (column_name {})", literal(remote))
        }));
        later.extend(comment(format!("COLUMN {name}.{own}"), column.comment.as_deref()));
    }
    let options = foreign.options.iter().map(|(key, value)| format!("{key} {}", literal(value)));
    let options = list_clause(" OPTIONS", options);
    let server = Server::find_by_id(catalog, foreign.server)?.name;
    let (items, server) = (items.join(",\n    "), quote_ident(&server));
    later.insert(0, format!("CREATE FOREIGN TABLE {name} (\n    {items}\n) SERVER {server}{options}"));
    later.extend(define_attributes(ctx, table, &name)?);
    later.extend(comment(format!("FOREIGN TABLE {name}"), table.comment.as_deref()));
    Ok(later)
}

/// The table with its sequences, indexes, comments and partitions.
fn define_table(ctx: &QueryContext, table: &TableDef) -> Result<Vec<String>> {
    let name = names::regclass_out(ctx, table.id.0);
    let (mut statements, mut later, mut items) = (Vec::new(), Vec::new(), Vec::new());
    for column in &table.columns {
        let target = format!("{name}.{}", quote_ident(&column.name));
        items.push(define_column(ctx, column));
        for sequence in objects::sequences(ctx) {
            if sequence.owned_by.is_some_and(|by| by.table == table.id && by.column == column.id && !by.identity) {
                let own_name = names::regclass_out(ctx, sequence.id.0);
                statements.push(format!("CREATE SEQUENCE {own_name} AS {} {}", sequence.ty, list_parameters(sequence)));
                later.push(format!("ALTER SEQUENCE {own_name} OWNED BY {target}"));
            }
        }
        later.extend(comment(format!("COLUMN {target}"), column.comment.as_deref()));
    }
    let comment_constraint =
        |own: &str, text: Option<&str>| comment(format!("CONSTRAINT {} ON {name}", quote_ident(own)), text);
    for index in &table.indexes {
        match index.constraint {
            Some(_) => items.push(define_key(table, index)),
            None => later.push(indexdef::definition(ctx, table, index, true)),
        }
        later.extend(comment(format!("INDEX {}", names::regclass_out(ctx, index.id.0)), index.comment.as_deref()));
        later.extend(comment_constraint(&index.name, index.constraint_comment.as_deref()));
    }
    for check in &table.checks {
        let item = format!("CONSTRAINT {} {}", quote_ident(&check.name), indexdef::print_check(check, &check.expr));
        match check.validated {
            true => items.push(item),
            false => later.push(format!("ALTER TABLE {name} ADD {item}")),
        }
        later.extend(comment_constraint(&check.name, check.comment.as_deref()));
    }
    for key in &table.foreign_keys {
        let item = format!("CONSTRAINT {} {}", quote_ident(&key.name), indexdef::foreign_key(ctx, table, key));
        // A reference to the table itself may need one of its indexes.
        match key.references == table.id {
            true => later.push(format!("ALTER TABLE {name} ADD {item}")),
            false => items.push(item),
        }
        later.extend(comment_constraint(&key.name, key.comment.as_deref()));
    }
    statements.push(format!("CREATE TABLE {name} (\n    {}\n){}", items.join(",\n    "), define_layout(ctx, table)?));
    statements.append(&mut later);
    statements.extend(define_attributes(ctx, table, &name)?);
    statements.extend(comment(format!("TABLE {name}"), table.comment.as_deref()));
    for child in partition::list_partitions(&ctx.snapshot, table.id)? {
        statements.extend(define_table(ctx, &child.table)?);
    }
    let (parent, bound) =
        (partition::find_parent(&ctx.snapshot, table.id), Bound::of(&ctx.snapshot.catalog, table.id)?);
    if let Some((parent, bound)) = parent.zip(bound) {
        let parent = names::regclass_out(ctx, parent.id.0);
        statements.push(format!("ALTER TABLE {parent} ATTACH PARTITION {name} {}", define_bound(&bound)));
    }
    Ok(statements)
}

/// The attributes of the columns, for a role that sees them in `sys.column_attributes`.
fn define_attributes(ctx: &QueryContext, table: &TableDef, name: &str) -> Result<Option<String>> {
    if !access::may_know(ctx, &Object::Table(table)) {
        return Ok(None);
    }
    let rules = ColumnRules::load(&ctx.snapshot.catalog, table)?.columns;
    let changes = Vec::from_iter(table.columns.iter().filter_map(|column| {
        let list = rules.iter().find(|rule| rule.column == column.id.0)?.write_attributes()?;
        Some(format!("\n    ALTER COLUMN {} SET ({list})", quote_ident(&column.name)))
    }));
    Ok((!changes.is_empty()).then(|| format!("ALTER TABLE {name}{}", changes.join(","))))
}

fn define_column(ctx: &QueryContext, column: &ColumnDef) -> String {
    let modifier = if matches!(column.ty, SqlType::Domain(_)) { -1 } else { column.ty.typmod() };
    let ty = pg_type::format_in(ctx, column.ty.oid(), Some(modifier)).unwrap_or_else(|| column.ty.to_string());
    let identity =
        column.identity.and_then(|identity| Some((identity.always, ctx.snapshot.catalog.sequence(identity.sequence)?)));
    let value = if let Some((always, sequence)) = identity {
        format!(
            " GENERATED {} AS IDENTITY ({})",
            if always { "ALWAYS" } else { "BY DEFAULT" },
            list_parameters(sequence)
        )
    } else if let Some(expr) = &column.generated {
        format!(" GENERATED ALWAYS AS ({expr}) STORED")
    } else {
        deparse::default(ctx, column).map(|expr| format!(" DEFAULT {expr}")).unwrap_or_default()
    };
    let collate = match Collation::get(&ctx.snapshot.catalog, column.collation.unwrap_or(DEFAULT)) {
        Ok(own) if column.collation != find_type_collation(&ctx.snapshot.catalog, &column.ty) => {
            format!(" COLLATE {}", own.format_name(ctx))
        }
        _ => String::new(),
    };
    format!("{} {ty}{collate}{}{value}", quote_ident(&column.name), if column.not_null { " NOT NULL" } else { "" })
}

fn define_key(table: &TableDef, index: &IndexDef) -> String {
    let options = index.options.iter().map(|(name, value)| format!("{name} = {}", literal(value)));
    let options = list_clause(" WITH", options);
    format!("CONSTRAINT {} {}{options}", quote_ident(&index.name), indexdef::constraint(table, index))
}

fn list_parameters(sequence: &SequenceDef) -> String {
    let SequenceDef { start, increment, min, max, cache, cycle, .. } = sequence;
    let cycle = if *cycle { " CYCLE" } else { "" };
    format!("START {start} INCREMENT {increment} MINVALUE {min} MAXVALUE {max} CACHE {cache}{cycle}")
}

/// The clauses after the list of columns.
fn define_layout(ctx: &QueryContext, table: &TableDef) -> Result<String> {
    let column = |id: &ColumnId| quote_ident(table.column_by_id(*id).map_or("", |c| c.name.as_str())).into_owned();
    let keys = table.partition_by.iter().map(|key| match key {
        PartitionExpr::Value(id) => column(id),
        PartitionExpr::Hour(id) => format!("hour({})", column(id)),
        PartitionExpr::Day(id) => format!("day({})", column(id)),
        PartitionExpr::Month(id) => format!("month({})", column(id)),
        PartitionExpr::Year(id) => format!("year({})", column(id)),
        PartitionExpr::Hash(id, buckets) => format!("hash({}, {buckets})", column(id)),
    });
    let keys = keys.collect::<Vec<_>>();
    let mut options = crate::sys::table_options(table);
    options.retain(|(name, _)| !matches!(*name, "partition_by" | "cluster_by"));
    let partitioning = match PartitionKey::of(&ctx.snapshot.catalog, table.id)? {
        None => list_clause("\nPARTITION BY", keys),
        Some(key) => {
            options.extend((!key.derives_layout && !keys.is_empty()).then(|| ("partition_by", keys.join(", "))));
            let shown = super::named("pg_get_partkeydef").map(|f| f.of(ctx, &[table.id.0.into()])).transpose()?;
            format!("\nPARTITION BY {}", shown.as_ref().and_then(Value::text).unwrap_or_default())
        }
    };
    let clustering = list_clause("\nCLUSTER BY", table.cluster_by.iter().map(column));
    let options = list_clause("\nWITH", options.iter().map(|(name, value)| format!("{name} = {}", literal(value))));
    Ok(format!("{partitioning}{clustering}{options}"))
}

fn define_bound(bound: &Bound) -> String {
    let limit = |limit: &Limit| match limit {
        Limit::Min => "MINVALUE".to_string(),
        Limit::Value(value) => literal(value),
        Limit::Max => "MAXVALUE".to_string(),
    };
    match bound {
        Bound::Default => "DEFAULT".to_string(),
        Bound::Range { from, to } => {
            list_clause("FOR VALUES FROM", from.iter().map(limit)) + &list_clause(" TO", to.iter().map(limit))
        }
        Bound::List(values) => list_clause(
            "FOR VALUES IN",
            values.iter().map(|value| value.as_deref().map_or_else(|| "NULL".to_string(), literal)),
        ),
        Bound::Hash { modulus, remainder } => format!("FOR VALUES WITH (MODULUS {modulus}, REMAINDER {remainder})"),
    }
}

/// `words (a, b)`, or nothing if there are no items.
fn list_clause(words: &str, items: impl IntoIterator<Item = String>) -> String {
    let items = items.into_iter().collect::<Vec<_>>();
    if items.is_empty() { String::new() } else { format!("{words} ({})", items.join(", ")) }
}

fn comment(target: String, text: Option<&str>) -> Option<String> {
    text.map(|text| format!("COMMENT ON {target} IS {}", literal(text)))
}
