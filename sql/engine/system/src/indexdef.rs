//! Definitions of indexes, keys and foreign keys as SQL text, in PostgreSQL's spelling
//! (<https://www.postgresql.org/docs/15/functions-info.html#FUNCTIONS-INFO-CATALOG>).

use datafusion::sql::sqlparser::ast;
use sightline_analysis::{printed, printed_condition};
use sightline_context::catalog::{indexes, names, objects};
use sightline_context::collation::{Collation, DEFAULT, find_stored};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{
    CheckDef, ForeignKeyDef, IndexColumn, IndexDef, IndexKey, TableDef, TypeBody, TypeDef,
};
use sightline_syntax::parser;
use sightline_types::ids::ColumnId;
use sightline_types::keywords::{quote_ident, quote_qualified};
use sightline_types::object_kind::ForeignKeyAction;
use sightline_types::sql_type::SqlType;

/// `CREATE INDEX …`; `pretty` leaves out the schema where it goes without saying, and brackets.
pub(crate) fn definition(ctx: &QueryContext, table: &TableDef, index: &IndexDef, pretty: bool) -> String {
    let of = if pretty {
        names::regclass_out(ctx, table.id.0)
    } else {
        let schema = objects::schema_name(ctx, table.schema.0).unwrap_or_default();
        quote_qualified(schema, &table.name)
    };
    let only = if sightline_context::partition::is_partitioned(&ctx.snapshot.catalog, table.id) { "ONLY " } else { "" };
    let unique = if index.unique { "UNIQUE " } else { "" };
    let keys = index.columns.iter().map(|c| format!("{}{}", key(table, c, pretty), order(ctx, table, index, c)));
    let mut text = format!(
        "CREATE {unique}INDEX {} ON {only}{of} USING {} ({})",
        quote_ident(&index.name),
        index.method,
        keys.collect::<Vec<_>>().join(", ")
    );
    if !index.include.is_empty() {
        text.push_str(&format!(" INCLUDE ({})", columns(table, &index.include)));
    }
    if index.nulls_not_distinct {
        text.push_str(" NULLS NOT DISTINCT");
    }
    if !index.options.is_empty() {
        let options = index.options.iter().map(|(name, value)| {
            let plain = value.starts_with(|c: char| c.is_ascii_lowercase()) && quote_ident(value) == value.as_str();
            if plain { format!("{name}={value}") } else { format!("{name}='{}'", value.replace('\'', "''")) }
        });
        text.push_str(&format!(" WITH ({})", options.collect::<Vec<_>>().join(", ")));
    }
    if let Some(predicate) = &index.predicate {
        text.push_str(&format!(" WHERE {}", expression(table, predicate, pretty)));
    }
    text
}

/// One column of the index, from 0, without what is said of it.
pub(crate) fn part(table: &TableDef, index: &IndexDef, at: usize, pretty: bool) -> Option<String> {
    match index.columns.get(at) {
        Some(column) => Some(key(table, column, pretty)),
        None => index.include.get(at - index.columns.len()).map(|id| column(table, *id)),
    }
}

/// The key as messages about its values name it: `a, lower(b)`.
pub fn keys(_ctx: &QueryContext, table: &TableDef, index: &IndexDef) -> String {
    index.columns.iter().map(|c| key(table, c, true)).collect::<Vec<_>>().join(", ")
}

fn key(table: &TableDef, column: &IndexColumn, pretty: bool) -> String {
    match &column.key {
        IndexKey::Column(id) => self::column(table, *id),
        IndexKey::Expression { sql, .. } if is_call(table, sql) => expression(table, sql, pretty),
        IndexKey::Expression { sql, .. } => format!("({})", expression(table, sql, pretty)),
    }
}

/// Whether the expression looks like a function's call, which stands without brackets.
pub(crate) fn is_call(table: &TableDef, sql: &str) -> bool {
    let Ok(expr) = parser::parse_expr(sql) else { return false };
    sightline_analysis::is_call(&expr, &names_and_types(table)).unwrap_or(matches!(expr, ast::Expr::Function(_)))
}

/// An expression over a table as PostgreSQL prints it; if it cannot be told, as it was written, in brackets if it is more than
/// a name or a call.
pub fn expression(table: &TableDef, sql: &str, pretty: bool) -> String {
    let parsed = parser::parse_expr(sql);
    if let Some(text) = parsed.as_ref().ok().and_then(|e| printed(e, &names_and_types(table), pretty)) {
        return text;
    }
    let simple = matches!(
        parsed,
        Ok(ast::Expr::Function(_) | ast::Expr::Identifier(_) | ast::Expr::Value(_) | ast::Expr::Nested(_))
    );
    if pretty || simple { sql.to_string() } else { format!("({sql})") }
}

pub(crate) fn print_check(check: &CheckDef, condition: &str) -> String {
    format!("CHECK ({condition}){}", if check.validated { "" } else { " NOT VALID" })
}

/// The condition of a domain as PostgreSQL prints it; if it cannot be told, as it was written.
pub(crate) fn condition(ctx: &QueryContext, def: &TypeDef, check: &CheckDef, pretty: bool) -> String {
    let base = match &def.body {
        TypeBody::Domain(domain) => ctx.snapshot.catalog.whole(&domain.base),
        TypeBody::Enum(_) | TypeBody::Composite(_) => None,
    };
    let parsed = parser::parse_expr(&check.expr).ok();
    let printed = parsed.zip(base).and_then(|(e, base)| printed_condition(&e, base.base(), pretty));
    printed.unwrap_or_else(|| if pretty { check.expr.clone() } else { format!("({})", check.expr) })
}

fn names_and_types(table: &TableDef) -> Vec<(String, SqlType)> {
    table.columns.iter().map(|c| (c.name.clone(), c.ty.clone())).collect()
}

/// The collation that a part of an index names, or else that of its column.
pub(crate) fn find_collation(ctx: &QueryContext, table: &TableDef, column: &IndexColumn) -> Option<u32> {
    let named = column.collation.as_ref().and_then(|name| find_stored(&ctx.snapshot.catalog, name));
    named.or_else(|| find_column_collation(table, column))
}

fn find_column_collation(table: &TableDef, column: &IndexColumn) -> Option<u32> {
    table.column_by_id(column.column()?)?.collation
}

/// COLLATE, operator class and order, as far as they are not the default.
fn order(ctx: &QueryContext, table: &TableDef, index: &IndexDef, column: &IndexColumn) -> String {
    let mut text = String::new();
    if let Some(oid) = find_collation(ctx, table, column)
        && oid != find_column_collation(table, column).unwrap_or(DEFAULT)
        && let Ok(collation) = Collation::get(&ctx.snapshot.catalog, oid)
    {
        text.push_str(&format!(" COLLATE {}", collation.format_name(ctx)));
    }
    let ty = match &column.key {
        IndexKey::Column(id) => table.column_by_id(*id).map(|c| c.ty.clone()).unwrap_or(SqlType::Unknown),
        IndexKey::Expression { ty, .. } => ty.clone(),
    };
    if let Some(class) = column.opclass.as_deref().filter(|class| !indexes::is_default_class(class, &ty)) {
        text.push_str(&format!(" {class}"));
    }
    if index.method == "btree" {
        text.push_str(match (column.descending, column.nulls_first) {
            (false, false) => "",
            (false, true) => " NULLS FIRST",
            (true, true) => " DESC",
            (true, false) => " DESC NULLS LAST",
        });
    }
    text
}

fn column(table: &TableDef, id: ColumnId) -> String {
    table.column_by_id(id).map(|c| quote_ident(&c.name).into_owned()).unwrap_or_default()
}

fn columns(table: &TableDef, ids: &[ColumnId]) -> String {
    ids.iter().map(|id| column(table, *id)).collect::<Vec<_>>().join(", ")
}

/// `PRIMARY KEY (a)` or `UNIQUE (a)` of an index's constraint.
pub(crate) fn constraint(table: &TableDef, index: &IndexDef) -> String {
    let kind = match (index.is_primary(), index.nulls_not_distinct) {
        (true, _) => "PRIMARY KEY",
        (false, false) => "UNIQUE",
        (false, true) => "UNIQUE NULLS NOT DISTINCT",
    };
    let keys = columns(table, &index.key_columns().unwrap_or_default());
    let timing = describe_timing(index.deferrable, index.deferred);
    match index.include.as_slice() {
        [] => format!("{kind} ({keys}){timing}"),
        include => format!("{kind} ({keys}) INCLUDE ({}){timing}", columns(table, include)),
    }
}

fn describe_timing(is_deferrable: bool, is_deferred: bool) -> &'static str {
    match (is_deferrable, is_deferred) {
        (_, true) => " DEFERRABLE INITIALLY DEFERRED",
        (true, false) => " DEFERRABLE",
        (false, false) => "",
    }
}

/// `FOREIGN KEY (a) REFERENCES t(b) …`.
pub(crate) fn foreign_key(ctx: &QueryContext, table: &TableDef, key: &ForeignKeyDef) -> String {
    let to = ctx.snapshot.catalog.table(key.references);
    let referenced = to.map(|t| columns(t, &key.referenced)).unwrap_or_default();
    let of = names::regclass_out(ctx, key.references.0);
    let mut text = format!("FOREIGN KEY ({}) REFERENCES {of}({referenced})", columns(table, &key.columns));
    if key.match_full {
        text.push_str(" MATCH FULL");
    }
    for (when, done) in [("UPDATE", key.on_update), ("DELETE", key.on_delete)] {
        if let Some(action) = action(done) {
            text.push_str(&format!(" ON {when} {action}"));
        }
    }
    if !key.set_columns.is_empty() {
        text.push_str(&format!(" ({})", columns(table, &key.set_columns)));
    }
    text.push_str(describe_timing(key.deferrable, key.deferred));
    // A dump may be restored where keys are not enforced by default.
    let is_default = ctx.settings.is_on("enforce_foreign_keys");
    match key.enforced {
        Some(true) if !is_default || ctx.settings.takes_dump() => text.push_str(" ENFORCED"),
        Some(false) => return text + " NOT ENFORCED",
        None if is_default => return text + " NOT ENFORCED",
        Some(true) | None => {}
    }
    if key.validated { text } else { text + " NOT VALID" }
}

/// An action's words; none for the default.
fn action(action: ForeignKeyAction) -> Option<&'static str> {
    match action {
        ForeignKeyAction::NoAction => None,
        ForeignKeyAction::Restrict => Some("RESTRICT"),
        ForeignKeyAction::Cascade => Some("CASCADE"),
        ForeignKeyAction::SetNull => Some("SET NULL"),
        ForeignKeyAction::SetDefault => Some("SET DEFAULT"),
    }
}
