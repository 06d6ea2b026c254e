//! Columns of parts, decoded and kept in memory: there they are read several times faster than from Parquet.
//!
//! 1. A scan asks [`ColumnCache::find`] for the columns that it needs of a part. It gets all of them, or reads Parquet.
//! 2. Each question counts as a use ([`heat`]). Columns that are used again soon, or often, are decoded in the background by
//!    [`ColumnCache::run`], one after the other (`decode.rs`). A scan that would decode whole columns anyway
//!    [claims](ColumnCache::claim) them instead, so that they are decoded only once, also when several scans begin together.
//! 3. They take memory of the node's budget up to a limit of their own, push out those that are used less, and go as soon as a
//!    statement needs their memory ([`ColumnCache::give_up`]).
//!
//! Columns belong to their part and go with it. They hold all of its rows, also deleted ones, which readers leave out: so a
//! deletion costs nothing here, and a reader of an older snapshot sees its own rows.
//!
//! Columns that are derived from hot rows are kept as well (`hot.rs`).

pub mod chunks;
mod decode;
mod derived;
mod dictionary;
mod heat;
mod hot;
mod intern;
mod load;
mod plain;
#[cfg(test)]
mod tests;
mod values;

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use arrow::array::{ArrayRef, DictionaryArray};
use parking_lot::Mutex;
use sightline_macros::boxed;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{Receiver, Sender, channel};

pub use self::chunks::{CHUNK_ROWS, Chunk, Zones};
use self::decode::{Decoded, decode};
pub use self::derived::{Derivation, DerivedColumn};
use self::derived::{Key, Wanted};
use self::heat::{Heat, WARM};
use self::hot::HotColumns;
pub use self::load::Load;
pub use self::plain::Column;
pub use self::values::Values;
use crate::budget::{Budget, Hold, Holder, Spare};
use crate::catalog::{ColumnDef, TableDef};
use crate::error::Result;
use crate::ids::ColumnId;
use crate::parts::Part;
use crate::table::PartStore;
use crate::table::read::read_footer;

/// Parts that may wait to be decoded; who comes then asks again at its next use.
const WISHES_MAX: usize = 64;
/// A column pushes out others only if it is used so many times as much: with more columns in use than there is room for, they
/// would push out each other all the time.
const HOTTER: f64 = 2.0;
/// What a value takes, about, in a column that has never been decoded; narrower types take less.
const VALUE_BYTES: usize = 8;
/// Once a statement needed the memory nothing is decoded for so long.
const REST: Duration = Duration::from_secs(5);
/// What was derived from hot rows outlives them by at most about this long.
const SWEEP_PAUSE: Duration = Duration::from_secs(5);
/// Memory is given up in pieces of at least one part in so many of the limit: statements ask in small steps.
const GIVEN_FRACTION: u64 = 16;
/// Queries may ask for any number of derived columns. A part remembers the uses of so many that are not in memory.
const DERIVED_SLOTS_MAX: usize = 256;

/// The decoded columns of a node.
#[derive(Debug)]
pub struct ColumnCache {
    store: PartStore,
    memory: Arc<Budget>,
    /// The most bytes that columns take.
    limit: u64,
    /// Parts that have some.
    parts: Mutex<Vec<Weak<PartColumns>>>,
    hot: Mutex<HotColumns>,
    wishes: Sender<Wish>,
    /// Limits the row groups that loads decode at once, since their memory is not yet counted.
    cores: Arc<Semaphore>,
    /// When a statement last needed the memory.
    pressed: Mutex<Option<Instant>>,
    hits: AtomicU64,
    misses: AtomicU64,
}

/// How often parts were read from memory, and how often from Parquet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ColumnCounts {
    pub hits: u64,
    pub misses: u64,
}

/// Columns of a part to be decoded.
#[derive(Debug)]
pub(crate) struct Wish {
    def: Arc<TableDef>,
    derived: Vec<DerivedColumn>,
    part: Arc<Part>,
    positions: Vec<usize>,
}

/// One column of a part, as the cache stores it.
pub struct EncodedColumn {
    /// The values of each of the part's [`chunks`](chunks::chunks).
    pub chunks: Vec<Values>,
    /// The number of NULLs in each chunk.
    pub nulls: Vec<u64>,
    /// Bounds of the chunks, if the type has an order.
    pub zones: Option<Zones>,
    /// Arrow checks each code when it builds a dictionary array, so that is done once for a chunk.
    coded: Vec<OnceLock<Option<ArrayRef>>>,
    /// [`ColumnDef::missing`] when it was decoded.
    missing: Option<Vec<u8>>,
    held: Vec<Hold>,
}

/// Without the values, which may be millions.
impl fmt::Debug for EncodedColumn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EncodedColumn").field("chunks", &self.chunks.len()).finish_non_exhaustive()
    }
}

impl EncodedColumn {
    /// A chunk as a dictionary array that shares its buffers, if it is [`Values::Coded`].
    pub fn find_codes(&self, chunk: usize) -> Option<ArrayRef> {
        let Values::Coded { codes, dictionary } = &self.chunks[chunk] else { return None };
        let build = || Some(Arc::new(DictionaryArray::try_new(codes.clone(), dictionary.clone()).ok()?) as ArrayRef);
        self.coded[chunk].get_or_init(build).clone()
    }

    fn bytes(&self) -> u64 {
        self.held.iter().map(Hold::bytes).sum()
    }
}

/// What is known of a part's columns in memory. All versions of a part share it.
#[derive(Debug, Default)]
pub(crate) struct PartColumns {
    slots: Mutex<Slots>,
    /// Held while some are being decoded.
    decoding: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct Slots {
    by_column: BTreeMap<Key, Slot>,
    /// The part has a wish that is not yet fulfilled.
    is_wished: bool,
    /// The part has left the manifest: it is not worth any memory.
    removed: bool,
}

#[derive(Debug, Default)]
struct Slot {
    heat: Heat,
    column: Option<Arc<EncodedColumn>>,
    /// What it takes in memory, as far as is known.
    bytes: u64,
}

/// An answer of [`PartColumns::use_all`].
enum Found {
    All(Vec<Arc<EncodedColumn>>),
    /// The positions of those that are worth to be decoded for the next time; none if that is not so of all that are missing.
    Not(Vec<usize>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Urgency {
    /// A scan waits for the columns, so they are decoded on all idle cores.
    Awaited,
    Background,
}

/// A column that may go.
struct Candidate {
    heat: f64,
    part: Arc<PartColumns>,
    column: Key,
    bytes: u64,
}

impl ColumnCache {
    /// Columns of the parts in `store`, with at most `limit` bytes of `memory`; 0 for none at all. The receiver is for
    /// [`run`](ColumnCache::run).
    pub(crate) fn new(store: PartStore, memory: Arc<Budget>, limit: u64) -> (Arc<ColumnCache>, Receiver<Wish>) {
        let (wishes, wished) = channel(WISHES_MAX);
        let cache = Arc::new(ColumnCache {
            store,
            memory: memory.clone(),
            limit,
            parts: Mutex::default(),
            hot: Mutex::default(),
            wishes,
            cores: Arc::new(Semaphore::new(std::thread::available_parallelism().map_or(1, NonZero::get))),
            pressed: Mutex::default(),
            hits: AtomicU64::new(0),
            misses: AtomicU64::new(0),
        });
        let spare = Arc::downgrade(&cache);
        memory.add_spare(spare);
        (cache, wished)
    }

    /// A cache that decodes nothing by itself, for tests of readers: see [`decode`](ColumnCache::decode).
    pub fn idle(store: PartStore, memory: Arc<Budget>, limit: u64) -> Arc<ColumnCache> {
        ColumnCache::new(store, memory, limit).0
    }

    /// The columns at these positions of `def`, if all of them are in memory. Counts as a use of each.
    pub fn find_encoded(
        &self,
        def: &Arc<TableDef>,
        part: &Arc<Part>,
        positions: &[usize],
    ) -> Option<Vec<Arc<EncodedColumn>>> {
        self.find_derived(def, &[], part, positions)
    }

    /// As [`find_encoded`](ColumnCache::find_encoded), for a table with derived columns.
    pub fn find_derived(
        &self,
        def: &Arc<TableDef>,
        derived: &[DerivedColumn],
        part: &Arc<Part>,
        positions: &[usize],
    ) -> Option<Vec<Arc<EncodedColumn>>> {
        if self.limit == 0 {
            return None;
        }
        match part.columns.use_all(def, derived, positions, Instant::now()) {
            Found::All(columns) => {
                self.hits.fetch_add(1, Ordering::Relaxed);
                Some(columns)
            }
            Found::Not(positions) => {
                self.misses.fetch_add(1, Ordering::Relaxed);
                if !positions.is_empty() {
                    self.wish(Wish { def: def.clone(), derived: derived.to_vec(), part: part.clone(), positions });
                }
                None
            }
        }
    }

    /// As [`find_encoded`](ColumnCache::find_encoded), but does not count as a use.
    pub fn peek_encoded(&self, def: &TableDef, part: &Part, positions: &[usize]) -> Option<Vec<Arc<EncodedColumn>>> {
        self.peek_derived(def, &[], part, positions)
    }

    /// As [`find_derived`](ColumnCache::find_derived), but does not count as a use.
    pub fn peek_derived(
        &self,
        def: &TableDef,
        derived: &[DerivedColumn],
        part: &Part,
        positions: &[usize],
    ) -> Option<Vec<Arc<EncodedColumn>>> {
        let slots = part.columns.slots.lock();
        positions.iter().map(|position| slots.find(Wanted::find(def, derived, *position)?).cloned()).collect()
    }

    /// How often parts were read from memory, and how often from Parquet.
    pub fn counts(&self) -> ColumnCounts {
        ColumnCounts { hits: self.hits.load(Ordering::Relaxed), misses: self.misses.load(Ordering::Relaxed) }
    }

    fn wish(&self, wish: Wish) {
        let columns = wish.part.columns.clone();
        if self.is_pressed() || !columns.begin_wish() {
            return;
        }
        // With a full queue it is wished for again at the next use.
        if self.wishes.try_send(wish).is_err() {
            columns.end_wish();
        }
    }

    fn is_pressed(&self) -> bool {
        self.pressed.lock().is_some_and(|at| at.elapsed() < REST)
    }

    /// Decodes what is wished for and frees what is outdated, as long as the node runs.
    pub(crate) async fn run(self: Arc<Self>, mut wished: Receiver<Wish>) {
        loop {
            let wish = tokio::time::timeout(SWEEP_PAUSE, wished.recv()).await;
            self.hot.lock().sweep(u64::MAX);
            let Ok(wish) = wish else { continue };
            let Some(Wish { def, derived, part, positions }) = wish else { return };
            // A scan that is loading the part may not be polled for long. The wish comes again at the next use.
            if let Ok(_decoding) = part.columns.decoding.try_lock() {
                self.decode_missing(&def, &derived, &part, &positions, Urgency::Background).await;
            }
            part.columns.end_wish();
        }
    }

    /// The caller holds the part's `decoding` lock.
    async fn decode_missing(
        &self,
        def: &TableDef,
        derived: &[DerivedColumn],
        part: &Part,
        positions: &[usize],
        urgency: Urgency,
    ) {
        let missing = Wanted::list(def, derived, &part.columns.list_missing(def, derived, positions));
        if !missing.is_empty()
            && let Err(e) = self.decode_columns(part, missing, urgency).await
        {
            // A query that reads the part says what is wrong with it.
            tracing::debug!(part = part.meta.path, error = %e, "could not decode columns");
        }
    }

    /// Decodes columns of a part now. False if there is no room for all of them.
    ///
    /// # Errors
    /// 58030 from the store; XX001 if the part is damaged.
    #[boxed]
    pub async fn decode(&self, def: &TableDef, part: &Part, columns: &[ColumnId]) -> Result<bool> {
        let columns = columns.iter().filter_map(|id| def.column_by_id(*id)).map(Wanted::of).collect();
        self.decode_columns(part, columns, Urgency::Background).await
    }

    #[boxed]
    async fn decode_columns(&self, part: &Part, mut columns: Vec<Wanted<'_>>, urgency: Urgency) -> Result<bool> {
        let now = Instant::now();
        let known = part.columns.known(&columns, part.meta.rows, now);
        let coldest = known.iter().map(|(heat, _)| *heat).fold(f64::INFINITY, f64::min);
        if !self.has_room(known.iter().map(|(_, bytes)| bytes).sum(), coldest) {
            return Ok(false);
        }
        let footer = read_footer(&self.store, &part.meta).await?;
        columns.sort_by_key(|column| column.stored.id);
        let groups = columns.chunk_by(|a, b| a.stored.id == b.stored.id).collect::<Vec<_>>();
        let cores = (urgency == Urgency::Awaited).then_some(&self.cores);
        for group in groups {
            if self.is_pressed() {
                return Ok(false);
            }
            let known = part.columns.known(group, part.meta.rows, now);
            let (mut held, mut asked) = (Vec::from_iter(group.iter().map(|_| Vec::new())), vec![0; group.len()]);
            let take = |position: usize, bytes| {
                asked[position] += bytes;
                self.take(bytes, known[position].0).map(|hold| held[position].push(hold)).is_some()
            };
            let Some(decoded) = decode(&self.store, &part.meta, &footer, group, cores, take).await? else {
                // So much they take at least: the next time this is known before.
                group.iter().zip(asked).for_each(|(column, bytes)| part.columns.remember(column.key(), bytes));
                return Ok(false);
            };
            for ((column, Decoded { chunks, nulls, zones }), held) in group.iter().zip(decoded).zip(held) {
                let (missing, coded) = (column.stored.missing.clone(), vec![OnceLock::new(); chunks.len()]);
                part.columns.keep(column.key(), Arc::new(EncodedColumn { chunks, nulls, zones, coded, missing, held }));
            }
            self.list(&part.columns);
        }
        Ok(true)
    }

    fn list(&self, part: &Arc<PartColumns>) {
        let mut parts = self.parts.lock();
        parts.retain(|p| p.strong_count() > 0);
        if !parts.iter().any(|p| std::ptr::eq(p.as_ptr(), Arc::as_ptr(part))) {
            parts.push(Arc::downgrade(part));
        }
    }

    /// Memory for a column that is used so much, of which less used ones give up theirs.
    fn take(&self, bytes: u64, heat: f64) -> Option<Hold> {
        let over = self.over(bytes);
        if over > 0 && !self.evict(over, heat / HOTTER, false) {
            return None;
        }
        self.memory.hold_spare(bytes)
    }

    fn has_room(&self, bytes: u64, heat: f64) -> bool {
        let over = self.over(bytes);
        over == 0 || self.candidates(heat / HOTTER).iter().map(|c| c.bytes).sum::<u64>() >= over
    }

    /// By how much it would be over its limit with so many bytes more.
    fn over(&self, bytes: u64) -> u64 {
        (self.memory.held(Holder::Columns) + bytes).saturating_sub(self.limit)
    }

    /// Lets go of so many bytes of columns that are used less than `heat`, the least used first. If there are fewer, all of them
    /// go with `any`, and else none. Says whether there were enough.
    fn evict(&self, bytes: u64, heat: f64, any: bool) -> bool {
        let candidates = self.candidates(heat);
        let enough = candidates.iter().map(|c| c.bytes).sum::<u64>() >= bytes;
        if enough || any {
            let mut gone = 0;
            for candidate in candidates {
                if gone >= bytes {
                    break;
                }
                gone += candidate.bytes;
                candidate.part.forget(&candidate.column);
            }
        }
        enough
    }

    /// Columns in memory that are used less than `heat`, the least used first.
    fn candidates(&self, heat: f64) -> Vec<Candidate> {
        let parts = self.parts.lock().iter().filter_map(Weak::upgrade).collect::<Vec<_>>();
        let now = Instant::now();
        let mut candidates = parts.iter().flat_map(|p| p.candidates(now)).collect::<Vec<_>>();
        candidates.retain(|c| c.heat < heat);
        candidates.sort_by(|a, b| a.heat.total_cmp(&b.heat));
        candidates
    }
}

impl Spare for ColumnCache {
    fn spare_bytes(&self) -> u64 {
        self.memory.held(Holder::Columns)
    }

    fn give_up(&self, bytes: u64) -> u64 {
        let before = self.spare_bytes();
        if before > 0 {
            *self.pressed.lock() = Some(Instant::now());
            if !self.evict(bytes.max(self.limit / GIVEN_FRACTION), f64::INFINITY, true) {
                let hot = std::mem::take(&mut *self.hot.lock());
                // Freed without the lock.
                drop(hot);
            }
        }
        before.saturating_sub(self.spare_bytes())
    }
}

impl Slots {
    fn find(&self, wanted: Wanted<'_>) -> Option<&Arc<EncodedColumn>> {
        self.by_column.get(&wanted.key())?.column.as_ref().filter(|column| column.is_of(wanted))
    }

    fn find_or_add(&mut self, key: Key) -> &mut Slot {
        let is_idle = |key: &Key, slot: &Slot| key.derivation.is_some() && slot.column.is_none();
        if key.derivation.is_some()
            && !self.by_column.contains_key(&key)
            && self.by_column.iter().filter(|(key, slot)| is_idle(key, slot)).count() >= DERIVED_SLOTS_MAX
        {
            self.by_column.retain(|key, slot| !is_idle(key, slot));
        }
        self.by_column.entry(key).or_default()
    }
}

impl PartColumns {
    fn use_all(&self, def: &TableDef, derived: &[DerivedColumn], positions: &[usize], now: Instant) -> Found {
        let mut slots = self.slots.lock();
        if slots.removed {
            return Found::Not(Vec::new());
        }
        let (mut columns, mut missing, mut warm) = (Vec::with_capacity(positions.len()), Vec::new(), true);
        for position in positions {
            let Some(wanted) = Wanted::find(def, derived, *position) else { continue };
            let slot = slots.find_or_add(wanted.key());
            slot.heat.add(now);
            match slot.column.as_ref().filter(|c| c.is_of(wanted)) {
                Some(decoded) => columns.push(decoded.clone()),
                None => {
                    missing.push(*position);
                    warm &= slot.heat.at(now) >= WARM;
                }
            }
        }
        if missing.is_empty() {
            return Found::All(columns);
        }
        Found::Not(if warm { missing } else { Vec::new() })
    }

    /// One value, as an array of one row, if the column is in memory. It counts as no use: for single rows alone a whole column
    /// is not worth its memory.
    pub(crate) fn value(&self, column: &ColumnDef, row_groups: &[u64], position: u64) -> Option<ArrayRef> {
        let decoded = self.slots.lock().find(Wanted::of(column))?.clone();
        let (chunk, row) = chunks::place(row_groups, position)?;
        let values = decoded.chunks.get(chunk)?;
        (row < values.len()).then(|| values.slice(row, 1))?.to_array().ok()
    }

    /// Those of the positions whose columns are not in memory; none if the part has left the manifest.
    fn list_missing(&self, def: &TableDef, derived: &[DerivedColumn], positions: &[usize]) -> Vec<usize> {
        let slots = self.slots.lock();
        let is_missing = |wanted| !slots.removed && slots.find(wanted).is_none();
        positions.iter().copied().filter(|at| Wanted::find(def, derived, *at).is_some_and(is_missing)).collect()
    }

    /// False if there is a wish already.
    fn begin_wish(&self) -> bool {
        !std::mem::replace(&mut self.slots.lock().is_wished, true)
    }

    fn end_wish(&self) {
        self.slots.lock().is_wished = false;
    }

    /// How much columns are used, and about how many bytes each takes.
    fn known(&self, columns: &[Wanted<'_>], rows: u64, now: Instant) -> Vec<(f64, u64)> {
        let slots = self.slots.lock();
        let known = |column: &Wanted<'_>| {
            let width = column.ty().arrow().primitive_width().map_or(VALUE_BYTES, |w| w.min(VALUE_BYTES)) as u64;
            let slot = slots.by_column.get(&column.key());
            let bytes = slot.map(|slot| slot.bytes).filter(|bytes| *bytes > 0);
            (slot.map_or(0.0, |slot| slot.heat.at(now)), bytes.unwrap_or(rows * width))
        };
        columns.iter().map(known).collect()
    }

    fn remember(&self, key: Key, bytes: u64) {
        self.slots.lock().find_or_add(key).bytes = bytes;
    }

    fn keep(&self, key: Key, column: Arc<EncodedColumn>) {
        let mut slots = self.slots.lock();
        if !slots.removed {
            let slot = slots.find_or_add(key);
            slot.bytes = column.bytes();
            slot.column = Some(column);
        }
    }

    fn forget(&self, key: &Key) {
        let forgotten = self.slots.lock().by_column.get_mut(key).and_then(|slot| slot.column.take());
        // Freed without the lock.
        drop(forgotten);
    }

    /// The part has left the manifest.
    pub(crate) fn remove(&self) {
        let mut slots = self.slots.lock();
        slots.removed = true;
        let forgotten = std::mem::take(&mut slots.by_column);
        drop(slots);
        drop(forgotten);
    }

    /// Bytes of a column in memory, and of those that are derived from it.
    pub(crate) fn bytes(&self, column: ColumnId) -> u64 {
        let slots = self.slots.lock();
        let own = slots.by_column.range(Key { column, derivation: None }..).take_while(|(key, _)| key.column == column);
        own.filter_map(|(_, slot)| slot.column.as_ref()).map(|c| c.bytes()).sum()
    }

    fn candidates(self: &Arc<Self>, now: Instant) -> Vec<Candidate> {
        let slots = self.slots.lock();
        let in_memory =
            slots.by_column.iter().filter_map(|(key, slot)| Some((key.clone(), slot, slot.column.as_ref()?)));
        in_memory
            .map(|(column, slot, decoded)| Candidate {
                heat: slot.heat.at(now),
                part: self.clone(),
                column,
                bytes: decoded.bytes(),
            })
            .collect()
    }
}

impl EncodedColumn {
    /// Whether it has the values of this column. Its type may have changed since, and a transaction that was rolled back may have
    /// used its number for a column with another default.
    fn is_of(&self, wanted: Wanted<'_>) -> bool {
        self.missing == wanted.stored.missing
            && self.chunks.first().is_none_or(|chunk| *chunk.data_type() == wanted.ty().arrow())
    }
}
