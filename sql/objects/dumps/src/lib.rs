//! Logical dumps: how objects, segment members and a tenant's roles pass through tools that know only PostgreSQL.
//!
//! A session that takes a dump sees a catalog with stand-ins (`export`): a segment is a table of its members, and any
//! other object is an empty view. Each has a security label with the real definition (`label`). On restore the label
//! replaces its stand-in (`restore`), and objects with a trigger stay paused until the last statement of the dump
//! (`finish`).
//!
//! Dump tools handle relations themselves, so this crate special-cases segments and materialized views. Every other
//! kind supplies its state and its hidden tables (`carriers`) through its handler.

mod carriers;
mod export;
mod finish;
mod intercept;
mod label;
mod qualify;
mod restore;
mod roles;

use sightline_context::catalog::dump::DumpCatalogBuilder;
use sightline_session::hooks::DumpRestore;
use sightline_session::session::Session;
use sightline_syntax::parser::restore::RestoreStatement;
use sightline_types::error::Result;

/// Builds the catalog that a dump sees.
pub const DUMP_CATALOG_BUILDER: DumpCatalogBuilder = DumpCatalogBuilder(export::build_catalog);

/// Restores the objects of a dump.
pub const DUMP_RESTORE: DumpRestore = DumpRestore {
    run: |session, statement| Box::pin(run_statement(session, statement)),
    intercept: intercept::intercept_statement,
};

async fn run_statement(session: &mut Session, statement: &RestoreStatement) -> Result<()> {
    session.transaction().keep_catalog();
    match statement {
        RestoreStatement::Label { target, label } => restore::apply_label(session, target, label.reveal()).await,
        RestoreStatement::Finish(_) => finish::finish_restore(session).await,
    }
}
