//! Finds rows again that a flush or a compaction has moved since a statement saw them.

use roaring::RoaringTreemap;

use super::read::row_numbers;
use super::{Deletes, PartStore, TableSnapshot};
use crate::error::Result;

/// Rows that were found in `before` by where they are in `now`; none if all of them are where they were. A row that is
/// nowhere any more was deleted and compacted away: it stays what it was called, and apply will not find it.
///
/// # Errors
/// As for [`row_numbers`].
pub(crate) async fn find_again(
    store: &PartStore,
    before: &TableSnapshot,
    now: &TableSnapshot,
    rows: &Deletes,
) -> Result<Option<Deletes>> {
    let mut found = Deletes { own: rows.own.clone(), ..Deletes::default() };
    let mut lost = RoaringTreemap::new();
    for row in &rows.hot {
        if now.rows.holds(row) {
            found.hot.insert(row)
        } else {
            lost.insert(row)
        };
    }
    for (path, positions) in &rows.parts {
        match (now.parts.find(path), before.parts.find(path)) {
            // Parts that the transaction itself brings are in neither.
            (Some(_), _) | (None, None) => drop(found.parts.insert(path.clone(), positions.clone())),
            (None, Some(part)) => {
                let numbers = row_numbers(store, &part.meta).await?;
                lost.extend(positions.iter().filter_map(|p| numbers.get(p as usize)));
            }
        }
    }
    if lost.is_empty() {
        return Ok(None);
    }
    for part in now.parts.list_added(&before.parts) {
        let numbers = row_numbers(store, &part.meta).await?;
        for (number, position) in numbers.into_iter().zip(0_u32..) {
            if lost.remove(number) {
                found.parts.entry(part.meta.path.clone()).or_default().insert(position);
            }
        }
    }
    found.hot |= lost;
    Ok(Some(found))
}
