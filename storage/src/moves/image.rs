//! A tenant's keys and values on their way to another group: the source reads them in pages, and the target adapts them.

use std::collections::HashMap;

use prost::Message;
use sightline_parts::format::PartMessage;

use super::{Move, interrupted};
use crate::directory::disk_full;
use crate::error::{Error, Result};
use crate::format::backup::PairMessage;
use crate::format::job::JobMessage;
use crate::format::moves::{PageMessage, PageRequest};
use crate::format::{decode, required};
use crate::ids::{GroupId, Index, TableId, TenantId};
use crate::jobs::Job;
use crate::kv::{Family, damaged, key};
use crate::store::Store;
use crate::table::PartMeta;

/// A page ends with the pair that takes it past this size. Commits wait while it is read.
const PAGE_BYTES: usize = 1 << 20;

/// In the order in which they must be loaded.
pub(super) const FAMILIES: [Family; 6] =
    [Family::Catalog, Family::State, Family::Manifest, Family::Hot, Family::Deleted, Family::History];

/// Reads a page on the writer's thread, where no snapshot is half installed. The pages of a copy in transit are consistent,
/// since it does not change.
pub(super) fn read_page(store: &Store, of: Move, request: PageRequest) -> Result<PageMessage> {
    store.written().ok_or_else(disk_full)?;
    let (state, after) = (store.group(of.source), required(request.after, "a request for a page")?);
    let is_ready = state.tenants.get(&of.tenant).is_some_and(|copy| !request.is_final || copy.transit == Some(of.id));
    if !is_ready {
        return Err(interrupted());
    }
    let (family, prefix) = (after.find_family()?, key::tenant(of.source, of.tenant));
    let (mut pairs, mut bytes) = (Vec::new(), 0);
    store.hot.scan_after(family, &[&prefix[..], &after.key].concat(), key::end_of(&prefix), |key, value| {
        pairs.push(PairMessage::new(family, key, value.to_vec()));
        bytes += key.len() + value.len();
        Ok(bytes < PAGE_BYTES)
    })?;
    Ok(PageMessage { pairs, index: state.state_index().0, at: state.last_at })
}

/// Decodes a pair of the manifest.
pub(super) fn decode_part(pair: &PairMessage) -> Result<(TableId, PartMeta)> {
    let (table, _) = key::split_u32(&pair.key).ok_or_else(|| damaged("a key of the manifest"))?;
    Ok((TableId(table), decode::<PartMessage>(&pair.value, "the manifest")?.into_meta()?))
}

/// Returns a pair as the target stores it, or none if it stays behind. `copies` has the copy of each part, by its old path.
///
/// The archive stays behind, because its commands name the old parts. Its reader finds a gap, and starts a new base.
pub(super) fn adapt_pair(pair: PairMessage, copies: &HashMap<String, PartMeta>) -> Result<Option<PairMessage>> {
    // A pair omits both.
    let (g, t) = (GroupId(0), TenantId(0));
    let find_copy = |path: &[u8]| {
        let copy = std::str::from_utf8(path).ok().and_then(|path| copies.get(path));
        copy.ok_or_else(|| Error::internal("a part of a moving tenant was not copied"))
    };
    let family = pair.find_family()?;
    Ok(Some(match (family, &pair.key[..]) {
        (Family::State, [key::STATE_ARCHIVE | key::STATE_WAITING_PART | key::STATE_TRANSIT, ..])
        | (Family::History, [0, 0, 0, 0, ..]) => return Ok(None),
        (Family::State, [key::STATE_JOB, ..]) => {
            // The lease may be higher than any that the target will have.
            let job = Job { epoch: 0, ..decode::<JobMessage>(&pair.value, "where an object's runs stand")?.into() };
            pair.with_value(JobMessage::from(&job).encode_to_vec())
        }
        (Family::Manifest, _) => {
            let (table, original) = decode_part(&pair)?;
            let copy = find_copy(original.path.as_bytes())?;
            PairMessage::new(family, &key::part(g, t, table, &copy.path), PartMessage::new(copy)?.encode_to_vec())
        }
        (Family::Deleted, [a, b, c, d, key::DELETED_PART, rest @ ..]) => {
            let bad = || damaged("a key of deleted rows");
            let (path, index) = rest.split_last_chunk::<8>().ok_or_else(bad)?;
            let copy = find_copy(path.strip_suffix(&[0]).ok_or_else(bad)?)?;
            let prefix = key::deleted_part(g, t, TableId(u32::from_be_bytes([*a, *b, *c, *d])), &copy.path);
            PairMessage::new(family, &[&prefix[..], index].concat(), pair.value)
        }
        _ => pair,
    }))
}

/// Some of a tenant's pairs, and where its group stood when the last of them was read.
#[derive(Default)]
pub(super) struct Image {
    pub(super) pairs: Vec<PairMessage>,
    pub(super) index: Index,
    pub(super) at: i64,
}
