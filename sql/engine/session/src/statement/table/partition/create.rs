//! `CREATE TABLE … PARTITION BY RANGE | LIST | HASH` and `PARTITION OF`: an ordinary table is created, and then gets its key
//! and its parent.

use std::sync::Arc;

use arrow::array::{AsArray, new_empty_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Date32Type};
use datafusion::common::DFSchema;
use datafusion::sql::sqlparser::ast;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::collation::{Collation, DEFAULT, check_collatable, report_indeterminate};
use sightline_context::error::from_datafusion;
use sightline_context::partition::{Bound, KeyPart, Limit, PartitionKey, Strategy, is_partition};
use sightline_context::query::QueryContext;
use sightline_context::stored::Stored;
use sightline_functions::postgres::partition_hash::hash_partition_keys;
use sightline_plan::plan_collated_expr;
use sightline_storage::catalog::index::INDEX_COLUMNS_MAX;
use sightline_storage::catalog::{IndexKey, PartitionExpr, TableDef};
use sightline_storage::cluster::CONSTRAINTS_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::CreateTable;
use sightline_syntax::parser::index::{IndexPart, PartOf};
use sightline_syntax::parser::parse_expr;
use sightline_syntax::parser::partition::PartitionKeyClause;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::attach::{add_partition, load_level};
use super::{find_current, invalid_definition, refuse_options};
use crate::answer::Answer;
use crate::exec::write::route::{Level, parse_values};
use crate::session::Session;
use crate::statement::table::create::{self, add_check, default_text};
use crate::statement::{index, layout, names};

/// With more values than this, the parts of a list-partitioned table are not split by value.
const LISTED_MAX: usize = 256;

/// # Errors
/// Those of CREATE TABLE and of ATTACH PARTITION; 42P17, 42703 and 0A000 for a key.
pub(in crate::statement) async fn create(session: &mut Session, statement: &CreateTable) -> Result<Answer> {
    if statement.query.is_some() || statement.execute.is_some() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "CREATE TABLE AS cannot create a partitioned table"));
    }
    if statement.on_commit.is_some() {
        return Err(Error::unsupported("ON COMMIT is not supported for partitioned tables and partitions"));
    }
    let before = session.context()?;
    session.transaction().keep_catalog();
    let has_layout = statement.partition_by.is_some() || statement.cluster_by.is_some();
    let parent = statement.partition_of.as_ref().map(|of| names::table(&before, &of.parent)).transpose()?;
    if let Some(parent) = &parent {
        authorize(&before.identity, Action::ChangeTable(parent))?;
        if has_layout || statement.options.iter().any(|(name, _)| layout::OPTIONS.contains(&name.as_str())) {
            return Err(refuse_options(&names::last(&statement.name)));
        }
    }
    // Retention needs the layout, which follows from the key.
    let (retention, options): (Vec<_>, Vec<_>) =
        statement.options.iter().cloned().partition(|(name, _)| name == "retention");
    let answer = create::create(session, &CreateTable { options, ..statement.clone() })?;
    let ctx = session.context()?;
    let mut tables = ctx.snapshot.catalog.tables.values();
    // IF NOT EXISTS may have found one.
    let Some(new) = tables.find(|table| !before.snapshot.tables.contains_key(&table.id)) else { return Ok(answer) };
    let allowed = authorize(&ctx.identity, Action::ChangeTable(new))?;
    let mut table = TableDef { version: new.version + 1, ..TableDef::clone(new) };
    for column in statement.partition_of.iter().flat_map(|of| &of.columns) {
        add_column_options(&ctx, &mut table, column)?;
    }
    let mut ops = Vec::new();
    if let Some(clause) = &statement.partition_key {
        let key = define_key(&ctx, &table, clause)?;
        if key.derives_layout && parent.is_none() {
            table.partition_by.extend(find_time_column(&table, &key).map(PartitionExpr::Month));
        }
        ops.push(key.put(&ctx.snapshot.catalog.definitions, table.id.0, ""));
    }
    layout::set_options(&mut table, &retention, None)?;
    layout::check(&table)?;
    ops.push(Op::PutTable(table));
    session.apply(allowed, ops)?;
    if let Some((of, parent)) = statement.partition_of.as_ref().zip(parent) {
        let level = load_level(&ctx, &parent, SqlState::new("42P17"), "")?;
        add_partition(session, allowed, &level, new.id, &of.bound).await?;
    }
    Ok(answer)
}

/// Adds what PARTITION OF says about an inherited column.
fn add_column_options(ctx: &Arc<QueryContext>, table: &mut TableDef, column: &ast::ColumnDef) -> Result<()> {
    let name = fold(&column.name);
    let Some(at) = table.columns.iter().position(|own| own.name == name) else {
        return Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist")));
    };
    for option in &column.options {
        match &option.option {
            ast::ColumnOption::Null => {}
            ast::ColumnOption::NotNull => table.columns[at].not_null = true,
            ast::ColumnOption::Default(expr) if table.columns[at].generated.is_none() => {
                table.columns[at].default = default_text(ctx, expr, &table.columns[at].ty, &name)?;
            }
            ast::ColumnOption::Check(check) => {
                let given = check.name.as_ref().or(option.name.as_ref()).map(fold);
                add_check(ctx, table, given, &check.expr, Some(&name))?;
            }
            other => {
                return Err(Error::unsupported(format!("the column option {other} is not supported on partitions")));
            }
        }
    }
    Ok(())
}

fn define_key(ctx: &Arc<QueryContext>, table: &TableDef, clause: &PartitionKeyClause) -> Result<PartitionKey> {
    let strategy = match clause.strategy {
        "RANGE" => Strategy::Range,
        "LIST" => Strategy::List,
        _ => Strategy::Hash,
    };
    if strategy == Strategy::List && clause.parts.len() > 1 {
        let text = "cannot use \"list\" partition strategy with more than one column";
        return Err(Error::new(SqlState::new("42P17"), text));
    }
    if clause.parts.len() > INDEX_COLUMNS_MAX {
        let text = format!("cannot partition using more than {INDEX_COLUMNS_MAX} columns");
        return Err(Error::new(SqlState::TOO_MANY_COLUMNS, text));
    }
    let mut key = PartitionKey {
        strategy,
        parts: Vec::new(),
        derives_layout: table.partition_by.is_empty(),
        collations: Vec::new(),
    };
    for written in &clause.parts {
        let mut part = define_part(ctx, table, written)?;
        key.collations.push(collate_part(
            ctx,
            table,
            &mut part,
            written.collation.as_deref().filter(|_| strategy == Strategy::Range),
        )?);
        let ty = part.find_type(table);
        index::method::check_type("btree", &ty, None)?;
        let is_supported = match strategy {
            Strategy::Hash => key.hashes_text(&ty) || can_hash(&ty),
            // Labels are stored as numbers, whose order need not be theirs.
            Strategy::Range => !matches!(ty.base(), SqlType::Enum(_) | SqlType::Composite(_)),
            Strategy::List => !matches!(ty.base(), SqlType::Composite(_)),
        };
        if !is_supported {
            return Err(Error::unsupported(format!("{} partitioning on type {ty} is not supported", strategy.name())));
        }
        key.parts.push(part);
    }
    if key.collations.iter().all(Option::is_none) {
        key.collations.clear();
    }
    Ok(key)
}

/// Returns the collation of a part. A COLLATE clause that changes its order becomes a part of its expression.
fn collate_part(
    ctx: &Arc<QueryContext>,
    table: &TableDef,
    part: &mut KeyPart,
    clause: Option<&str>,
) -> Result<Option<u32>> {
    let (catalog, ty) = (&ctx.snapshot.catalog, part.find_type(table));
    let sql = match &*part {
        KeyPart::Column(id) => {
            quote_ident(table.column_by_id(ColumnId(*id)).map_or("", |column| &column.name)).into_owned()
        }
        KeyPart::Expression { sql, .. } => format!("({sql})"),
    };
    let schema = DFSchema::try_from(table.arrow_schema()).map_err(from_datafusion)?;
    let columns = Vec::from_iter(table.columns.iter().map(|column| column.collation));
    let (_, derived) = plan_collated_expr(ctx, &parse_expr(&sql)?, &schema, &columns)?;
    let mut chosen = Collation::get(catalog, derived.unwrap_or(DEFAULT)).ok();
    if let Some(name) = clause {
        let named = Collation::resolve_text(ctx, name)?;
        check_collatable(&ty)?;
        if chosen.as_ref().is_none_or(|own| own.find_language() != named.find_language()) {
            let sql = format!("{sql} COLLATE {}", named.format_stored_name(catalog));
            (*part, chosen) = (KeyPart::Expression { sql, type_oid: ty.base().oid() }, Some(named));
        }
    }
    let chosen = chosen
        .ok_or_else(|| report_indeterminate("could not determine which collation to use for partition expression"))?;
    if chosen.find_language().is_some() {
        ctx.meta.require_level(CONSTRAINTS_LEVEL)?;
    }
    Ok((chosen.id != DEFAULT).then_some(chosen.id))
}

fn can_hash(ty: &SqlType) -> bool {
    *ty.base() != SqlType::Jsonb && hash_partition_keys(&[new_empty_array(&ty.arrow())], 0).is_ok()
}

fn define_part(ctx: &Arc<QueryContext>, table: &TableDef, part: &IndexPart) -> Result<KeyPart> {
    if part.descending.is_some() || part.nulls_first.is_some() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "a partition key cannot have a sort order"));
    }
    if let PartOf::Column(name) = &part.of
        && table.column(name).is_none()
    {
        let text = format!("column \"{name}\" named in partition key does not exist");
        return Err(Error::new(SqlState::UNDEFINED_COLUMN, text));
    }
    let schema = DFSchema::try_from(table.arrow_schema()).map_err(from_datafusion)?;
    match index::define_key(ctx, table, &schema, part, "partition key expression")?.0 {
        IndexKey::Column(id) if table.column_by_id(id).is_some_and(|column| column.generated.is_some()) => {
            Err(Error::new(SqlState::new("42P17"), "cannot use generated column in partition key"))
        }
        IndexKey::Column(id) => Ok(KeyPart::Column(id.0)),
        IndexKey::Expression { sql, ty, .. } if SqlType::from_oid(ty.base().oid()).is_some() => {
            Ok(KeyPart::Expression { sql, type_oid: ty.base().oid() })
        }
        IndexKey::Expression { ty, .. } => {
            Err(invalid_definition(format!("a partition key expression cannot have type {ty}")))
        }
    }
}

/// The column that leads the key.
fn find_first_column(key: &PartitionKey) -> Option<ColumnId> {
    if let KeyPart::Column(id) = key.parts.first()? { Some(ColumnId(*id)) } else { None }
}

fn find_time_column(table: &TableDef, key: &PartitionKey) -> Option<ColumnId> {
    let column = table.column_by_id(find_first_column(key)?)?;
    let is_time = matches!(column.ty.plain(), SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz);
    (is_time && key.strategy == Strategy::Range).then_some(column.id)
}

/// Makes the parts of a root follow its partitions: by month or year for ranges of time, by value for a short list.
///
/// # Errors
/// XX001 if a definition is damaged.
pub(super) fn update_layout(session: &mut Session, allowed: Allowed, table: TableId) -> Result<()> {
    let ctx = session.context()?;
    let table = find_current(&ctx, table)?;
    let Some(level) = Level::load(&ctx.snapshot, &table)? else { return Ok(()) };
    if !level.key.derives_layout || is_partition(&ctx.snapshot.catalog, table.id) {
        return Ok(());
    }
    let partition_by = Vec::from_iter(match find_time_column(&table, &level.key) {
        Some(column) if spans_years(&level)? => Some(PartitionExpr::Year(column)),
        Some(column) => Some(PartitionExpr::Month(column)),
        None => find_first_column(&level.key).filter(|_| has_few_values(&level)).map(PartitionExpr::Value),
    });
    // A change fails the writes in progress, so a table in use keeps its layout unless that could now need too many parts.
    let is_empty = ctx.snapshot.tables.get(&table.id).is_some_and(|stored| stored.rows() == 0);
    if partition_by == table.partition_by || !(is_empty || partition_by.is_empty() || table.partition_by.is_empty()) {
        return Ok(());
    }
    let changed = TableDef { version: table.version + 1, partition_by, ..TableDef::clone(&table) };
    session.apply(allowed, vec![Op::PutTable(changed)])
}

/// Whether there are bounded ranges, and each is at least a year long.
fn spans_years(level: &Level) -> Result<bool> {
    let limits = level.partitions.iter().filter_map(|partition| match &partition.bound {
        Bound::Range { from, to } => match (from.first()?, to.first()?) {
            (Limit::Value(from), Limit::Value(to)) => Some([from, to]),
            _ => None,
        },
        _ => None,
    });
    let days = cast(&parse_values(&level.types[0], limits.flatten())?, &DataType::Date32)?;
    let (ranges, _) = days.as_primitive::<Date32Type>().values().as_chunks::<2>();
    Ok(!ranges.is_empty() && ranges.iter().all(|[from, to]| to.saturating_sub(*from) >= 365))
}

fn has_few_values(level: &Level) -> bool {
    use SqlType::{BigInt, Boolean, Char, Date, Integer, SmallInt, Text, Uuid, Varchar};
    let count = level.partitions.iter().map(|partition| match &partition.bound {
        Bound::List(values) => values.len(),
        _ => LISTED_MAX + 1,
    });
    // A value becomes the name of a directory.
    let mut values = level.partitions.iter().filter_map(|partition| match &partition.bound {
        Bound::List(values) => Some(values),
        _ => None,
    });
    level.key.strategy == Strategy::List
        && count.sum::<usize>() <= LISTED_MAX
        && values.all(|values| values.iter().flatten().all(|value| value.len() <= 32))
        && matches!(level.types[0], Boolean | SmallInt | Integer | BigInt | Text | Varchar(_) | Char(_) | Date | Uuid)
}
