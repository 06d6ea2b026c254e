//! `IMPORT FOREIGN SCHEMA`: one CREATE FOREIGN TABLE for each remote table and view, all in one transaction.

use std::collections::BTreeMap;

use sightline_connectors::database::{RemoteColumn, RemoteTable};
use sightline_connectors::options::refuse_option;
use sightline_context::authorize::{Action, authorize};
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_syntax::parser::feature::foreign::{CreateForeignTable, ForeignColumn, Import, OptionChange};
use sightline_syntax::parser::object::{OptionValue, object_name};
use sightline_types::codec::scalar::parse_bool;
use sightline_types::error::Result;
use sqlparser::ast::{ColumnOption, ColumnOptionDef};

use super::report_skipped;
use super::table::{COLUMN_OPTION, change_texts, create_table};
use crate::scan::{SCHEMA_OPTIONS, TABLE_OPTIONS};
use crate::server::{Remote, Server, check_usage};
use crate::tables::define_column;

const NOT_NULL_OPTION: &str = "import_not_null";

pub(super) async fn import_schema(session: &mut Session, import: &Import) -> Result<()> {
    let ctx = session.write_context()?;
    let server = Server::find_named(&ctx.snapshot.catalog, &import.server)?;
    check_usage(&ctx.identity, &server)?;
    authorize(&ctx.identity, Action::CreateIn(&*names::schema(&ctx, &import.schema)?))?;
    let mut options = BTreeMap::new();
    change_texts(&mut options, &[NOT_NULL_OPTION], &import.options)?;
    let imports_not_null = options.get(NOT_NULL_OPTION).map_or(Ok(true), |text| parse_bool(text));
    let imports_not_null = imports_not_null.map_err(|_| refuse_option(NOT_NULL_OPTION, "true or false"))?;

    let (remote, only) = (Remote::open(&ctx, &server)?, import.only.as_deref());
    let listing = remote.wrapper.list_tables(&remote.context, &remote.options, &import.remote_schema, only);
    let tables = ctx.limits.race(remote.call(listing)).await??;
    for name in only.unwrap_or_default().iter().filter(|name| tables.iter().all(|table| table.name.name != **name)) {
        report_skipped(session, format!("remote table \"{name}\" does not exist"));
    }
    for table in tables.iter().filter(|table| !import.except.contains(&table.name.name)) {
        ctx.limits.check()?;
        let created = create_table(session, &define_table(import, table, imports_not_null)?).await;
        created.map_err(|error| error.context(format!("importing foreign table \"{}\"", table.name.name)))?;
    }
    Ok(())
}

fn define_table(import: &Import, table: &RemoteTable, imports_not_null: bool) -> Result<CreateForeignTable> {
    let define = |column: &RemoteColumn| {
        let mut definition = define_column(&column.name, &column.ty)?;
        if imports_not_null && !column.is_nullable {
            definition.options.push(ColumnOptionDef { name: None, option: ColumnOption::NotNull });
        }
        // With the option, the column can be renamed here.
        Ok(ForeignColumn { definition, options: vec![build_option(COLUMN_OPTION, &column.name)] })
    };
    Ok(CreateForeignTable {
        name: object_name(&[import.schema.clone(), names::new_name(&table.name.name)?]),
        if_not_exists: false,
        columns: table.columns.iter().map(define).collect::<Result<_>>()?,
        server: import.server.clone(),
        options: vec![
            build_option(SCHEMA_OPTIONS[0], &import.remote_schema),
            build_option(TABLE_OPTIONS[0], &table.name.name),
        ],
    })
}

fn build_option(name: &str, value: &str) -> OptionChange {
    OptionChange { name: name.to_string(), must_exist: false, value: Some(OptionValue::Text(value.to_string())) }
}
