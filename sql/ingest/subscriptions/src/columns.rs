//! Gives a copy the columns of its remote table: in place while changes are applied, or before the rows are copied again.

use sightline_connectors::database::{Cell, RemoteColumn};
use sightline_connectors::failure::report_bad_response;
use sightline_context::authorize::{Action, authorize};
use sightline_context::object::Object;
use sightline_session::session::Session;
use sightline_storage::command::Op;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use crate::options::Options;
use crate::protection::{find_renames, match_column_ids};
use crate::readers::retype_column;
use crate::tables::{Subscribed, write_column, write_key};

impl Subscribed {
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

    /// Follows drops, renames and wider types. `columns` has what each column is now.
    pub(crate) async fn alter_columns(
        &mut self,
        session: &mut Session,
        object: &Object,
        columns: Vec<Option<RemoteColumn>>,
    ) -> Result<()> {
        if columns.len() != self.remote.columns.len() || self.remote.key.iter().any(|at| columns[*at].is_none()) {
            return Err(report_bad_response("a change of columns does not fit its table"));
        }
        self.release(session, object.def.id)?;
        for (old, new) in std::mem::take(&mut self.remote.columns).iter().zip(&columns) {
            let Some(RemoteColumn { name, ty, .. }) = new else {
                self.give_up_column(session, object, &old.name).await?;
                continue;
            };
            if *name != old.name {
                self.rename_column(session, &old.name, name).await?;
            }
            if *ty != old.ty {
                retype_column(session, self, &format!("ALTER COLUMN {} TYPE {ty}", ident(name))).await?;
            }
        }
        self.remote.key.iter_mut().for_each(|at| *at = columns[..*at].iter().flatten().count());
        self.ids.columns =
            self.ids.columns.iter().zip(&columns).filter_map(|(id, new)| new.as_ref().and(Some(*id))).collect();
        self.remote.columns = columns.into_iter().flatten().collect();
        self.store(session, object.def.id)
    }

    /// Takes the place of `old`, an earlier description of the same copy. The table may lose its rows.
    pub(crate) async fn replace(&mut self, session: &mut Session, object: &Object, old: &Subscribed) -> Result<()> {
        self.dropped.clone_from(&old.dropped);
        if self == old {
            return Ok(());
        }
        old.release(session, object.def.id)?;
        let old = self.follow_renames(session, old).await?;
        self.reshape(session, object, Some(&old)).await
    }

    /// Returns `old` with the new names of its columns.
    async fn follow_renames(&self, session: &mut Session, old: &Subscribed) -> Result<Subscribed> {
        let mut renamed = old.clone();
        for find in [match_column_ids, find_renames] {
            let catalog = session.context()?.snapshot.catalog.clone();
            for (at, name) in find(&catalog, self.find_table(&catalog)?, &renamed, self)? {
                self.rename_column(session, &renamed.remote.columns[at].name, &name).await?;
                renamed.remote.columns[at].name = name;
            }
        }
        Ok(renamed)
    }

    /// Gives the table the remote columns and key, and records it as the copy. It loses its rows if they may not fit.
    pub(crate) async fn reshape(
        &mut self,
        session: &mut Session,
        object: &Object,
        old: Option<&Subscribed>,
    ) -> Result<()> {
        let ctx = session.context()?;
        let table = self.find_table(&ctx.snapshot.catalog)?;
        let allowed = authorize(&ctx.identity, Action::ChangeTable(table))?;
        let is_retyped = |column: &RemoteColumn| table.column(&column.name).is_some_and(|local| local.ty != column.ty);
        let needs_key = !self.has_key(table);
        if needs_key || self.remote.columns.iter().any(is_retyped) {
            session.apply(allowed, vec![Op::Truncate(self.id)])?;
        }
        if let Some(key) = table.primary_key().filter(|_| needs_key) {
            self.alter(session, &format!("DROP CONSTRAINT {}", ident(&key.name))).await?;
            let old_key = old.into_iter().flat_map(Subscribed::list_key);
            for name in Vec::from_iter(old_key.map(|column| ident(&column.name))) {
                self.alter(session, &format!("ALTER COLUMN {name} DROP NOT NULL")).await?;
            }
        }
        for column @ RemoteColumn { name, ty, .. } in &self.remote.columns {
            if table.column(name).is_none() {
                self.alter(session, &format!("ADD COLUMN {}", write_column(column))).await?;
            } else if is_retyped(column) {
                let action = format!("ALTER COLUMN {} TYPE {ty} USING CAST(NULL AS {ty})", ident(name));
                retype_column(session, self, &action).await?;
            }
        }
        let has_column = |name: &String| self.remote.columns.iter().any(|column| column.name == *name);
        self.dropped.retain(|name| !has_column(name) && table.column(name).is_some());
        let known = old.iter().flat_map(|old| &old.remote.columns).map(|column| column.name.clone());
        for name in Vec::from_iter(known.filter(|name| !has_column(name))) {
            self.give_up_column(session, object, &name).await?;
        }
        if needs_key && !self.remote.key.is_empty() {
            self.alter(session, &format!("ADD PRIMARY KEY ({})", write_key(&self.remote))).await?;
        }
        self.check_table(self.find_table(&session.context()?.snapshot.catalog)?)?;
        self.store(session, object.def.id)
    }

    async fn rename_column(&self, session: &mut Session, from: &str, to: &str) -> Result<()> {
        self.alter(session, &format!("RENAME COLUMN {} TO {}", ident(from), ident(to))).await
    }

    /// Drops a column that the source has dropped, or leaves it to the table's owner.
    async fn give_up_column(&mut self, session: &mut Session, object: &Object, name: &str) -> Result<()> {
        if Options::read(object)?.drops_columns {
            return self.alter(session, &format!("DROP COLUMN {}", ident(name))).await;
        }
        self.dropped.push(name.to_string());
        self.alter(session, &format!("ALTER COLUMN {} DROP NOT NULL", ident(name))).await
    }
}
