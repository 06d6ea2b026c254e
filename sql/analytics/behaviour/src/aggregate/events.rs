//! The events of many groups in memory, and those of one group as bytes.
//!
//! Appending each row to a list of its own group would miss the cache on every row. Instead, neighbouring groups share a bucket,
//! to which a row is appended as one word. A bucket is sorted by group only when it is read, and that fits the cache.

/// A row's time, and a bit for each condition that it meets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) time: i64,
    pub(super) mask: u32,
}

const GROUP_BITS: u32 = 11;
const BUCKET_GROUPS: usize = 1 << GROUP_BITS;
/// Pages double from the first size to the second, in words.
const PAGE_WORDS: (usize, usize) = (64, 4096);

#[derive(Default)]
struct Bucket {
    /// From the highest bits down, a word has the time since the store's origin, the mask, and the group within the bucket.
    page: Vec<i64>,
    full_pages: Vec<Vec<i64>>,
    full_words: usize,
    /// The events whose times do not fit a word.
    distant: Vec<(u16, Event)>,
}

impl Bucket {
    #[cold]
    fn start_page(&mut self) {
        let next = Vec::with_capacity((2 * self.page.capacity()).clamp(PAGE_WORDS.0, PAGE_WORDS.1));
        self.full_words += self.page.len();
        self.full_pages.push(std::mem::replace(&mut self.page, next));
    }

    fn count_events(&self) -> usize {
        self.full_words + self.page.len() + self.distant.len()
    }

    fn size(&self) -> usize {
        (self.full_words + self.page.capacity()) * size_of::<i64>()
            + self.distant.capacity() * size_of::<(u16, Event)>()
    }

    /// Fills `events`, and returns where each group ends in it.
    fn sort_by_group(&self, origin: i64, mask_bits: u32, events: &mut Vec<Event>) -> Vec<usize> {
        let words = || self.full_pages.iter().chain([&self.page]).flatten();
        let mut positions = vec![0; BUCKET_GROUPS];
        words().for_each(|word| positions[*word as usize % BUCKET_GROUPS] += 1);
        self.distant.iter().for_each(|(group, _)| positions[usize::from(*group)] += 1);
        let mut total = 0;
        for position in &mut positions {
            total += std::mem::replace(position, total);
        }
        events.resize(total, Event::default());
        let mut place = |group: usize, event: Event| {
            events[positions[group]] = event;
            positions[group] += 1;
        };
        words().for_each(|word| place(*word as usize % BUCKET_GROUPS, unpack(word >> GROUP_BITS, origin, mask_bits)));
        self.distant.iter().for_each(|(group, event)| place(usize::from(*group), *event));
        positions
    }
}

/// The event as a word whose highest `spare_bits` only repeat the sign, if it fits.
fn pack(event: Event, origin: i64, mask_bits: u32, spare_bits: u32) -> Option<i64> {
    let (offset, shift) = (event.time.wrapping_sub(origin), mask_bits + spare_bits);
    ((offset << shift) >> shift == offset).then_some((offset << mask_bits) | i64::from(event.mask))
}

fn unpack(word: i64, origin: i64, mask_bits: u32) -> Event {
    Event { time: origin.wrapping_add(word >> mask_bits), mask: (word & ((1 << mask_bits) - 1)) as u32 }
}

/// The events of all groups of an accumulator.
pub(super) struct EventStore {
    mask_bits: u32,
    /// The time of the first event.
    origin: Option<i64>,
    buckets: Vec<Bucket>,
    /// How many groups of the first bucket have been removed.
    removed: usize,
    groups: usize,
}

impl EventStore {
    pub(super) fn new(mask_bits: u32) -> EventStore {
        EventStore { mask_bits, origin: None, buckets: Vec::new(), removed: 0, groups: 0 }
    }

    pub(super) fn count_groups(&self) -> usize {
        self.groups
    }

    pub(super) fn count_events(&self) -> usize {
        self.buckets.iter().map(Bucket::count_events).sum()
    }

    /// Includes the room for reading the largest bucket.
    pub(super) fn size(&self) -> usize {
        let largest = self.buckets.iter().map(Bucket::count_events).max().unwrap_or(0);
        let stored: usize = self.buckets.iter().map(Bucket::size).sum();
        stored + largest * size_of::<Event>() + self.buckets.capacity() * size_of::<Bucket>()
    }

    pub(super) fn resize(&mut self, groups: usize) {
        self.groups = groups;
        self.buckets.resize_with((self.removed + groups).div_ceil(BUCKET_GROUPS), Bucket::default);
    }

    #[inline]
    pub(super) fn push(&mut self, group: usize, event: Event) {
        let slot = self.removed + group;
        let (bucket, group) = (&mut self.buckets[slot / BUCKET_GROUPS], slot % BUCKET_GROUPS);
        match pack(event, *self.origin.get_or_insert(event.time), self.mask_bits, GROUP_BITS) {
            Some(word) => {
                if bucket.page.len() == bucket.page.capacity() {
                    bucket.start_page();
                }
                bucket.page.push((word << GROUP_BITS) | group as i64);
            }
            None => bucket.distant.push((group as u16, event)),
        }
    }

    /// Removes the first `count` groups, and passes the events of each to `visit`. The others are numbered from 0 again.
    pub(super) fn drain(&mut self, count: usize, visit: &mut dyn FnMut(&mut [Event])) {
        let (first, end) = (self.removed, self.removed + count);
        let (mut events, mut kept) = (Vec::new(), Vec::new());
        let (origin, mask_bits) = (self.origin.unwrap_or(0), self.mask_bits);
        for (n, bucket) in self.buckets.drain(..end.div_ceil(BUCKET_GROUPS)).enumerate() {
            let mut start = 0;
            for (slot, stop) in (n * BUCKET_GROUPS..).zip(bucket.sort_by_group(origin, mask_bits, &mut events)) {
                let own = &mut events[start..stop];
                if slot >= end {
                    kept.extend(own.iter().map(|event| (slot - end, *event)));
                } else if slot >= first {
                    visit(own);
                }
                start = stop;
            }
        }
        (self.removed, self.groups) = (end % BUCKET_GROUPS, self.groups - count);
        if self.removed > 0 {
            self.buckets.insert(0, Bucket::default());
        }
        kept.into_iter().for_each(|(group, event)| self.push(group, event));
    }
}

/// In a state, announces an event that is written in full. No packed word has this value.
const ESCAPE: i64 = i64::MIN;

/// Appends the state of one group: its first event in full, and each other one as a word relative to the one before.
pub(super) fn encode_state(events: &[Event], mask_bits: u32, bytes: &mut Vec<u8>) {
    let mut previous = None;
    for event in events {
        let word = previous.replace(event.time).map(|origin| pack(*event, origin, mask_bits, 1).unwrap_or(ESCAPE));
        if let Some(word) = word {
            bytes.extend_from_slice(&word.to_le_bytes());
        }
        if word.is_none_or(|word| word == ESCAPE) {
            bytes.extend_from_slice(&event.time.to_le_bytes());
            bytes.extend_from_slice(&event.mask.to_le_bytes());
        }
    }
}

pub(super) fn decode_state(mut bytes: &[u8], mask_bits: u32, mut visit: impl FnMut(Event)) {
    while let Some((time, rest)) = bytes.split_first_chunk()
        && let Some((mask, rest)) = rest.split_first_chunk()
    {
        let mut event = Event { time: i64::from_le_bytes(*time), mask: u32::from_le_bytes(*mask) };
        visit(event);
        bytes = rest;
        while let Some((word, rest)) = bytes.split_first_chunk() {
            bytes = rest;
            match i64::from_le_bytes(*word) {
                ESCAPE => break,
                word => event = unpack(word, event.time, mask_bits),
            }
            visit(event);
        }
    }
}
