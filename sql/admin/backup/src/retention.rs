//! Removes what is older than `keep`, and what an interrupted backup has left.

use std::collections::HashSet;

use futures::{StreamExt, TryStreamExt, stream};
use sightline_files::UNFINISHED_PREFIX;
use sightline_types::error::Result;

use crate::manifest::{Contents, Manifest, name_base, name_segment, parse_data_name};
use crate::repository::Repository;
use crate::writer::{REQUESTS_IN_FLIGHT, Writer};

/// The caller holds the destination's turn, so no unlisted data file is about to be listed.
pub(crate) async fn remove_expired(writer: &Writer, keep_us: Option<i64>) -> Result<()> {
    let (engine, repository) = (&writer.database.engine, &writer.repository);
    writer.progress.start_phase("removing expired files", 0);
    let contents = Contents::list(repository).await?;
    // The listing must not have files of a later leader.
    engine.tenure_barrier(&writer.tenure).await?;
    let cutoff = keep_us.map(|keep| engine.clock().now_us().saturating_sub(keep));
    let (expired, retained) = contents.bases.split_at(cutoff.map_or(0, |cutoff| count_expired(&contents, cutoff)));
    let Some(oldest) = retained.first() else { return Ok(()) };
    let mut listed = HashSet::new();
    for base in retained {
        let manifest = repository.read_document::<Manifest>(&name_base(*base)).await?.body;
        listed.extend(manifest.list_chunks().map(|chunk| chunk.file.clone()));
    }
    // Manifests first: an interruption then leaves none whose files are missing.
    remove_files(repository, expired.iter().map(|base| name_base(*base)).collect()).await?;
    let segments = contents.segments.iter().filter(|range| range.through <= oldest.index);
    remove_files(repository, segments.map(|range| name_segment(*range)).collect()).await?;
    let is_unused = |file: &String| {
        file.starts_with(UNFINISHED_PREFIX)
            || (parse_data_name(file).is_some_and(|index| index <= oldest.index) && !listed.contains(file))
    };
    remove_files(repository, contents.files.keys().filter(|file| is_unused(file)).cloned().collect()).await
}

/// The newest base never expires. Neither does the one that a restore to the cutoff would start from.
fn count_expired(contents: &Contents, cutoff: i64) -> usize {
    let older = contents.bases.partition_point(|base| base.at <= cutoff);
    let Some(last) = older.checked_sub(1) else { return 0 };
    let is_needed = older == contents.bases.len() || !contents.follow_segments(contents.bases[last].index).is_empty();
    if is_needed { last } else { older }
}

pub(crate) async fn remove_files(repository: &Repository, files: Vec<String>) -> Result<()> {
    let removals = stream::iter(files).map(|file| repository.location.remove(file));
    removals.buffer_unordered(REQUESTS_IN_FLIGHT).try_collect().await
}

#[cfg(test)]
mod tests;
