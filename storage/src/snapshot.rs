//! What readers see: immutable values behind an `Arc`, one for each tenant and table. They are the state itself: apply makes
//! new ones beside them, so a reader costs a writer nothing.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use arrow::array::RecordBatch;
use arrow::datatypes::SchemaRef;

use crate::apply::{Reject, Stage};
use crate::backup::archive::Archive;
use crate::catalog::{ObjectDef, ObjectKind, SequenceState, TableDef, TenantCatalog};
use crate::command::{Applied, Op, Outcome};
use crate::entry::log_ops;
use crate::error::{Error, Result, SqlState};
use crate::ids::{GroupId, Index, SequenceId, TableId, TenantId};
use crate::jobs::Jobs;
use crate::parts::{Part, PartList};
use crate::records::Records;
use crate::rows::{Layout, to_wire};
use crate::table::{Deletes, HotRows};

/// All rows of one table as of one index. Immutable; parts and batches are pinned while it lives.
#[derive(Clone, Debug)]
pub struct TableSnapshot {
    pub def: Arc<TableDef>,
    pub parts: PartList,
    pub(crate) rows: HotRows,
    pub(crate) layout: Arc<Layout>,
    /// `_row` of the next row.
    pub(crate) next_row: u64,
    /// In a transaction's own view: `_row` of the first row that it brought itself.
    own_from: Option<u64>,
    /// Rows of entries up to this one are in parts.
    pub(crate) flushed: Index,
    /// The last entry that made, truncated or altered the table: a flush of older rows comes too late.
    pub(crate) changed: Index,
    /// When it last changed, in microseconds since 1970.
    pub(crate) touched_at: i64,
    /// The last entry that made it, truncated it or wrote all of its rows anew: what was before cannot be read any more.
    pub(crate) since: Index,
    /// The last entry that brought keys to it.
    pub(crate) keyed: Index,
    /// [`hot`](TableSnapshot::hot), once somebody asked.
    chunks: OnceLock<Arc<Vec<RecordBatch>>>,
    /// [`schema`](TableSnapshot::schema) of this definition, once somebody asked; later snapshots take it over.
    shown: OnceLock<(Arc<TableDef>, SchemaRef)>,
}

impl TableSnapshot {
    /// A table without rows, made by entry `index`.
    pub(crate) fn new(def: Arc<TableDef>, index: Index) -> TableSnapshot {
        TableSnapshot {
            layout: Arc::new(Layout::new(&def)),
            def,
            parts: PartList::default(),
            rows: HotRows::default(),
            next_row: 0,
            own_from: None,
            flushed: Index(0),
            changed: index,
            touched_at: 0,
            since: index,
            keyed: Index(0),
            chunks: OnceLock::new(),
            shown: OnceLock::new(),
        }
    }

    /// A table of these rows, outside any log: for tests of readers.
    pub fn assemble(def: Arc<TableDef>, parts: Vec<Arc<Part>>, rows: HotRows) -> TableSnapshot {
        TableSnapshot { parts: parts.into(), rows, ..TableSnapshot::new(def, Index(0)) }
    }

    /// Only the rows that these operations bring to a table, whatever they delete.
    ///
    /// # Errors
    /// Those of converting rows.
    pub fn of_written(def: Arc<TableDef>, ops: &[Op]) -> Result<TableSnapshot> {
        let mut table = TableSnapshot::new(def, Index(0));
        let mut parts = Vec::new();
        for op in ops {
            match op {
                Op::Append { rows, .. } => {
                    let rows = table.layout.stored_rows(&to_wire(rows)?, table.next_row)?;
                    table.next_row += rows.num_rows() as u64;
                    table.rows.append(rows, Index(1));
                }
                Op::AddParts { parts: added, .. } => {
                    parts.extend(added.iter().map(|meta| Arc::new(Part::new(meta.clone()))));
                }
                _ => {}
            }
        }
        table.parts = parts.into();
        Ok(table)
    }

    /// A copy to change.
    pub(crate) fn edit(&self) -> TableSnapshot {
        TableSnapshot {
            def: self.def.clone(),
            parts: self.parts.clone(),
            rows: self.rows.clone(),
            layout: self.layout.clone(),
            next_row: self.next_row,
            own_from: self.own_from,
            flushed: self.flushed,
            changed: self.changed,
            touched_at: self.touched_at,
            since: self.since,
            keyed: self.keyed,
            chunks: OnceLock::new(),
            shown: if self.known_schema().is_some() { self.shown.clone() } else { OnceLock::new() },
        }
    }

    /// The table with other rows.
    pub(crate) fn with_rows(&self, parts: Vec<Arc<Part>>, rows: HotRows, next_row: u64) -> TableSnapshot {
        TableSnapshot { parts: parts.into(), rows, next_row, ..self.edit() }
    }

    /// The same rows in the columns of another definition of the table.
    pub(crate) fn seen_as(&self, def: &Arc<TableDef>) -> TableSnapshot {
        TableSnapshot { def: def.clone(), ..self.edit() }
    }

    /// The columns as queries see them, [`TableDef::arrow_schema`], made once for many snapshots.
    pub fn schema(&self) -> SchemaRef {
        let known = self.known_schema().cloned();
        known.unwrap_or_else(|| {
            let schema = self.def.arrow_schema();
            // If it is that of another definition already, the next snapshot begins anew.
            self.shown.get_or_init(|| (self.def.clone(), schema.clone()));
            schema
        })
    }

    fn known_schema(&self) -> Option<&SchemaRef> {
        self.shown.get().filter(|(def, _)| Arc::ptr_eq(def, &self.def)).map(|(_, schema)| schema)
    }

    /// How rows with this very [`schema`](TableSnapshot::schema) are laid out; none for any other.
    pub(crate) fn layout_of(&self, schema: &SchemaRef) -> Option<&Layout> {
        let same = self.known_schema().is_some_and(|known| Arc::ptr_eq(known, schema));
        same.then_some(self.layout.as_ref())
    }

    /// Hot rows, oldest first, in chunks of about 8192 rows and smaller ones at the end, all in the columns of
    /// `def.arrow_schema()` as of this snapshot. Built when first asked for.
    ///
    /// # Errors
    /// As for [`HotRows::chunks`].
    pub fn hot(&self) -> Result<Arc<Vec<RecordBatch>>> {
        if let Some(chunks) = self.chunks.get() {
            return Ok(chunks.clone());
        }
        let chunks = Arc::new(self.rows.chunks(&self.def)?);
        Ok(self.chunks.get_or_init(|| chunks).clone())
    }

    /// How many rows it shows, exactly.
    pub fn rows(&self) -> u64 {
        self.parts.totals().rows + self.rows.rows()
    }

    /// `_row` of the next row. It only grows, whatever becomes of the rows.
    pub fn next_row(&self) -> u64 {
        self.next_row
    }

    /// The last entry that created, truncated or rewrote it. Its history begins there.
    pub fn history_start(&self) -> Index {
        self.since
    }

    /// `_row` from which on rows are those of the transaction whose view this is: that of the next row if it is nobody's.
    pub fn first_own_row(&self) -> u64 {
        self.own_from.unwrap_or(self.next_row)
    }

    /// How many rows have come to it, plus how many have gone: it grows with each change, and with nothing else.
    pub fn changes(&self) -> u64 {
        self.next_row + self.next_row.saturating_sub(self.rows())
    }

    /// Whether all these committed rows are at these positions and not deleted.
    pub fn has_rows(&self, rows: &Deletes) -> bool {
        self.rows.clone().delete(&rows.hot).is_ok()
            && rows
                .parts
                .iter()
                .all(|(path, rows)| self.parts.find(path).is_some_and(|part| part.without(rows).is_some()))
    }

    /// Whether it shows changes of a transaction that has not committed.
    pub fn is_uncommitted(&self) -> bool {
        self.own_from.is_some()
    }

    /// How many of its rows are hot.
    pub fn hot_rows(&self) -> u64 {
        self.rows.rows()
    }

    /// How many rows the hot tier holds that are deleted.
    pub fn hot_deleted_rows(&self) -> u64 {
        self.rows.stored_rows() - self.rows.rows()
    }

    /// How many rows the hot tier holds, with those that are deleted.
    pub(crate) fn hot_rows_stored(&self) -> u64 {
        self.rows.stored_rows()
    }

    /// Numbers of all hot rows, in the order of [`hot`](TableSnapshot::hot).
    pub fn hot_numbers(&self) -> Vec<u64> {
        self.rows.live_numbers()
    }

    /// Memory that its hot rows hold, in bytes.
    pub fn hot_bytes(&self) -> u64 {
        self.rows.bytes()
    }

    /// Bytes of its parts.
    pub fn cold_bytes(&self) -> u64 {
        self.parts.totals().bytes
    }
}

/// One tenant's state as of one index.
#[derive(Clone, Debug)]
pub struct TenantSnapshot {
    pub tenant: TenantId,
    /// The last entry of the tenant's group that changed the tenant.
    pub index: Index,
    pub catalog: Arc<TenantCatalog>,
    pub tables: HashMap<TableId, Arc<TableSnapshot>>,
    /// Where the sequences stand.
    pub sequences: Arc<BTreeMap<SequenceId, SequenceState>>,
    /// Sequences that stand where a transaction has put them, for its own eyes.
    pub own_sequences: Arc<BTreeSet<SequenceId>>,
    /// The runs of objects that run by themselves, by OID.
    pub jobs: Jobs,
    /// What objects remember.
    pub records: Records,
    /// Set while a backup follows the tenant's commands.
    pub(crate) archive: Option<Arc<Archive>>,
    pub(crate) group: GroupId,
    /// The id of the [move](crate::moves) that has this copy in transit.
    pub(crate) transit: Option<u32>,
    /// In a transaction's own view: `index` of the state that it is laid over.
    pub(crate) own_over: Option<Index>,
}

impl TenantSnapshot {
    /// The listed part with this path, and its table.
    pub fn find_part(&self, path: &str) -> Option<(&TableDef, &Arc<Part>)> {
        self.tables.values().find_map(|table| Some((&*table.def, table.parts.find(path)?)))
    }

    /// A tenant without anything.
    pub(crate) fn empty(group: GroupId, tenant: TenantId) -> TenantSnapshot {
        TenantSnapshot {
            tenant,
            index: Index(0),
            catalog: Arc::default(),
            tables: HashMap::new(),
            sequences: Arc::default(),
            own_sequences: Arc::default(),
            jobs: Jobs::new(),
            records: Records::default(),
            archive: None,
            group,
            transit: None,
            own_over: None,
        }
    }

    /// A number that is another one whenever rows have come to or gone from what an object watches, and the same after flushes and
    /// compactions; none if it watches nothing. To an alert a new definition is a change as well.
    pub fn fingerprint(&self, def: &ObjectDef) -> Option<u64> {
        let watched = self.catalog.watched_by(def);
        let counts = watched.iter().filter_map(|id| self.tables.get(id)).map(|table| table.changes());
        let version = if def.kind == ObjectKind::Alert { def.version } else { 1 };
        (!watched.is_empty()).then(|| counts.fold(u64::from(version) << 48, u64::wrapping_add))
    }

    /// The last entry of the log that it shows.
    pub fn logged(&self) -> Index {
        self.own_over.unwrap_or(self.index)
    }

    /// This view of a transaction over `old`, as a view over the later state `new`. None if others have changed the catalog or
    /// anything that the transaction has.
    pub fn rebase(&self, old: &TenantSnapshot, new: &TenantSnapshot) -> Option<TenantSnapshot> {
        if old.catalog.version != new.catalog.version {
            return None;
        }
        let index = Index(self.index.max(new.index).0 + 1);
        let mut view =
            TenantSnapshot { index, own_over: Some(new.index), archive: new.archive.clone(), ..self.clone() };
        let find_table = |state: &TenantSnapshot, id: &TableId| state.tables.get(id).map(Arc::as_ptr);
        for (id, table) in new.tables.iter().filter(|(id, _)| find_table(old, id) != find_table(new, id)) {
            view.tables.insert(*id, (find_table(self, id) == find_table(old, id)).then(|| table.clone())?);
        }
        for (id, state) in new.sequences.iter().filter(|(id, state)| old.sequences.get(id) != Some(state)) {
            Arc::make_mut(&mut view.sequences).insert(*id, (!self.own_sequences.contains(id)).then_some(*state)?);
        }
        if !new.jobs.ptr_eq(&old.jobs) {
            view.jobs = self.jobs.ptr_eq(&old.jobs).then(|| new.jobs.clone())?;
        }
        if !new.records.0.ptr_eq(&old.records.0) {
            view.records = self.records.0.ptr_eq(&old.records.0).then(|| new.records.clone())?;
        }
        Some(view)
    }

    /// This state with `ops` applied, for a transaction's own eyes: nothing durable changes. Without
    /// [`Op::UseOids`], new OIDs are those that a commit would assign if nobody else changed the catalog meanwhile.
    ///
    /// # Errors
    /// Those of apply; 40001 if an operation was made for another state than this one.
    pub fn with_ops(&self, ops: &[Op], at: i64) -> Result<(TenantSnapshot, Applied)> {
        let (ops, batches) = log_ops(ops)?;
        let index = Index(self.index.0 + 1);
        let mut stage = Stage::new(self, index);
        match stage.apply(&ops) {
            Ok(()) => {}
            Err(Reject::Error(e)) => return Err(e),
            Err(Reject::Outcome(Outcome::Applied(_) | Outcome::Conflict | Outcome::Moved | Outcome::Stale)) => {
                let message = "could not serialize access due to concurrent update";
                return Err(Error::new(SqlState::SERIALIZATION_FAILURE, message));
            }
        }
        let mut changes = stage.finish()?;
        let oids = changes.oids.clone();
        let own_deleted = std::mem::take(&mut changes.own_deleted);
        for (id, table) in &mut changes.tables {
            if let Some(table) = table {
                table.own_from = Some(self.tables.get(id).map_or(0, |t| t.first_own_row()));
            }
        }
        let mut snapshot = self.clone();
        (snapshot.index, snapshot.own_over) = (index, Some(self.logged()));
        if !changes.sequences.is_empty() {
            Arc::make_mut(&mut snapshot.own_sequences).extend(changes.sequences.keys().copied());
        }
        let mut batches = std::borrow::Cow::Owned(batches);
        let pieces = changes.apply_to(&mut snapshot, &mut batches);
        for (table, pieces) in pieces {
            snapshot.append(table, &pieces, &batches)?;
        }
        for (table, rows) in own_deleted {
            snapshot.delete_own(table, &rows)?;
        }
        Ok((snapshot, Applied { index, at, oids }))
    }
}
