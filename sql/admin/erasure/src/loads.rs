//! Recognises erased people in what comes later: the rows of pipelines and subscriptions, and the recipients of campaigns.
//!
//! A row is treated as the erasure would treat it, by the links of the same [`Scope`]. A link to the entity's key is looked
//! up in the ledger, and any other in the [traces](crate::traces).

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use arrow::array::ArrayRef;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_lifecycle::erasure::loads::{ErasedRows, LoadedColumn};
use sightline_session::session::Session;
use sightline_storage::catalog::TableDef;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::hex::encode_hex;
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::sql_type::SqlType;

use crate::generated::compute_generated;
use crate::key::{Key, read_keys};
use crate::ledger::{Entry, Header};
use crate::query::{find_table, lift_restrictions, renew_context, select_present};
use crate::rules::map_to_root;
use crate::scope::{Columns, Scope, convert_ids, list_types};
use crate::traces::{Subject, append_digests, list_new_digests, mark_traced};

pub(crate) async fn find_erased_rows(
    session: &mut Session,
    table: &TableDef,
    columns: &[LoadedColumn<'_>],
) -> Result<Option<ErasedRows>> {
    let (snapshot, count) = (session.write_context()?.snapshot.clone(), columns.first().map_or(0, |c| c.values.len()));
    let Some(header) = Header::find(&snapshot)?.filter(|_| count > 0) else { return Ok(None) };
    let Some(table) = snapshot.catalog.table(snapshot.catalog.find_root(table.id)) else { return Ok(None) };
    let mut erased = ErasedRows { skipped: vec![false; count], cleared: BTreeMap::new() };
    for rules in header.list_entities() {
        let scope = Scope::of_tables(&snapshot.catalog, &rules)?;
        let Some(scope) = scope.filter(|scope| scope.changes(table.id)) else { continue };
        // With the transaction's own rows and traces.
        let ctx = session.context()?;
        let ledger = Ledger { ctx: lift_restrictions(&ctx, ctx.snapshot.clone()), header: &header, scope };
        let mut generated = BTreeMap::new();
        for column in &table.columns {
            if let Some(expression) = &column.generated
                && ledger.scope.is_compared(table, column.id)
            {
                generated
                    .insert(column.id, Box::pin(compute_generated(&ledger.ctx, table, expression, columns)).await?);
            }
        }
        let load = Load { ledger, table, columns, generated, count };
        let reached = Box::pin(load.mark_rows(&mut erased)).await?;
        let digests = Box::pin(load.list_new_traces(&reached)).await?;
        if !digests.is_empty() {
            session.transaction().push(append_digests(&ctx.snapshot, &digests, ctx.now_us)?, 0, None)?;
        }
    }
    Ok((erased.skipped.contains(&true) || !erased.cleared.is_empty()).then_some(erased))
}

pub(crate) fn has_erasures(snapshot: &TenantSnapshot, root: TableId) -> Result<bool> {
    for rules in Header::find(snapshot)?.iter().flat_map(Header::list_entities) {
        if Scope::of_tables(&snapshot.catalog, &rules)?.is_some_and(|scope| scope.changes(root)) {
            return Ok(true);
        }
    }
    Ok(false)
}

pub(crate) async fn find_erased_letters(ctx: &QueryContext, inputs: &[&[u8]]) -> Result<Vec<bool>> {
    let Some(header) = Header::find(&ctx.snapshot)? else { return Ok(vec![false; inputs.len()]) };
    // As a bytea is written.
    let keys = Vec::from_iter(inputs.iter().map(|input| Some(vec![format!("\\x{}", encode_hex(input))])));
    mark_traced(&lift_restrictions(ctx, ctx.snapshot.clone()), &header, &Subject::Letter, &keys).await
}

pub(crate) async fn find_erased_keys(
    ctx: &QueryContext,
    table: &TableDef,
    column: ColumnId,
    keys: &[String],
) -> Result<Vec<bool>> {
    let (catalog, mut erased) = (&ctx.snapshot.catalog, vec![false; keys.len()]);
    let Some(header) = Header::find(&ctx.snapshot)? else { return Ok(erased) };
    let (root, columns) = (catalog.find_root(table.id), convert_ids(&map_to_root(catalog, table.id, &[column])));
    let keys = Vec::from_iter(keys.iter().map(|key| Some(vec![key.clone()])));
    for rules in header.list_entities() {
        let Some(scope) = Scope::of_tables(catalog, &rules)? else { continue };
        let ledger = Ledger { ctx: lift_restrictions(ctx, ctx.snapshot.clone()), header: &header, scope };
        add_marks(&mut erased, &Box::pin(ledger.mark_erased(root, &columns, &keys)).await?);
    }
    Ok(erased)
}

fn add_marks(all: &mut [bool], more: &[bool]) {
    all.iter_mut().zip(more).for_each(|(mark, other)| *mark |= other);
}

/// The erasures of one entity.
struct Ledger<'a> {
    ctx: Arc<QueryContext>,
    header: &'a Header,
    scope: Scope,
}

impl Ledger<'_> {
    /// Marks the values that an erased row of the table had in these columns.
    async fn mark_erased(&self, table: TableId, columns: &[ColumnId], keys: &[Option<Key>]) -> Result<Vec<bool>> {
        let Ledger { ctx, header, scope } = self;
        let Some(places) = scope.locate_key(table, columns) else {
            return mark_traced(ctx, header, &Subject::of_columns(&scope.rules, table, columns), keys).await;
        };
        let name = header.build_namer(&scope.rules);
        let is_erased =
            |key: &Key| Entry::exists(&ctx.snapshot, &name(&places.iter().map(|at| key[*at].clone()).collect()));
        Ok(run_blocking(true, || keys.iter().map(|key| key.as_ref().is_some_and(is_erased)).collect()))
    }

    /// As [`mark_erased`](Ledger::mark_erased), without the values that have passed to somebody else's row since.
    async fn mark_owned(&self, table: TableId, columns: &[ColumnId], keys: &[Option<Key>]) -> Result<Vec<bool>> {
        let mut marks = self.mark_erased(table, columns, keys).await?;
        if self.scope.locate_key(table, columns).is_none() && self.scope.loses(table, columns) {
            let marked =
                HashSet::from_iter(keys.iter().zip(&marks).filter_map(|(key, is)| key.as_ref().filter(|_| *is)));
            // A subscription's new copy empties all tables, and may fill this one later.
            let is_empty = self.ctx.snapshot.tables.get(&table).is_none_or(|stored| stored.rows() == 0);
            let ctx = if is_empty { renew_context(&self.ctx)? } else { self.ctx.clone() };
            let taken = select_present(&ctx, table, columns, &marked).await?;
            marks.iter_mut().zip(keys).for_each(|(is, key)| *is &= key.as_ref().is_none_or(|key| !taken.contains(key)));
        }
        Ok(marks)
    }
}

/// Rows on their way into a table.
struct Load<'a> {
    ledger: Ledger<'a>,
    /// The table that stores them.
    table: &'a TableDef,
    columns: &'a [LoadedColumn<'a>],
    /// The texts of the generated columns that say whose a row is.
    generated: BTreeMap<ColumnId, ArrayRef>,
    count: usize,
}

impl Load<'_> {
    fn locate_column(&self, id: ColumnId) -> Option<usize> {
        let name = &self.table.column_by_id(id)?.name;
        self.columns.iter().position(|column| column.name == name)
    }

    /// The values of some columns, as values of those that they refer to. A column that is not loaded counts as NULL.
    fn read_values(&self, columns: &[ColumnId], parent: TableId, referenced: &[ColumnId]) -> Result<Vec<Option<Key>>> {
        let find = |id: &ColumnId| match self.generated.get(id) {
            Some(texts) => Some((texts, &SqlType::Text)),
            None => self.locate_column(*id).map(|at| (&self.columns[at].values, self.columns[at].ty)),
        };
        let types = list_types(&find_table(&self.ledger.ctx, parent)?.def, referenced);
        match columns.iter().map(find).collect::<Option<Vec<_>>>() {
            Some(columns) => run_blocking(true, || read_keys(&columns, &types)),
            None => Ok(vec![None; self.count]),
        }
    }

    fn clear_columns(&self, erased: &mut ErasedRows, columns: &Columns, marks: &[bool]) {
        for at in columns.iter().filter(|_| marks.contains(&true)).filter_map(|id| self.locate_column(*id)) {
            add_marks(erased.cleared.entry(at).or_insert_with(|| vec![false; self.count]), marks);
        }
    }

    /// Returns the rows that are the entity's own, as opposed to those that only lose a reference to it.
    async fn mark_rows(&self, erased: &mut ErasedRows) -> Result<Vec<bool>> {
        let (Load { ledger, table, count, .. }, scope) = (self, &self.ledger.scope);
        let has_marked = scope.find_marked(table.id).is_some();
        // An orphan has lost the references that would say whose it is.
        let (mut own, mut orphans) = (vec![false; *count], vec![!has_marked; *count]);
        let key = (table.id == scope.root.id).then_some((&scope.key, table.id, &scope.key, None));
        let links = scope.links.iter().filter(|link| link.table == table.id);
        let links = links.map(|link| (&link.columns, link.parent, &link.parent_columns, link.cleared.as_ref()));
        for (columns, parent, referenced, cleared) in Vec::from_iter(key.into_iter().chain(links)) {
            let values = self.read_values(columns, parent, referenced)?;
            let marks = ledger.mark_owned(parent, referenced, &values).await?;
            if let Some(columns) = cleared {
                self.clear_columns(erased, columns, &marks);
            }
            if cleared.is_none() || has_marked {
                add_marks(&mut own, &marks);
                for (is_orphan, value) in orphans.iter_mut().zip(&values) {
                    *is_orphan = if has_marked { *is_orphan || value.is_none() } else { *is_orphan && value.is_none() };
                }
            }
        }
        if table.id == scope.root.id {
            // The row is the same person's, even if the source has changed or anonymized the entity's key.
            orphans.fill(true);
        }
        if let Some(key) = scope.find_identity(table).filter(|_| orphans.contains(&true)) {
            let values = select_marked(self.read_values(&key, table.id, &key)?, &orphans);
            add_marks(&mut own, &ledger.mark_erased(table.id, &key, &values).await?);
        }
        match scope.nulled.get(&table.id) {
            Some(columns) => self.clear_columns(erased, columns, &own),
            None => add_marks(&mut erased.skipped, &own),
        }
        Ok(own)
    }

    /// The source may have rows of the entity that the erasure never saw, and others that refer to them.
    async fn list_new_traces(&self, own: &[bool]) -> Result<Vec<Key>> {
        let (Ledger { ctx, header, scope }, mut digests) = (&self.ledger, Vec::new());
        for (table, columns) in scope.list_traced(&ctx.snapshot.catalog) {
            if table == self.table.id && own.contains(&true) {
                let values = select_marked(self.read_values(&columns, table, &columns)?, own);
                let subject = Subject::of_columns(&scope.rules, table, &columns);
                digests.extend(list_new_digests(ctx, header, &subject, &values).await?);
            }
        }
        Ok(digests)
    }
}

fn select_marked(values: Vec<Option<Key>>, marks: &[bool]) -> Vec<Option<Key>> {
    values.into_iter().zip(marks).map(|(value, is_marked)| value.filter(|_| *is_marked)).collect()
}
