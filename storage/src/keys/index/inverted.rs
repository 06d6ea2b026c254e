//! The inverted index of one part: for each term of a column, the rows that have it.
//!
//! Terms are 32-bit hashes, so a search may find too many rows. Common terms are only noted: a scan finds their rows as fast.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use hashbrown::HashSet;

use super::probe::{ComputedKey, KeyColumns};
use crate::catalog::TableDef;
use crate::error::{Error, Result};

/// A term is common if more than one row in so many has it.
const COMMON_ONE_IN: usize = 32;
/// Common terms are first looked for at so many entries, and then whenever their number has doubled.
const PRUNED_ENTRIES_MIN: usize = 1 << 20;

/// Calls its second argument with each term of a text.
pub type TermLister = fn(&str, &mut dyn FnMut(u32));

/// The terms that a row must have.
#[derive(Clone, Debug)]
pub enum Terms {
    One(u32),
    All(Vec<Terms>),
    Any(Vec<Terms>),
}

/// A search of an inverted index.
#[derive(Debug)]
pub struct TermProbe {
    pub(super) column: KeyColumns,
    pub(super) terms: Terms,
}

impl TermProbe {
    /// A probe of a column of texts. `computed` are numbered after the columns of `def`. A column has one kind of terms.
    pub fn new(
        def: &Arc<TableDef>,
        computed: &[ComputedKey],
        position: usize,
        list_terms: TermLister,
        terms: Terms,
    ) -> TermProbe {
        TermProbe { column: KeyColumns::new(def, computed, &[position]).with_terms(list_terms), terms }
    }
}

/// Includes deleted rows.
#[derive(Debug)]
pub(crate) struct InvertedIndex {
    /// A term in the high half, and the position of a row in the low half. Ascending.
    entries: Vec<u64>,
    common: HashSet<u32>,
}

impl InvertedIndex {
    pub(crate) fn bytes(&self) -> u64 {
        (self.entries.capacity() * size_of::<u64>() + self.common.capacity() * (size_of::<u32>() + 1)) as u64
    }

    /// The ascending positions of at least those rows that have the terms. None if that may be any row.
    pub(super) fn find(&self, terms: &Terms) -> Option<Vec<u32>> {
        match terms {
            Terms::One(term) if self.common.contains(term) => None,
            Terms::One(term) => {
                let entries = &self.entries[self.entries.partition_point(|entry| read_term(*entry) < *term)..];
                let own = entries.iter().take_while(|entry| read_term(**entry) == *term);
                Some(own.map(|entry| *entry as u32).collect())
            }
            Terms::All(all) => all.iter().filter_map(|terms| self.find(terms)).reduce(|mut found, other| {
                found.retain(|position| other.binary_search(position).is_ok());
                found
            }),
            Terms::Any(any) => {
                let mut found = Vec::new();
                for terms in any {
                    found.extend(self.find(terms)?);
                }
                found.sort_unstable();
                found.dedup();
                Some(found)
            }
        }
    }
}

fn read_term(entry: u64) -> u32 {
    (entry >> u32::BITS) as u32
}

/// Collects the terms of consecutive rows.
pub(super) struct TermList {
    index: InvertedIndex,
    list_terms: TermLister,
    rows: usize,
    /// The most rows of a term that is not common.
    term_rows_max: usize,
    prune_at: usize,
}

impl TermList {
    pub(super) fn new(list_terms: TermLister, part_rows: usize) -> TermList {
        let index = InvertedIndex { entries: Vec::new(), common: HashSet::new() };
        TermList { index, list_terms, rows: 0, term_rows_max: part_rows / COMMON_ONE_IN, prune_at: PRUNED_ENTRIES_MIN }
    }

    pub(super) fn extend(&mut self, texts: &ArrayRef) -> Result<()> {
        for text in texts.as_string_view_opt().ok_or_else(|| Error::internal("only texts have terms"))? {
            let (InvertedIndex { entries, common }, position) = (&mut self.index, self.rows as u64);
            (self.list_terms)(text.unwrap_or_default(), &mut |term| {
                if !common.contains(&term) {
                    entries.push(u64::from(term) << u32::BITS | position);
                }
            });
            self.rows += 1;
            if self.index.entries.len() >= self.prune_at {
                self.prune();
            }
        }
        Ok(())
    }

    /// Sorts the entries, and drops those of common terms.
    fn prune(&mut self) {
        let InvertedIndex { entries, common } = &mut self.index;
        entries.sort_unstable();
        entries.dedup();
        let lists = entries.chunk_by(|a, b| read_term(*a) == read_term(*b));
        common.extend(lists.filter(|list| list.len() > self.term_rows_max).map(|list| read_term(list[0])));
        entries.retain(|entry| !common.contains(&read_term(*entry)));
        self.prune_at = PRUNED_ENTRIES_MIN.max(entries.len() * 2);
    }

    pub(super) fn rows(&self) -> usize {
        self.rows
    }

    pub(super) fn bytes(&self) -> u64 {
        self.index.bytes()
    }

    pub(super) fn finish(mut self) -> InvertedIndex {
        self.prune();
        self.index.entries.shrink_to_fit();
        self.index
    }
}
