//! Converts between the pairs that callers see and those of an encrypted hot store.
//!
//! RocksDB needs ordered keys, so they stay plain. Where a key holds users' text, a keyed hash replaces that text, and the value
//! starts with the original key. Such keys are no longer ordered by their text.

use std::borrow::Cow;
use std::ops::Range;

use super::HotStore;
use crate::error::Result;
use crate::kv::{Effect, Family, damaged, key};

/// Bytes of one write of a copy.
const BATCH_BYTES: usize = 4 << 20;

type Pair = (Box<[u8]>, Box<[u8]>);

impl HotStore {
    /// Also converts the bounds of ranges.
    pub(super) fn encode_key<'a>(&self, family: Family, key: &'a [u8]) -> Cow<'a, [u8]> {
        let Some(encryption) = &self.encryption else { return key.into() };
        let Some(text) = locate_text(family, key) else { return key.into() };
        let hash = encryption.values.hash_name(&key[..text.end]);
        [&key[..text.start], hash.as_ref(), &key[text.end..]].concat().into()
    }

    pub(super) fn encode_pair<'a>(&self, family: Family, key: &'a [u8], value: &'a [u8]) -> [Cow<'a, [u8]>; 2] {
        let Some(encryption) = &self.encryption else { return [key.into(), value.into()] };
        let stored = self.encode_key(family, key);
        let original = if *stored == *key { &[] } else { key };
        let content = [&(original.len() as u32).to_be_bytes(), original, value].concat();
        let value = encryption.values.encrypt(&name_place(family, &stored), &content);
        [stored, value.into()]
    }

    pub(super) fn decode_pair(&self, family: Family, (stored, value): Pair) -> Result<Pair> {
        let Some(encryption) = &self.encryption else { return Ok((stored, value)) };
        let decode = || {
            let content = encryption.values.decrypt(&name_place(family, &stored), &value)?;
            let (length, rest) = key::split_u32(&content)?;
            let (original, value) = rest.split_at_checked(length as usize)?;
            Some((if original.is_empty() { stored } else { original.into() }, value.into()))
        };
        decode().ok_or_else(|| damaged("an encrypted value in \"hot\""))
    }

    /// Copies everything to an empty store, durably.
    pub(crate) fn copy_to(&self, target: &HotStore) -> Result<()> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for family in Family::ALL {
            self.scan(family, None, |key, value| {
                batch.push(Effect::Put(family, key.to_vec(), value.to_vec()));
                bytes += key.len() + value.len();
                if bytes < BATCH_BYTES {
                    return Ok(());
                }
                bytes = 0;
                target.write(&std::mem::take(&mut batch))
            })?;
        }
        target.write(&batch)?;
        target.flush()
    }
}

fn name_place(family: Family, key: &[u8]) -> Vec<u8> {
    [family.name().as_bytes(), b"/", key].concat()
}

/// Finds the name of a record, or the path of a plain part with the value of its partition. Part of the format.
fn locate_text(family: Family, key: &[u8]) -> Option<Range<usize>> {
    let path = match (family, key::split(key)?.2) {
        (Family::State, [key::STATE_RECORD, _, _, _, _, _, name @ ..]) if !name.is_empty() => {
            return Some(key.len() - name.len()..key.len());
        }
        (Family::State, [key::STATE_WAITING_PART, path @ ..])
        | (Family::Manifest, [_, _, _, _, path @ ..])
        | (Family::Deleted, [_, _, _, _, key::DELETED_PART, path @ ..]) => path,
        _ => return None,
    };
    // A zero ends the path in a key of deleted rows, and a one in the upper bound of their range.
    let (start, length) = (key.len() - path.len(), path.iter().take_while(|byte| **byte > 1).count());
    let names_partition = length > 0 && !path[..length].windows(5).any(|folder| folder == b"/all/");
    names_partition.then_some(start..start + length)
}
