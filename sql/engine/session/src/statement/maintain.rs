//! Statements about how tables lie: OPTIMIZE TABLE, VACUUM, ANALYZE, DROP PARTITION. The storage does the work, and does most
//! of it by itself in time; who sends one of them waits until it is done.

use sightline_context::database::PendingCommit;
use std::collections::HashSet;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{find_index, resolve_relation};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::char_position;
use sightline_syntax::parser::maintain::{Choice, Maintain, Named};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;

use super::table::in_schema;
use super::{changes_node, done, names, no_block};
use crate::answer::Answer;
use crate::integrity::ddl::check_unreferenced;
use crate::session::Session;

/// The options of VACUUM that are true or false.
const SWITCHES: [&str; 9] = [
    "full",
    "freeze",
    "verbose",
    "analyze",
    "analyse",
    "disable_page_skipping",
    "skip_locked",
    "process_toast",
    "truncate",
];
/// PostgreSQL's limit on the workers of one VACUUM.
const WORKERS_MAX: u32 = 1024;

pub(super) async fn run(session: &mut Session, text: &str, maintain: &Maintain) -> Result<Answer> {
    match maintain {
        Maintain::Optimize(tables) => {
            no_block(session, "OPTIMIZE TABLE")?;
            let ctx = session.context()?;
            let tables = tables.iter().map(|name| names::table(&ctx, name)).collect::<Result<Vec<_>>>()?;
            tables.iter().try_for_each(|t| authorize(&ctx.identity, Action::ChangeTable(t)).map(|_| ()))?;
            let tables = tables.iter().map(|t| t.id).collect();
            put_in_order(session, ctx, tables, true).await?;
        }
        Maintain::Vacuum { options, tables } => vacuum(session, text, options, tables).await?,
        Maintain::Analyze { options, tables } => {
            for option in options {
                match option.name.as_str() {
                    "verbose" | "skip_locked" => drop(switch(option)?),
                    _ => return Err(unrecognized("ANALYZE", text, option)),
                }
            }
            // Statistics are kept with the rows, always up to date.
            let ctx = session.context()?;
            let found = tables_of(session, &ctx, tables, "analyze", true)?.iter().map(|t| t.id).collect::<Vec<_>>();
            ctx.database.tended.note(&ctx, &found, tables.is_empty(), [false, true]);
        }
        Maintain::DropPartition { table, table_may_miss, if_exists, partition } => {
            changes_node(session, "ALTER TABLE ... DROP PARTITION")?;
            let ctx = session.context()?;
            let table = match names::table(&ctx, table) {
                Err(e) if *table_may_miss && e.code() == SqlState::UNDEFINED_TABLE => {
                    let text = format!("{}, skipping", e.message());
                    session.notice(Notice::new(SqlState::new("00000"), text));
                    return Ok(done("ALTER TABLE"));
                }
                found => found?,
            };
            authorize(&ctx.identity, Action::ChangeTable(&table))?;
            ctx.set_pending_commit(PendingCommit::Own);
            check_unreferenced(&ctx, &table, "DROP PARTITION", |_| false)?;
            if !ctx.database.engine.drop_partition(ctx.identity.tenant, table.id, partition).await? {
                let text = format!("partition \"{partition}\" of relation \"{}\" does not exist", table.name);
                if !*if_exists {
                    let hint = "sys.parts shows the partitions of a table.";
                    return Err(Error::new(SqlState::UNDEFINED_OBJECT, text).hint(hint));
                }
                session.notice(Notice::new(SqlState::new("00000"), format!("{text}, skipping")));
            }
        }
    }
    Ok(done(maintain.command()))
}

async fn vacuum(session: &mut Session, text: &str, options: &[Choice], tables: &[Named]) -> Result<()> {
    let (mut on, mut parallel) = (HashSet::new(), false);
    for option in options {
        match option.name.as_str() {
            name if SWITCHES.contains(&name) => {
                if switch(option)? {
                    on.insert(name);
                }
            }
            "index_cleanup" if option.value.as_deref() == Some("auto") => {}
            "index_cleanup" => drop(switch(option)?),
            "parallel" => {
                let workers = option.value.as_ref().and_then(|v| v.parse::<u32>().ok()).filter(|n| *n <= WORKERS_MAX);
                let Some(workers) = workers else {
                    let message = format!("parallel option requires a value between 0 and {WORKERS_MAX}");
                    return Err(placed(message, text, option));
                };
                parallel = workers > 0;
            }
            _ => return Err(unrecognized("VACUUM", text, option)),
        }
    }
    let full = on.contains("full");
    if full && parallel {
        return Err(Error::unsupported("VACUUM FULL cannot be performed in parallel"));
    }
    if full && on.contains("disable_page_skipping") {
        return Err(Error::unsupported("VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL"));
    }
    let analyzes = on.contains("analyze") || on.contains("analyse");
    if !analyzes && tables.iter().any(|t| !t.columns.is_empty()) {
        return Err(Error::unsupported("ANALYZE option must be specified when a column list is provided"));
    }
    no_block(session, "VACUUM")?;
    let ctx = session.context()?;
    let found = tables_of(session, &ctx, tables, "vacuum", analyzes)?.iter().map(|t| t.id).collect::<Vec<_>>();
    ctx.database.tended.note(&ctx, &found, tables.is_empty(), [!full, analyzes]);
    put_in_order(session, ctx, found, full).await
}

/// One table after the other; nothing is kept of what the statement saw, or no file would go before its end.
async fn put_in_order(session: &mut Session, ctx: Arc<QueryContext>, tables: Vec<TableId>, all: bool) -> Result<()> {
    let (engine, tenant) = (ctx.database.engine.clone(), ctx.identity.tenant);
    drop(ctx);
    session.unpin();
    for table in tables {
        let done = if all { engine.optimize(tenant, table).await } else { engine.vacuum(tenant, table).await };
        match done {
            // Dropped while others were put in order.
            Err(e) if e.code() == SqlState::UNDEFINED_TABLE => {}
            done => done?,
        }
    }
    Ok(())
}

/// The tables that are named, or all; what is none or somebody else's is left out with a warning.
fn tables_of(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    named: &[Named],
    what: &str,
    columns: bool,
) -> Result<Vec<Arc<TableDef>>> {
    let may = |table: &TableDef| authorize(&ctx.identity, Action::ChangeTable(table)).is_ok();
    if named.is_empty() {
        return Ok(ctx.snapshot.catalog.tables.values().filter(|t| may(t)).cloned().collect());
    }
    let (mut tables, mut skipped) = (Vec::new(), Vec::new());
    for Named { table: name, columns: listed } in named {
        let index = find_index(ctx, name)?.is_some();
        let relation = match index {
            true => None,
            false => Some(resolve_relation(ctx, name).map_err(|e| in_schema(ctx, name, e))?),
        };
        let name = names::last(name);
        match relation {
            Some(Relation::System(..)) => {}
            Some(Relation::Table(table)) if may(&table) => {
                if columns {
                    check_columns(&table, listed)?;
                }
                tables.push(table);
            }
            Some(Relation::Table(_)) => {
                skipped.push(format!("skipping \"{name}\" --- only table or database owner can {what} it"));
            }
            Some(Relation::View(_) | Relation::Sequence(_)) | None => {
                skipped.push(format!("skipping \"{name}\" --- cannot {what} non-tables or special system tables"));
            }
        }
    }
    for text in skipped {
        session.notice(Notice::warning(SqlState::new("01000"), text));
    }
    Ok(tables)
}

fn check_columns(table: &TableDef, columns: &[String]) -> Result<()> {
    for (n, column) in columns.iter().enumerate() {
        let of = format!("column \"{column}\" of relation \"{}\"", table.name);
        if table.column(column).is_none() {
            return Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("{of} does not exist")));
        }
        if columns[..n].contains(column) {
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, format!("{of} appears more than once")));
        }
    }
    Ok(())
}

/// Whether an option is on, as it is without a value.
fn switch(option: &Choice) -> Result<bool> {
    match option.value.as_deref() {
        None | Some("true" | "on" | "1") => Ok(true),
        Some("false" | "off" | "0") => Ok(false),
        Some(_) => Err(Error::new(SqlState::SYNTAX_ERROR, format!("{} requires a Boolean value", option.name))),
    }
}

fn unrecognized(command: &str, text: &str, option: &Choice) -> Error {
    placed(format!("unrecognized {command} option \"{}\"", option.name), text, option)
}

fn placed(message: String, text: &str, option: &Choice) -> Error {
    let (line, column) = option.place;
    Error::new(SqlState::SYNTAX_ERROR, message).position(char_position(text, line, column))
}
