//! Copies a part under a new key. Its rows are not decoded and keep their positions, so its deleted rows carry over as they are.

use std::sync::atomic::Ordering;

use futures::stream::{self, StreamExt};
use sightline_parts::integrity::{PartAccess, Purpose, split_file};

use super::canceled;
use super::compaction::Compaction;
use crate::backup::convert_read_error;
use crate::error::Result;
use crate::failpoint;
use crate::parts::Part;
use crate::table::{PartDeletes, PartMeta, WrittenPart};

impl Compaction<'_> {
    pub(super) async fn copy_part(&self, old: &PartMeta, written: &mut Vec<WrittenPart>) -> Result<()> {
        let reader = (self.store.clone(), PartAccess::from(old), self.ager.pace.clone(), self.cancel.clone());
        let pieces = stream::iter(split_file(old.plain_size())).then(move |range| {
            let (store, part, pace, cancel) = reader.clone();
            async move {
                pace.wait(range.end - range.start).await;
                if cancel.load(Ordering::Relaxed) {
                    return Err(canceled());
                }
                store.read_range(&part, range, Purpose::Scrub).await.map_err(|e| convert_read_error(&part.file.path, e))
            }
        });
        let mut meta = self.store.plan_copy(self.tenant.tenant, self.table.def.id, old)?;
        self.store.write_copy(&mut meta, pieces.boxed()).await?;
        let paths = vec![meta.path.clone()];
        written.push(WrittenPart { meta, numbers: Vec::new() });
        failpoint::pass("encryption::part_copied");
        self.store.sync(paths).await
    }

    pub(super) async fn copy_deletes(&self, old: &Part, path: &str) -> Result<Vec<PartDeletes>> {
        let Some(deletion) = &old.deletion else { return Ok(Vec::new()) };
        let (deleted, mut sets) = (deletion.positions(), self.sets(old).await?);
        sets.sort_by_key(|(at, _)| *at);
        // The store may know of some that came after the snapshot.
        let sets =
            sets.into_iter().map(|(at, set)| PartDeletes { path: path.to_owned(), at, positions: set & &deleted });
        Ok(sets.filter(|set| !set.positions.is_empty()).collect())
    }
}
