//! What is kept in memory of parts, so that single rows are found and read without a scan: footers, tables of keys, sorted
//! indexes, decoded pieces of columns. All of it is made again when it is missing. It has an eighth of the node's memory as long as
//! nobody else needs it, and who was not asked for since the hand of the clock last passed makes way.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use arrow::array::ArrayRef;
use hashbrown::HashMap;
use parking_lot::{Mutex, RwLock};
use parquet::arrow::arrow_reader::ArrowReaderMetadata;

use super::index::{InvertedIndex, SortedKeys};
use super::table::{KeyTable, Keyed};
use crate::budget::{Budget, Hold, Holder, Spare};
use crate::error::Result;
use crate::ids::ColumnId;

/// The part of the memory limit that all of it may have.
const FRACTION: u64 = 8;
/// So many things are kept before those of parts that are gone are taken off the clock.
const CLEAN_MIN: usize = 1024;

/// What is kept of one part.
#[derive(Debug, Default)]
pub(crate) struct Kept {
    items: RwLock<HashMap<What, Item>>,
    /// Whoever makes something holds it; others wait, and find it made.
    making: tokio::sync::Mutex<()>,
    /// How often a key was looked for without a table of keys.
    pub(super) asked: AtomicU64,
    /// For each sorted index that has been built, how many more requests it takes to build it again.
    rebuilds: Mutex<HashMap<u64, u32>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum What {
    Footer,
    Keys(Keyed),
    /// The index of the columns with this signature.
    Index(u64),
    /// A column's values in the block of this number.
    Block(ColumnId, u32),
}

#[derive(Clone, Debug)]
pub(super) enum Thing {
    Footer(ArrowReaderMetadata),
    Keys(Arc<KeyTable>),
    Index(Arc<SortedKeys>),
    InvertedIndex(Arc<InvertedIndex>),
    Values(ArrayRef),
}

#[derive(Debug)]
struct Item {
    thing: Thing,
    used: AtomicBool,
    _held: Held,
}

/// Bytes of the budget, and of what all kept things have.
#[derive(Debug)]
struct Held {
    hold: Hold,
    all: Arc<AtomicU64>,
}

impl Held {
    fn new(hold: Hold, all: &Arc<AtomicU64>) -> Held {
        all.fetch_add(hold.bytes(), Ordering::Relaxed);
        Held { hold, all: all.clone() }
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.all.fetch_sub(self.hold.bytes(), Ordering::Relaxed);
    }
}

impl Kept {
    pub(super) fn get(&self, what: What) -> Option<Thing> {
        let items = self.items.read();
        let item = items.get(&what)?;
        item.used.store(true, Ordering::Relaxed);
        Some(item.thing.clone())
    }

    /// Counts a request for a missing index. True for the first one, and then after each `interval` more.
    pub(super) fn admit_build(&self, signature: u64, interval: u32) -> bool {
        let mut rebuilds = self.rebuilds.lock();
        let left = rebuilds.entry(signature).or_default();
        let is_due = *left == 0;
        *left = if is_due { interval } else { *left - 1 };
        is_due
    }
}

/// Keeps things of all parts of a node.
#[derive(Debug)]
pub(crate) struct Keeper {
    pub(super) memory: Arc<Budget>,
    /// Bytes of all that is kept.
    held: Arc<AtomicU64>,
    clock: Mutex<Clock>,
}

/// What is kept, the hand in front.
#[derive(Debug, Default)]
struct Clock {
    things: VecDeque<(Weak<Kept>, What)>,
    /// How many there were after the last cleaning.
    cleaned: usize,
}

impl Keeper {
    pub(crate) fn new(memory: &Arc<Budget>) -> Arc<Keeper> {
        let keeper = Arc::new(Keeper { memory: memory.clone(), held: Arc::default(), clock: Mutex::default() });
        let spare = Arc::downgrade(&keeper);
        memory.add_spare(spare);
        keeper
    }

    /// What is kept, or else what `make` makes, with its bytes.
    pub(super) async fn get_or<F>(&self, part: &Arc<Kept>, what: What, make: impl FnOnce() -> F) -> Result<Thing>
    where
        F: Future<Output = Result<(Thing, u64)>>,
    {
        if let Some(thing) = part.get(what) {
            return Ok(thing);
        }
        let _making = part.making.lock().await;
        if let Some(thing) = part.get(what) {
            return Ok(thing);
        }
        let (thing, bytes) = make().await?;
        self.keep(part, what, thing.clone(), bytes);
        Ok(thing)
    }

    /// The most bytes that it keeps.
    pub(super) fn limit(&self) -> u64 {
        self.memory.limit() / FRACTION
    }

    /// Keeps it if there is room, or can be made.
    pub(super) fn keep(&self, part: &Arc<Kept>, what: What, thing: Thing, bytes: u64) {
        let full = || {
            let held = self.held.load(Ordering::Relaxed) + bytes;
            held > self.limit() || self.memory.total() + bytes > self.memory.limit()
        };
        while full() {
            if !self.let_go() {
                return;
            }
        }
        let held = Held::new(self.memory.hold(Holder::Keys, bytes), &self.held);
        part.items.write().insert(what, Item { thing, used: AtomicBool::new(false), _held: held });
        let mut clock = self.clock.lock();
        clock.things.push_back((Arc::downgrade(part), what));
        if clock.things.len() > CLEAN_MIN.max(2 * clock.cleaned) {
            clock.things.retain(|(part, _)| part.strong_count() > 0);
            clock.cleaned = clock.things.len();
        }
    }

    /// Lets go of the first thing that nobody has used since the last time round; false if there is nothing.
    fn let_go(&self) -> bool {
        let mut clock = self.clock.lock();
        while let Some((part, what)) = clock.things.pop_front() {
            // What a part that is gone has held is free already.
            let Some(kept) = part.upgrade() else { continue };
            let mut items = kept.items.write();
            if items.get(&what).is_some_and(|item| item.used.swap(false, Ordering::Relaxed)) {
                clock.things.push_back((part, what));
                continue;
            }
            return items.remove(&what).is_some();
        }
        false
    }
}

impl Spare for Keeper {
    fn spare_bytes(&self) -> u64 {
        self.held.load(Ordering::Relaxed)
    }

    fn give_up(&self, bytes: u64) -> u64 {
        let before = self.spare_bytes();
        let given = || before.saturating_sub(self.spare_bytes());
        while given() < bytes && self.let_go() {}
        given()
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::Int64Array;

    use super::*;

    fn block(n: u32) -> What {
        What::Block(ColumnId(1), n)
    }

    async fn make() -> Result<(Thing, u64)> {
        Ok((Thing::Values(Arc::new(Int64Array::from(vec![1]))), 40))
    }

    #[tokio::test]
    async fn what_others_need_is_given_up() {
        let memory = Budget::new(800);
        let keeper = Keeper::new(&memory);
        let part = Arc::new(Kept::default());
        for n in 0..2 {
            keeper.get_or(&part, block(n), make).await.unwrap();
        }
        memory.try_take_counted(Holder::Queries, 750, u64::MAX).unwrap();
        assert_eq!(memory.held(Holder::Keys), 40);
        assert_eq!(memory.try_take_counted(Holder::Queries, 51, u64::MAX), Err(10));
        assert_eq!(memory.held(Holder::Keys), 40, "for nothing");
        memory.try_take_counted(Holder::Queries, 50, u64::MAX).unwrap();
        assert_eq!((memory.held(Holder::Keys), memory.total()), (0, 800));
        assert!(part.get(block(0)).is_none() && part.get(block(1)).is_none());
    }

    #[tokio::test]
    async fn what_is_used_stays_and_the_rest_makes_way() {
        let memory = Budget::new(800);
        let keeper = Keeper::new(&memory);
        let part = Arc::new(Kept::default());
        for n in 0..2 {
            keeper.get_or(&part, block(n), make).await.unwrap();
        }
        assert_eq!(memory.held(Holder::Keys), 80);
        for n in 2..10 {
            assert!(part.get(block(0)).is_some(), "{n}");
            keeper.get_or(&part, block(n), make).await.unwrap();
            assert_eq!(memory.held(Holder::Keys), 80);
        }
        drop(part);
        assert_eq!(memory.held(Holder::Keys), 0);
    }
}
