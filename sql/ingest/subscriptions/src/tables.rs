//! The local tables of a subscription: how they are recorded, created, and adapted to the remote ones.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_connectors::database::{Cell, RemoteColumn, RemoteName, RemoteTable};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::schema_name;
use sightline_context::object::Object;
use sightline_context::partition::is_in_tree;
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value};
use sightline_foreign::server::Server;
use sightline_session::session::Session;
use sightline_session::session::subscribed::SUBSCRIBED_KIND;
use sightline_session::statement::names;
use sightline_storage::catalog::{ObjectDef, TableDef, TableKind, TenantCatalog};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::object::{literal, object_name};
use sightline_syntax::words::{ident, qualified_ident};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};
use sightline_types::sql_type::SqlType;

use crate::protection::{check_successor, find_renames};
use crate::subscription::{SCHEMA_OPTION, show_remote_name};

/// The stored description of a remote table. Its subject is the subscription, and its name the local table's OID.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Mark {
    schema: Option<String>,
    name: String,
    /// Each with its type, and whether it is nullable at the source.
    columns: Vec<(String, String, bool)>,
    key: Vec<usize>,
}

impl Stored for Mark {
    const KIND: &'static str = SUBSCRIBED_KIND;
    const IS_RESTORED: bool = true;
}

/// A remote table and its copy. The copy has the remote columns under their names, in any order, and may have more.
#[derive(Clone, PartialEq)]
pub(crate) struct Subscribed {
    pub(crate) id: TableId,
    pub(crate) remote: RemoteTable,
}

impl Subscribed {
    /// The order is stable, since a position may depend on it.
    pub(crate) fn list(catalog: &TenantCatalog, subscription: ObjectId) -> Result<Vec<Subscribed>> {
        let damaged = || Error::new(SqlState::DATA_CORRUPTED, "the description of a subscribed table cannot be read");
        let mut tables = Vec::new();
        for definition in catalog.definitions.list_subject(SUBSCRIBED_KIND, subscription.0) {
            let Mark { schema, name, columns, key } = decode_value(&definition.value)?;
            let columns = columns
                .into_iter()
                .map(|(name, ty, is_nullable)| Some(RemoteColumn { name, ty: SqlType::parse(&ty)?, is_nullable }));
            let columns = columns.collect::<Option<_>>().ok_or_else(damaged)?;
            let id = TableId(definition.name.parse().map_err(|_| damaged())?);
            tables.push(Subscribed { id, remote: RemoteTable { name: RemoteName { schema, name }, columns, key } });
        }
        Ok(tables)
    }

    fn store(&self, session: &mut Session, subscription: ObjectId) -> Result<()> {
        let (ctx, RemoteTable { name, columns, key }) = (session.context()?, self.remote.clone());
        let allowed = authorize(&ctx.identity, Action::ChangeTable(self.find_table(&ctx.snapshot.catalog)?))?;
        let columns = columns.into_iter().map(|column| (column.name, column.ty.encode(), column.is_nullable)).collect();
        let mark = Mark { schema: name.schema, name: name.name, columns, key };
        session
            .apply(allowed, vec![mark.put(&ctx.snapshot.catalog.definitions, subscription.0, &self.id.0.to_string())])
    }

    /// Makes the table an ordinary one again.
    fn release(&self, session: &mut Session, subscription: ObjectId) -> Result<()> {
        let ctx = session.context()?;
        let mark = ctx.snapshot.catalog.definitions.get(SUBSCRIBED_KIND, subscription.0, &self.id.0.to_string());
        session.transaction().push(Vec::from_iter(mark.map(|mark| Op::DropDefinition(mark.id))), 0, None)
    }

    pub(crate) fn find_table<'a>(&self, catalog: &'a TenantCatalog) -> Result<&'a Arc<TableDef>> {
        let missing = || format!("the copy of remote table \"{}\" does not exist", show_remote_name(&self.remote.name));
        catalog.table(self.id).ok_or_else(|| Error::new(SqlState::UNDEFINED_TABLE, missing()))
    }

    pub(crate) fn list_key(&self) -> impl Iterator<Item = &RemoteColumn> {
        self.remote.key.iter().map(|position| &self.remote.columns[*position])
    }

    /// Returns the position in the table of each remote column.
    pub(crate) fn find_targets(&self, table: &TableDef) -> Result<Vec<usize>> {
        let find = |RemoteColumn { name, ty, .. }: &RemoteColumn| {
            let found = table.columns.iter().position(|c| c.name == *name && c.ty == *ty && c.generated.is_none());
            let missing = || format!("table \"{}\" needs the column \"{name}\" of type {ty}", table.name);
            found.ok_or_else(|| Error::new(SqlState::INVALID_TABLE_DEFINITION, missing()))
        };
        self.remote.columns.iter().map(find).collect()
    }

    fn has_key(&self, table: &TableDef) -> bool {
        let wanted = self.list_key().map(|column| Some(table.column(&column.name)?.id)).collect::<Option<Vec<_>>>();
        let actual = table.primary_key().and_then(|key| key.key_columns());
        wanted.zip(actual).is_some_and(|(wanted, actual)| {
            wanted.len() == actual.len() && wanted.iter().all(|column| actual.contains(column))
        })
    }

    /// Verifies that the table can take the remote rows.
    pub(crate) fn check_table(&self, table: &TableDef) -> Result<()> {
        self.find_targets(table)?;
        if self.has_key(table) {
            return Ok(());
        }
        let message = format!("table \"{}\" needs the primary key ({})", table.name, write_key(&self.remote));
        Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, message))
    }

    /// Adds columns that the source has added. `defaults` are their values in the stored rows.
    pub(crate) async fn add_columns(
        &mut self,
        session: &mut Session,
        subscription: ObjectId,
        columns: Vec<RemoteColumn>,
        defaults: &[Cell],
    ) -> Result<()> {
        for (column, default) in columns.iter().zip(defaults) {
            let add = format!("ADD COLUMN {}", write_column(column));
            if let Cell::Text(text) = default {
                self.alter(session, &format!("{add} DEFAULT {}", literal(text))).await?;
                self.alter(session, &format!("ALTER COLUMN {} DROP DEFAULT", ident(&column.name))).await?;
            } else {
                self.alter(session, &add).await?;
            }
        }
        self.remote.columns.extend(columns);
        self.store(session, subscription)
    }

    /// Renames the columns whose attributes a drop would lose. Returns `old` with their new names.
    async fn follow_renames(&self, session: &mut Session, old: &Subscribed) -> Result<Subscribed> {
        let (ctx, mut renamed) = (session.context()?, old.clone());
        let catalog = &ctx.snapshot.catalog;
        for (from, to) in find_renames(catalog, self.find_table(catalog)?, &old.remote, &self.remote)? {
            self.alter(session, &format!("RENAME COLUMN {} TO {}", ident(from), ident(to))).await?;
            for column in renamed.remote.columns.iter_mut().filter(|column| column.name == from) {
                column.name = to.to_string();
            }
        }
        Ok(renamed)
    }

    /// Gives an existing table the remote columns and key. It loses its rows if they may not fit, and those columns of `old` that
    /// the source no longer has.
    async fn reshape(&self, session: &mut Session, old: Option<&Subscribed>) -> Result<()> {
        let ctx = session.context()?;
        let table = self.find_table(&ctx.snapshot.catalog)?;
        let allowed = authorize(&ctx.identity, Action::ChangeTable(table))?;
        let is_retyped = |column: &RemoteColumn| table.column(&column.name).is_some_and(|local| local.ty != column.ty);
        let needs_key = !self.has_key(table) || self.list_key().any(is_retyped);
        if needs_key || self.remote.columns.iter().any(is_retyped) {
            session.apply(allowed, vec![Op::Truncate(self.id)])?;
        }
        let mut actions = Vec::new();
        if let Some(key) = table.primary_key().filter(|_| needs_key) {
            actions.push(format!("DROP CONSTRAINT {}", ident(&key.name)));
            let old_key = old.into_iter().flat_map(Subscribed::list_key);
            actions.extend(old_key.map(|column| format!("ALTER COLUMN {} DROP NOT NULL", ident(&column.name))));
        }
        for column @ RemoteColumn { name, ty, .. } in &self.remote.columns {
            if table.column(name).is_none() {
                actions.push(format!("ADD COLUMN {}", write_column(column)));
            } else if is_retyped(column) {
                actions.push(format!("ALTER COLUMN {} TYPE {ty} USING CAST(NULL AS {ty})", ident(name)));
            }
        }
        let is_gone = |known: &&RemoteColumn| self.remote.columns.iter().all(|column| column.name != known.name);
        let gone = old.into_iter().flat_map(|old| &old.remote.columns).filter(is_gone);
        actions.extend(gone.map(|column| format!("DROP COLUMN {}", ident(&column.name))));
        if needs_key {
            actions.push(format!("ADD PRIMARY KEY ({})", write_key(&self.remote)));
        }
        for action in actions {
            self.alter(session, &action).await?;
        }
        Ok(())
    }

    async fn alter(&self, session: &mut Session, action: &str) -> Result<()> {
        let ctx = session.context()?;
        let table = self.find_table(&ctx.snapshot.catalog)?;
        let schema = ident(schema_name(&ctx, table.schema.0).unwrap_or_default());
        run_statement(session, format!("ALTER TABLE {schema}.{} {action}", ident(&table.name))).await
    }
}

/// Returns the definition with all that it depends on. Its table of dead letters stays first, where the clause expects it.
pub(crate) fn note_dependencies(catalog: &TenantCatalog, object: &Object, server: &Server) -> Result<ObjectDef> {
    let dead_letters = object.clauses.data.find_dead_letter_table().map(|table| table.oid);
    let tables = Subscribed::list(catalog, object.def.id)?.into_iter().map(|table| table.id.0);
    let named = dead_letters.into_iter().chain([server.id]).chain(tables).collect();
    Ok(ObjectDef { named, ..ObjectDef::clone(&object.def) })
}

/// Creates, alters and releases tables until there is one like each remote table. Returns whether anything changed.
/// `dumped` are the schemas and names of tables that may be taken over with their rows.
pub(crate) async fn adapt_tables(
    session: &mut Session,
    object: &Object,
    remote_tables: Vec<RemoteTable>,
    dumped: &[(String, String)],
) -> Result<bool> {
    let (ctx, subscription) = (session.context()?, object.def.id);
    let known = Subscribed::list(&ctx.snapshot.catalog, subscription)?;
    let is_gone = |old: &&Subscribed| remote_tables.iter().all(|remote| remote.name != old.remote.name);
    let released = Vec::from_iter(known.iter().filter(is_gone));
    released.iter().try_for_each(|old| old.release(session, subscription))?;
    let mut has_changed = !released.is_empty();
    for remote in remote_tables {
        let old = known.iter().find(|old| old.remote.name == remote.name);
        if old.is_some_and(|old| old.remote == remote) {
            continue;
        }
        let id = match old {
            Some(old) => old.release(session, subscription).map(|()| old.id)?,
            None => claim_table(session, object, &remote, dumped, &released).await?,
        };
        let new = Subscribed { id, remote };
        // The copy of a table that the source has renamed is taken over under the new name.
        let old = match old.or_else(|| released.iter().copied().find(|old| old.id == id)) {
            Some(old) => Some(new.follow_renames(session, old).await?),
            None => None,
        };
        new.reshape(session, old.as_ref()).await?;
        new.check_table(new.find_table(&session.context()?.snapshot.catalog)?)?;
        new.store(session, subscription)?;
        has_changed = true;
    }
    Ok(has_changed)
}

/// Creates the table for a remote one, or takes over an empty one or one of those that were just `released`.
async fn claim_table(
    session: &mut Session,
    object: &Object,
    remote: &RemoteTable,
    dumped: &[(String, String)],
    released: &[&Subscribed],
) -> Result<TableId> {
    let ctx = session.context()?;
    let schema = object.option(SCHEMA_OPTION).or(schema_name(&ctx, object.def.schema.0)).unwrap_or_default();
    if names::schema(&ctx, schema).is_err_and(|error| error.code() == SqlState::INVALID_SCHEMA_NAME) {
        run_statement(session, format!("CREATE SCHEMA {}", ident(schema))).await?;
    }
    let (ctx, parts) = (session.context()?, (schema.to_string(), remote.name.name.clone()));
    let name = object_name(&[parts.0.clone(), parts.1.clone()]);
    match names::table(&ctx, &name) {
        Ok(table) => {
            // A copy that was renamed along with its source has only rows of that.
            let is_renamed = |old: &&Subscribed| old.id == table.id && old.remote.name.name != table.name;
            let may_have_rows = dumped.contains(&parts) || released.iter().any(is_renamed);
            check_available(&ctx, &table, may_have_rows).map(|()| table.id)
        }
        Err(error) if error.code() == SqlState::UNDEFINED_TABLE => {
            let catalog = &ctx.snapshot.catalog;
            for old in released {
                check_successor(catalog, old.find_table(catalog)?, &old.remote, remote)?;
            }
            let columns = remote.columns.iter().map(write_column).collect::<Vec<_>>().join(", ");
            let (table, key) = (qualified_ident(&parts.0, &parts.1), write_key(remote));
            run_statement(session, format!("CREATE TABLE {table} ({columns}, PRIMARY KEY ({key}))")).await?;
            Ok(names::table(&*session.context()?, &name)?.id)
        }
        Err(error) => Err(error),
    }
}

fn check_available(ctx: &QueryContext, table: &TableDef, may_have_rows: bool) -> Result<()> {
    authorize(&ctx.identity, Action::ChangeTable(table))?;
    let (catalog, oid) = (&ctx.snapshot.catalog, table.id.0.to_string());
    let obstacle = if catalog.definitions.list_kind(SUBSCRIBED_KIND).any(|mark| mark.name == oid) {
        "It is the copy of another remote table, or belongs to another subscription."
    } else if table.kind != TableKind::Ordinary || is_in_tree(catalog, table.id) {
        "It is not an ordinary table."
    } else if !may_have_rows && ctx.snapshot.tables.get(&table.id).is_some_and(|stored| stored.rows() > 0) {
        "It has rows, which the first copy would replace."
    } else {
        return Ok(());
    };
    Err(Error::new(SqlState::DUPLICATE_TABLE, format!("relation \"{}\" already exists", table.name))
        .detail(obstacle)
        .hint("Drop or empty it, or choose another schema with WITH (schema = '…')."))
}

fn write_column(column: &RemoteColumn) -> String {
    format!("{} {}", ident(&column.name), column.ty)
}

fn write_key(table: &RemoteTable) -> String {
    table.key.iter().map(|position| ident(&table.columns[*position].name)).collect::<Vec<_>>().join(", ")
}

async fn run_statement(session: &mut Session, text: String) -> Result<()> {
    let statement = parser::parse(&text)?.pop().and_then(Arc::into_inner);
    let statement = statement.ok_or_else(|| Error::internal("the statement of a subscription is empty"))?;
    session.run_nested(statement).await.map(drop)
}
