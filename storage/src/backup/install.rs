//! Turns a replayed state into a new tenant. Its group receives the catalog and then the parts, while the meta group does not
//! list it yet; one command of the meta group makes it visible.

use std::sync::Arc;

use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use sightline_macros::boxed;
use sightline_parts::cluster::name::is_part_path;
use sightline_parts::encryption::decrypt_pieces;

use super::image::encode_tenant;
use super::replay::{Memory, identify_part};
use super::reservation::{Target, interrupted};
use super::{PartSource, Replay, Reservation, check_part};
use crate::budget::Budget;
use crate::catalog::TenantDef;
use crate::cluster::run_blocking;
use crate::command::{Command, Op, Outcome};
use crate::error::{Error, Result, SqlState};
use crate::failpoint;
use crate::flush::{has_lost_tenure, placed};
use crate::format::backup::ImageMessage;
use crate::format::decode;
use crate::ids::{HIDDEN_SCHEMA, Index, TableId};
use crate::kv::damaged;
use crate::log::Log;
use crate::objects::upload::{IN_FLIGHT_MAX, PIECE_BYTES};
use crate::parts::Part;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::store::tenant::TenantLoader;
use crate::table::{PartDeletes, PartMeta, write_parts};

/// The catalog is one command, which must fit into a message between nodes.
pub(crate) const IMAGE_BYTES_MAX: usize = 192 << 20;
/// The most parts in one command, and the size at which it takes no more.
pub(crate) const BATCH_PARTS: usize = 64;
const BATCH_BYTES: u64 = 1 << 30;
/// Far from an overflow of the counter, and beyond any real table.
const ROW_ID_MAX: u64 = 1 << 62;
const CONCURRENT_COPIES: usize = 4;
/// What one copy holds at most: the pieces of its upload, and what it has read ahead.
pub(crate) const COPY_BYTES: u64 = ((IN_FLIGHT_MAX + 3) * PIECE_BYTES) as u64;

impl Replay {
    /// Reads every part and all hot rows, as [`install`](Replay::install) would, but stores nothing.
    ///
    /// # Errors
    /// XX001 if something is damaged; 54000 if the catalog is too large; those of the source.
    #[boxed]
    pub async fn verify(&self, source: &dyn PartSource) -> Result<()> {
        let snapshot = self.snapshot();
        self.build_image().await?;
        for table in snapshot.tables.values() {
            let hot = table.clone();
            run_blocking(move || hot.rows.chunks(&hot.def).map(drop)).await?;
        }
        for (_, part) in list_live_parts(&snapshot) {
            let id = identify_part(&part)?;
            let mut pieces = decrypt_pieces(&part.meta, check_part(id.clone(), source.open(&id).await?));
            while pieces.try_next().await?.is_some() {}
        }
        Ok(())
    }

    /// Creates the tenant `def`, with the reserved OID and this state. `meta_ops` commit together with it.
    ///
    /// Unfinished runs of jobs are cancelled, and history begins now. Nothing remains after an error, a crash, or if the
    /// future is dropped before the last command.
    ///
    /// # Errors
    /// As for [`verify`](Replay::verify); 42P04 if the name is taken; 53100 or 53200 without room; 40001 after a change of
    /// leader; 08007 if it is unknown whether the tenant was created.
    #[boxed]
    pub async fn install(
        self,
        reservation: Reservation,
        def: TenantDef,
        meta_ops: Vec<Op>,
        source: &dyn PartSource,
    ) -> Result<()> {
        let target = reservation.0;
        let loaded = target.tenure.closed.run_until_cancelled(Box::pin(self.load(&target, source))).await;
        loaded.ok_or_else(interrupted)??;
        failpoint::pass("restore::loaded");
        let (id, group) = (target.tenant, target.tenure.group);
        let commit = [Op::DropDefinition(id.0), Op::CreateTenant(TenantDef { id, group, ..def })];
        match self.engine.propose_meta(commit.into_iter().chain(meta_ops).collect()).await? {
            Outcome::Applied(_) => Ok(()),
            Outcome::Conflict | Outcome::Moved | Outcome::Stale => Err(interrupted()),
        }
    }

    /// Encodes the catalog and loads it once, because a command that apply cannot decode would stop the log.
    async fn build_image(&self) -> Result<Bytes> {
        let (snapshot, now) = (self.snapshot(), self.engine.clock().now_us());
        run_blocking(move || {
            snapshot.tables.values().try_for_each(|table| check_table(table))?;
            let image = encode_tenant(&snapshot, now);
            if image.len() > IMAGE_BYTES_MAX {
                let message = format!("the catalog of the backup is larger than {} MiB", IMAGE_BYTES_MAX >> 20);
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
            let mut loader = TenantLoader::new(snapshot.group, snapshot.tenant);
            let pairs = decode::<ImageMessage>(&image, "a backup")?.pairs;
            pairs.into_iter().try_for_each(|pair| loader.add(pair).map(drop))?;
            loader.finish(Index(0))?;
            Ok(image)
        })
        .await
    }

    async fn load(&self, target: &Arc<Target>, source: &dyn PartSource) -> Result<()> {
        let snapshot = self.snapshot();
        let parts = list_live_parts(&snapshot);
        let total_bytes = parts.iter().fold(0_u64, |sum, (_, part)| sum.saturating_add(part.meta.size));
        target.store.check_room(total_bytes)?;
        let budget = self.engine.memory();
        let copies = count_concurrent_copies(budget);
        let mut memory = Memory::new(budget);
        memory.resize(total_bytes.min(copies * COPY_BYTES))?;

        let index = target.propose(vec![Op::LoadTenant(self.build_image().await?)]).await?;
        let mut rest = &parts[..];
        while !rest.is_empty() {
            let (batch, later) = rest.split_at(count_batch(rest));
            target.add_parts(batch, index, source, copies as usize).await?;
            rest = later;
        }
        drop(memory);
        for table in snapshot.tables.values() {
            if table.hot_rows() > 0 {
                target.flush_rows(table.clone(), index).await?;
            }
        }
        target.propose(vec![Op::ResetHistory]).await?;
        Ok(())
    }
}

impl Target {
    async fn propose(&self, ops: Vec<Op>) -> Result<Index> {
        let command = Command::new(Some(self.tenant), self.engine.clock().now_us(), Index(0), ops);
        match self.engine.log.propose(self.tenure.group, command.within(Some(&self.tenure))).await {
            Ok(Outcome::Applied(applied)) => Ok(applied.index),
            Ok(outcome) => Err(Error::internal(format!("a command of the restore was refused: {outcome:?}"))),
            Err(e) if self.engine.is_clustered() && has_lost_tenure(&e) => Err(interrupted()),
            Err(e) => Err(e),
        }
    }

    /// Copies parts under new names and lists them, as if entry `index` had added and deleted all their rows.
    async fn add_parts(
        &self,
        parts: &[(TableId, Arc<Part>)],
        index: Index,
        source: &dyn PartSource,
        concurrency: usize,
    ) -> Result<()> {
        let copies = parts.iter().map(|(table, part)| self.copy_part(source, *table, part)).collect::<Vec<_>>();
        let copies = stream::iter(copies).buffered(concurrency).try_collect::<Vec<_>>().await?;
        self.store.sync(copies.iter().map(|copy| copy.path.clone()).collect()).await?;
        let (mut copies, mut ops) = (copies.into_iter(), Vec::new());
        for of_table in parts.chunk_by(|a, b| a.0 == b.0) {
            let (table, mut add, mut deleted) = (of_table[0].0, Vec::new(), Vec::new());
            for ((_, part), copy) in of_table.iter().zip(&mut copies) {
                if let Some(deletion) = &part.deletion {
                    deleted.push(PartDeletes { path: copy.path.clone(), at: index, positions: deletion.positions() });
                }
                // The old indexes stay in the name, by which parts are ordered.
                add.push(PartMeta { first: index, last: index, ..copy });
            }
            ops.push(Op::Replace { table, remove: Vec::new(), add, deleted });
        }
        failpoint::pass("restore::copied");
        self.propose(ops).await.map(drop)
    }

    /// The copy is encrypted if this node is, and shares no key with the original.
    async fn copy_part(&self, source: &dyn PartSource, table: TableId, part: &Part) -> Result<PartMeta> {
        let (id, mut copy) = (identify_part(part)?, self.store.plan_copy(self.tenant, table, &part.meta)?);
        if !is_part_path(&copy.path) {
            return Err(damaged("the partition of a part"));
        }
        self.written.lock().push(copy.clone());
        let pieces = check_part(id.clone(), source.open(&id).await?);
        self.store.write_copy(&mut copy, decrypt_pieces(&part.meta, pieces)).await?;
        Ok(copy)
    }

    async fn flush_rows(self: &Arc<Self>, table: Arc<TableSnapshot>, index: Index) -> Result<()> {
        let (target, id) = (self.clone(), table.def.id);
        // A task of its own, because a write of parts that is dropped leaves files.
        let write = tokio::spawn(async move {
            let (rows, now) = (table.rows.through(Index(u64::MAX)), target.engine.clock().now_us());
            let written = write_parts(&target.store, target.tenant, &table.def, rows, index, index, now).await?;
            let add = written.iter().map(|part| part.meta.clone()).collect::<Vec<_>>();
            target.written.lock().extend(add.iter().cloned());
            let gone = table.rows.deleted_through(Index(u64::MAX));
            let deleted = run_blocking(move || Ok(placed(&gone, &[(index, gone.clone())], &written))).await?;
            Ok::<_, Error>(Op::Replace { table: id, remove: Vec::new(), add, deleted })
        });
        let op = write.await.map_err(|e| Error::internal("writing the restored rows failed").source(e))??;
        self.propose(vec![op]).await.map(drop)
    }
}

pub(crate) fn count_concurrent_copies(budget: &Budget) -> u64 {
    (budget.limit() / 8 / COPY_BYTES).clamp(1, CONCURRENT_COPIES as u64)
}

/// Refuses a table that no server produces, and whose next write could stop the log.
fn check_table(table: &TableSnapshot) -> Result<()> {
    let is_consistent = |meta: &PartMeta| {
        let rows = meta.row_groups.iter().fold(0_u64, |sum, rows| sum.saturating_add(*rows));
        rows == meta.rows && u32::try_from(rows).is_ok() && meta.row_base.is_none_or(|base| base <= table.next_row)
    };
    // The server appends to hidden tables without checking constraints, and apply cannot store a forbidden NULL.
    let refuses_own_rows = table.def.schema == HIDDEN_SCHEMA && table.def.columns.iter().any(|column| column.not_null);
    let is_valid = table.def.id != TableId(0)
        && !refuses_own_rows
        && table.next_row < ROW_ID_MAX
        && table.parts.iter().all(|part| is_consistent(&part.meta));
    if is_valid { Ok(()) } else { Err(damaged(&format!("table \"{}\" of the backup", table.def.name))) }
}

/// The parts with rows that are not deleted. Those of one table are adjacent.
fn list_live_parts(snapshot: &TenantSnapshot) -> Vec<(TableId, Arc<Part>)> {
    let parts = snapshot.tables.iter().flat_map(|(id, table)| table.parts.iter().map(|part| (*id, part.clone())));
    parts.filter(|(_, part)| part.rows() > 0).collect()
}

/// How many of the parts go into the next command.
fn count_batch(parts: &[(TableId, Arc<Part>)]) -> usize {
    let mut bytes = 0_u64;
    let fitting = parts.iter().take(BATCH_PARTS).take_while(|(_, part)| {
        let has_room = bytes < BATCH_BYTES;
        bytes = bytes.saturating_add(part.meta.size);
        has_room
    });
    fitting.count()
}
