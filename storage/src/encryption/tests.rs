//! The ciphers round-trip, and reject changed or misplaced bytes.

use std::io::{Read, Seek, SeekFrom};

use sightline_cipher::chunks::{CHUNK_BYTES, ChunkCipher, Encryptor, STORED_CHUNK_BYTES, count_plain_bytes};

use super::spool::{create_spool, open_spool};
use super::*;
use crate::budget::Sizes;
use crate::ids::{GroupId, TableId, TenantId};
use crate::kv::hot::HotStore;
use crate::kv::{Effect, Family, key as keys};

fn build_bytes(length: usize) -> Vec<u8> {
    (0..length).map(|n| (n % 251) as u8).collect()
}

fn build_encryption(directory: &Path) -> Arc<Encryption> {
    Encryption::new(directory, &Key::new([1; 32]), vec![Key::new([2; 32])]).unwrap()
}

#[test]
fn files_of_any_length_round_trip() {
    let key = Key::new([3; 32]);
    for length in [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES] {
        let (plain, mut encryptor) = (build_bytes(length), Encryptor::new(&key));
        let mut stored = plain.chunks(7000).flat_map(|piece| encryptor.encrypt(piece, false)).collect::<Vec<_>>();
        stored.extend(encryptor.encrypt(&[], true));
        assert_eq!(count_plain_bytes(stored.len() as u64), length as u64);
        ChunkCipher::new(&key).decrypt(0, &mut stored, 0).unwrap();
        assert_eq!(stored, plain);
    }
}

#[test]
fn a_chunk_fits_only_its_position_and_file() {
    let key = Key::new([3; 32]);
    let second = Encryptor::new(&key).encrypt(&build_bytes(2 * CHUNK_BYTES), true).split_off(STORED_CHUNK_BYTES);
    let fits = |key, offset: usize| ChunkCipher::new(key).decrypt(offset as u64, &mut second.clone(), 0).is_some();
    let other = Key::new([4; 32]);
    assert_eq!([fits(&key, STORED_CHUNK_BYTES), fits(&key, 0), fits(&other, STORED_CHUNK_BYTES)], [true, false, false]);
}

#[test]
fn a_changed_cut_or_moved_value_is_rejected() {
    let cipher = &build_encryption(Path::new("")).values;
    let stored = cipher.encrypt(b"here", b"a value");
    assert_ne!(stored, cipher.encrypt(b"here", b"a value"));
    assert_eq!(cipher.decrypt(b"here", &stored).unwrap(), b"a value");
    assert_eq!(cipher.decrypt(b"there", &stored), None);
    for at in 0..stored.len() {
        let mut changed = stored.clone();
        changed[at] ^= 1;
        assert_eq!([cipher.decrypt(b"here", &changed), cipher.decrypt(b"here", &stored[..at])], [None, None]);
    }
}

#[test]
fn old_store_keys_do_not_open_values_from_after_a_rotation() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::create_dir(directory.path().join("raft")).unwrap();
    let (encryption, master) = (build_encryption(directory.path()), Key::new([9; 32]));
    let before = encryption.values.encrypt(b"", b"before");
    encryption.rotate_master(&master).unwrap();
    let after = encryption.values.encrypt(b"", b"after");
    assert_eq!(build_encryption(directory.path()).values.decrypt(b"", &after), None);
    let wrapped = key_file::read(directory.path()).unwrap().unwrap();
    assert_eq!(key_file::decode(&Key::new([1; 32]), &wrapped), None);
    let reopened = ValueCipher::new(key_file::decode(&master, &wrapped).unwrap()).unwrap();
    assert_eq!([&before, &after].map(|value| reopened.decrypt(b"", value).unwrap()), [&b"before"[..], b"after"]);
}

#[test]
fn a_temporary_file_is_readable_while_it_grows() {
    let file = Arc::new(EncryptedFile::new(tempfile::tempfile().unwrap()).unwrap());
    let (plain, mut reader, mut read) = (build_bytes(3 * CHUNK_BYTES + 5), file.open_reader(0), Vec::new());
    for piece in plain.chunks(CHUNK_BYTES * 3 / 4) {
        file.append(piece).unwrap();
        assert_eq!(reader.read_to_end(&mut read).unwrap(), piece.len());
    }
    assert_eq!(read, plain);
    for back in [0, 3, 5, 6, 2 * CHUNK_BYTES] {
        read.clear();
        reader.seek(SeekFrom::End(-(back as i64))).unwrap();
        reader.read_to_end(&mut read).unwrap();
        assert_eq!(read, plain[plain.len() - back..]);
    }
    assert!(file.read_range(0..u64::MAX).is_err());
}

#[test]
fn a_spool_is_readable_after_a_restart_but_not_under_another_name() {
    let (directory, plain) = (tempfile::tempdir().unwrap(), build_bytes(600_000));
    let [path, other] = ["a", "b"].map(|name| directory.path().join(name));
    create_spool(&path, Some(&build_encryption(&path))).unwrap().write_all(&plain).unwrap();
    std::fs::copy(&path, &other).unwrap();
    let read = |path: &Path| {
        let mut bytes = Vec::new();
        open_spool(path, Some(&build_encryption(path))).unwrap().read_to_end(&mut bytes).unwrap();
        bytes
    };
    assert_eq!([read(&path), read(&other)], [plain, Vec::new()]);
}

#[test]
fn hashed_keys_are_deleted_by_range_and_read_as_written() {
    let (directory, sizes) = (tempfile::tempdir().unwrap(), Sizes::new(256 << 20));
    let open = |encryption| HotStore::open(directory.path(), true, &sizes, encryption).unwrap();
    let list_keys = |store: &HotStore| {
        let mut found = Vec::new();
        let collect = |key: &[u8], _: &[u8]| {
            found.push(key.to_vec());
            Ok(())
        };
        store.scan(Family::Deleted, None, collect).unwrap();
        found
    };
    let prefixes =
        ["city=Oslo/a", "city=Oslo/b"].map(|path| keys::deleted_part(GroupId(1), TenantId(2), TableId(3), path));
    let written = prefixes.clone().map(|prefix| [prefix, vec![7; 8]].concat());
    let store = open(Some(build_encryption(directory.path())));
    store.write(&written.clone().map(|key| Effect::Put(Family::Deleted, key, Vec::new()))).unwrap();
    store.write(&[Effect::DeleteRange(Family::Deleted, prefixes[0].clone(), keys::end_of(&prefixes[0]))]).unwrap();
    assert_eq!(list_keys(&store), written[1..]);
    store.flush().unwrap();
    drop(store);
    assert!(!list_keys(&open(None))[0].windows(4).any(|bytes| bytes == b"Oslo"));
}
