//! `CREATE TABLE … (LIKE source INCLUDING …)` (<https://www.postgresql.org/docs/15/sql-createtable.html>).

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::privileges::{Object as Granted, has};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation;
use sightline_context::collation::list_view_collations;
use sightline_context::masking::has_masks;
use sightline_context::protect::policy::RowSecurity;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{find_index, resolve_read};
use sightline_context::table_columns::{add_column, add_plain_column, of_columns, stored_name, stored_type};
use sightline_context::user_types::user_type;
use sightline_storage::catalog::{ColumnDef, IndexDef, IndexKey, SequenceDef, TableDef, TypeBody};
use sightline_syntax::parser::definition::{LikeClause, LikeOption};
use sightline_syntax::parser::sequence::{SequenceOption, Setting};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, IndexId};
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::SqlType;
use sqlparser::tokenizer::Location;

use super::filled::NewSequences;
use super::keys;
use crate::statement::{index, names};

/// A LIKE clause with its source, which is described as a table whatever it is.
pub(super) struct Template<'a> {
    pub(super) clause: &'a LikeClause,
    source: Arc<TableDef>,
}

impl<'a> Template<'a> {
    /// Looks the source up.
    ///
    /// # Errors
    /// 42P01, 42501; 42809 for a sequence or an index.
    pub(super) fn find(ctx: &QueryContext, clause: &'a LikeClause) -> Result<Template<'a>> {
        let name = names::last(&clause.source);
        let invalid = |kinds: &str| {
            Error::new(SqlState::WRONG_OBJECT_TYPE, format!("relation \"{name}\" is invalid in LIKE clause"))
                .detail(format!("This operation is not supported for {kinds}."))
        };
        // A grant on some columns is not enough.
        let check_select = |object: Granted<'_>, noun: &str| match has(&ctx.identity, &object, Privileges::SELECT) {
            true => Ok(()),
            false => Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("permission denied for {noun} {name}"))),
        };
        if let Ok(Some(_)) = find_index(ctx, &clause.source) {
            return Err(invalid("indexes"));
        }
        let source = match resolve_read(ctx, &clause.source) {
            Ok(Relation::Table(table)) => {
                check_select(Granted::table(&table), table.kind.noun())?;
                let catalog = &ctx.snapshot.catalog;
                if RowSecurity::of(catalog, table.id.0).enabled || has_masks(catalog, table.id.0) {
                    let message = format!("LIKE does not copy the row policies, masks and classes of \"{name}\"");
                    ctx.limits.push_notice_once(Notice::warning(SqlState::new("01000"), message));
                }
                return Ok(Template { clause, source: table });
            }
            Ok(Relation::View(view)) => {
                check_select(Granted::view(&view), "view")?;
                let mut table = of_columns(&name, view.columns.iter().map(|(name, ty)| storable(name, ty)))?;
                for (column, collation) in
                    table.columns.iter_mut().zip(list_view_collations(&ctx.snapshot.catalog, &view))
                {
                    column.collation = collation;
                }
                for (number, text) in &view.column_comments {
                    let commented = table.columns.iter_mut().filter(|column| column.id.0 == *number);
                    commented.for_each(|column| column.comment = Some(text.clone()));
                }
                table
            }
            Ok(Relation::System(schema, relation)) => {
                let mut table = of_columns(&name, [])?;
                for (n, column) in relation::find(schema, &relation).iter().flat_map(|r| &r.columns).enumerate() {
                    let (name, ty) = storable(column.name, &column.ty);
                    add_plain_column(&mut table, name, ty)?;
                    table.columns[n].not_null = column.not_null;
                }
                table
            }
            Ok(Relation::Sequence(_)) => return Err(invalid("sequences")),
            Err(missing) => {
                let Ok(def) = user_type(ctx, &clause.source) else { return Err(missing) };
                let TypeBody::Composite(fields) = &def.body else { return Err(missing) };
                authorize(&ctx.identity, Action::UseType(&def))?;
                of_columns(&name, fields.iter().cloned())?
            }
        };
        Ok(Template { clause, source: Arc::new(source) })
    }

    fn includes(&self, option: LikeOption) -> bool {
        self.clause.included.contains(&option)
    }

    /// Copies a part of the source if the clause includes it.
    fn copy(&self, option: LikeOption, part: &Option<String>) -> Option<String> {
        part.clone().filter(|_| self.includes(option))
    }

    /// Appends the source's columns. An identity column gets a sequence of its own; a serial default shares the source's.
    pub(super) fn add_columns(&self, ctx: &QueryContext, table: &mut TableDef, made: &mut NewSequences) -> Result<()> {
        for column in &self.source.columns {
            let id = ColumnId(table.next_column);
            let mut def = ColumnDef {
                id,
                stored_name: stored_name(&column.name, id, true),
                name: column.name.clone(),
                ty: column.ty.clone(),
                collation: column.collation,
                not_null: column.not_null,
                default: self.copy(LikeOption::Defaults, &column.default),
                generated: self.copy(LikeOption::Generated, &column.generated),
                comment: self.copy(LikeOption::Comments, &column.comment),
                identity: None,
                missing: None,
            };
            if let Some(identity) = column.identity.filter(|_| self.includes(LikeOption::Identity)) {
                let options = ctx.snapshot.catalog.sequence(identity.sequence).map(|def| list_options(def));
                made.identity(ctx, table, &mut def, identity.always, &options.unwrap_or_default())?;
            }
            add_column(table, def)?;
        }
        Ok(())
    }

    /// Copies CHECK constraints under their names, and keys and indexes under new ones. Foreign keys are never copied.
    ///
    /// # Errors
    /// 42710 for a constraint name that is taken, 42P16 for a second primary key.
    pub(super) fn add_constraints(&self, ctx: &QueryContext, table: &mut TableDef) -> Result<()> {
        for check in self.source.checks.iter().filter(|_| self.includes(LikeOption::Constraints)) {
            keys::not_taken(table, &check.name)?;
            let mut copy = check.clone();
            copy.validated = true;
            copy.comment = self.copy(LikeOption::Comments, &check.comment);
            table.checks.push(copy);
        }
        for index in self.source.indexes.iter().filter(|_| self.includes(LikeOption::Indexes)) {
            let mut copy = IndexDef {
                id: IndexId(0),
                name: String::new(),
                clustered: false,
                comment: self.copy(LikeOption::Comments, &index.comment),
                constraint_comment: None,
                ..index.clone()
            };
            let map = |id: &mut ColumnId| {
                let column = self.source.column_by_id(*id).and_then(|column| table.column(&column.name));
                *id = column.map_or(*id, |column| column.id);
            };
            copy.include.iter_mut().for_each(map);
            for part in &mut copy.columns {
                if let IndexKey::Column(id) = &mut part.key {
                    map(id);
                }
            }
            if copy.is_primary() && table.primary_key().is_some() {
                return Err(keys::multiple(table));
            }
            copy.name = match copy.constraint {
                Some(_) => keys::named(ctx, table, &copy)?,
                None => index::choose_name(ctx, table, &copy),
            };
            table.indexes.push(copy);
        }
        Ok(())
    }
}

/// A column of a view or of the catalog, in a type that tables can have.
fn storable(name: &str, ty: &SqlType) -> (String, SqlType) {
    (
        name.to_string(),
        stored_type(&Column { name: String::new(), ty: ty.clone(), table: 0, number: 0, collation: None }),
    )
}

fn list_options(sequence: &SequenceDef) -> Vec<SequenceOption> {
    let settings = [
        Setting::Increment(sequence.increment.to_string()),
        Setting::Min(Some(sequence.min.to_string())),
        Setting::Max(Some(sequence.max.to_string())),
        Setting::Start(sequence.start.to_string()),
        Setting::Cache(sequence.cache.to_string()),
        Setting::Cycle(sequence.cycle),
    ];
    settings.into_iter().map(|what| SequenceOption { what, at: Location::empty() }).collect()
}
