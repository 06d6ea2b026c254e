//! A group's keys in all families as one stream of bytes, for a replica that is new or far behind. Parts are listed by name.
//!
//! The stream is a sequence of records: family (1 byte), lengths of key and value (4 bytes each), key, value. The first record
//! is the header; the last has the CRC-32 of everything before it.

use std::io::{ErrorKind, Read, Write};
use std::path::Path;

use prost::Message;
use rocksdb::IteratorMode;

use super::{HotStore, scan_options};
use crate::cluster::{Members, SnapshotMeta};
use crate::encryption::Encryption;
use crate::encryption::spool::open_spool;
use crate::error::{Error, Result};
use crate::failpoint;
use crate::format::decode;
use crate::format::state::GroupMessage;
use crate::ids::{DATA_GROUPS, GroupId, Index};
use crate::kv::raft::TERM;
use crate::kv::{Effect, Family, damaged, key};

/// These take the place of a family, whose number is its position in [`Family::ALL`].
const HEADER: u8 = 0xfe;
const TRAILER: u8 = 0xff;
/// Bytes of one write to the hot store.
const BATCH_BYTES: usize = 4 << 20;

#[derive(Clone, PartialEq, prost::Message)]
struct HeaderMessage {
    #[prost(uint32, tag = "1")]
    group: u32,
    #[prost(uint64, tag = "2")]
    index: u64,
    #[prost(uint64, tag = "3")]
    term: u64,
    #[prost(bytes = "vec", tag = "4")]
    members: Vec<u8>,
}

impl HotStore {
    /// Writes the group as of one entry. Apply may go on meanwhile: each entry is one atomic write, its position included.
    pub(crate) fn export(&self, group: GroupId, out: &mut dyn Write) -> Result<()> {
        let snapshot = self.db.snapshot();
        let read = |key: Vec<u8>| {
            let value = snapshot.get_cf(self.family(Family::State), &key)?;
            let value =
                value.ok_or_else(|| Error::internal(format!("group {group} has no complete state to export")))?;
            self.decode_pair(Family::State, (key.into(), value.into())).map(|(_, value)| value.into_vec())
        };
        let position: GroupMessage = decode(&read(key::group_state(group))?, "the state of a group")?;
        let (index, term) = (position.applied, position.term.unwrap_or(TERM));
        let header = HeaderMessage { group: group.0, index, term, members: read(key::members(group))? };
        let mut crc = crc32fast::Hasher::new();
        write_record(out, &mut crc, HEADER, &[], &header.encode_to_vec())?;
        for (number, family) in (0..).zip(Family::ALL) {
            for item in snapshot.iterator_cf_opt(self.family(family), scan_options(Some(group)), IteratorMode::Start) {
                let (key, value) = self.decode_pair(family, item?)?;
                write_record(out, &mut crc, number, &key, &value)?;
            }
        }
        let sum = crc.clone().finalize();
        write_record(out, &mut crc, TRAILER, &[], &sum.to_be_bytes())?;
        Ok(out.flush()?)
    }

    /// Replaces the group with the snapshot in `file`, durably. It can be repeated after a crash.
    pub(crate) fn import(&self, group: GroupId, file: &Path) -> Result<()> {
        let (from, to) = key::group_range(group);
        self.write(&Family::ALL.map(|family| Effect::DeleteRange(family, from.clone(), to.clone())))?;
        failpoint::pass("install::cleared");
        // The position is written last, so that `export` cannot see half a group.
        let (position_key, mut position) = (key::group_state(group), Vec::new());
        let (mut batch, mut bytes) = (Vec::new(), 0);
        read_snapshot(file, self.encryption.as_deref(), |family, key, value| {
            bytes += key.len() + value.len();
            let is_position = family == Family::State && key == position_key;
            if is_position { &mut position } else { &mut batch }.push(Effect::Put(family, key, value));
            if bytes >= BATCH_BYTES {
                bytes = 0;
                self.write(&std::mem::take(&mut batch))?;
            }
            Ok(())
        })?;
        batch.append(&mut position);
        self.write(&batch)?;
        failpoint::pass("install::written");
        self.flush()
    }
}

/// Writes a snapshot that has only a position.
pub(crate) fn write_empty_snapshot(meta: &SnapshotMeta, out: &mut dyn Write) -> Result<()> {
    let (index, term, mut crc) = (meta.index.0, meta.term, crc32fast::Hasher::new());
    let header = HeaderMessage { group: meta.group.0, index, term, members: Vec::new() };
    write_record(out, &mut crc, HEADER, &[], &header.encode_to_vec())?;
    let position = GroupMessage { applied: index, term: Some(term), ..GroupMessage::default() };
    let (number, _) = (0..).zip(Family::ALL).find(|(_, family)| *family == Family::State).expect("it is a family");
    write_record(out, &mut crc, number, &key::group_state(meta.group), &position.encode_to_vec())?;
    let sum = crc.clone().finalize();
    write_record(out, &mut crc, TRAILER, &[], &sum.to_be_bytes())?;
    Ok(out.flush()?)
}

/// Calls `f` with each record of the file, and checks that it is whole.
///
/// # Errors
/// XX001 if it is cut short or damaged.
pub(crate) fn read_snapshot(
    file: &Path,
    encryption: Option<&Encryption>,
    mut f: impl FnMut(Family, Vec<u8>, Vec<u8>) -> Result<()>,
) -> Result<SnapshotMeta> {
    let (mut input, mut crc) = (open_spool(file, encryption)?, crc32fast::Hasher::new());
    let (kind, _, header) = read_record(&mut input, &mut crc)?;
    let header: HeaderMessage = decode(&header, "a snapshot")?;
    if kind != HEADER || header.group > DATA_GROUPS {
        return Err(damaged("a snapshot"));
    }
    loop {
        let sum = crc.clone().finalize();
        let (kind, key, value) = read_record(&mut input, &mut crc)?;
        match Family::ALL.get(usize::from(kind)) {
            Some(family) if key.starts_with(&header.group.to_be_bytes()) => f(*family, key, value)?,
            None if kind == TRAILER && value == sum.to_be_bytes() => break,
            _ => return Err(damaged("a snapshot")),
        }
    }
    let members = Members::decode(&header.members)?;
    Ok(SnapshotMeta { group: GroupId(header.group), index: Index(header.index), term: header.term, members })
}

fn write_record(out: &mut dyn Write, crc: &mut crc32fast::Hasher, kind: u8, key: &[u8], value: &[u8]) -> Result<()> {
    let length =
        |bytes: &[u8]| u32::try_from(bytes.len()).expect("RocksDB stores less than 4 GiB a value").to_be_bytes();
    for bytes in [&[kind][..], &length(key), &length(value), key, value] {
        crc.update(bytes);
        out.write_all(bytes)?;
    }
    Ok(())
}

fn read_record(input: &mut impl Read, crc: &mut crc32fast::Hasher) -> Result<(u8, Vec<u8>, Vec<u8>)> {
    // `take` allocates only what the file holds, whatever a damaged length says.
    let mut read = |length: u32| {
        let mut bytes = Vec::new();
        if input.by_ref().take(length.into()).read_to_end(&mut bytes)? < length as usize {
            return Err(damaged("a snapshot").source(std::io::Error::from(ErrorKind::UnexpectedEof)));
        }
        crc.update(&bytes);
        Ok(bytes)
    };
    let head = read(9)?;
    let length = |at: usize| u32::from_be_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
    Ok((head[0], read(length(1))?, read(length(5))?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Sizes;
    use crate::cluster::NodeId;
    use crate::error::SqlState;
    use crate::ids::TenantId;

    const GROUP: GroupId = GroupId(2);

    fn open(dir: &Path, name: &str) -> HotStore {
        HotStore::open(&dir.join(name), true, &Sizes::new(256 << 20), None).unwrap()
    }

    fn row(group: GroupId, tenant: u32) -> Effect {
        Effect::Put(Family::Hot, key::tenant(group, TenantId(tenant)), b"rows".to_vec())
    }

    fn export(dir: &Path) -> Vec<u8> {
        let (store, mut bytes) = (open(dir, "source"), Vec::new());
        let position = GroupMessage { applied: 9, term: Some(4), ..GroupMessage::default() };
        let position = Effect::Put(Family::State, key::group_state(GROUP), position.encode_to_vec());
        let members = Effect::Put(Family::State, key::members(GROUP), Members::alone(NodeId(5)).encode().into());
        store.write(&[position, members, row(GROUP, 1), row(GroupId(1), 2)]).unwrap();
        store.export(GROUP, &mut bytes).unwrap();
        bytes
    }

    #[test]
    fn an_import_replaces_one_group_and_no_other() {
        let dir = tempfile::tempdir().unwrap();
        let (target, file) = (open(dir.path(), "target"), dir.path().join("file"));
        std::fs::write(&file, export(dir.path())).unwrap();
        let meta = read_snapshot(&file, None, |_, _, _| Ok(())).unwrap();
        assert_eq!(meta, SnapshotMeta { group: GROUP, index: Index(9), term: 4, members: Members::alone(NodeId(5)) });
        target.write(&[row(GROUP, 3), row(GroupId(3), 4)]).unwrap();
        target.import(GROUP, &file).unwrap();
        let mut found = Vec::new();
        let collect = |key: &[u8], value: &[u8]| {
            found.push(Effect::Put(Family::Hot, key.to_vec(), value.to_vec()));
            Ok(())
        };
        target.scan(Family::Hot, None, collect).unwrap();
        assert_eq!(found, [row(GROUP, 1), row(GroupId(3), 4)]);
    }

    #[test]
    fn every_cut_and_every_changed_byte_is_detected() {
        let dir = tempfile::tempdir().unwrap();
        let (whole, file) = (export(dir.path()), dir.path().join("file"));
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 0x41;
            for bytes in [&whole[..at], &changed[..]] {
                std::fs::write(&file, bytes).unwrap();
                assert_eq!(read_snapshot(&file, None, |_, _, _| Ok(())).unwrap_err().code(), SqlState::DATA_CORRUPTED);
            }
        }
    }
}
