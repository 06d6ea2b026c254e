//! Checked reads of intact and damaged files, and the bounds of what they keep.

use std::ops::Range;
use std::sync::Arc;

use object_store::ObjectStoreExt;
use object_store::memory::InMemory;
use sightline_budget::{Budget, Holder};
use tempfile::TempDir;

use super::cache::ChecksumCache;
use super::checksums::{BLOCK_BYTES, ChecksumWriter, Checksums, SMALL_FILE_BYTES};
use super::{Integrity, Purpose, list_folder, parse_damage_error, quarantine};
use crate::PartStore;
use crate::cluster::name::PartId;
use crate::partition::hash_bytes;

const PATH: &str = "part.parquet";

fn draw(seed: u64, below: u64) -> u64 {
    hash_bytes(&seed.to_le_bytes()) % below
}

/// Noise that ends like a Parquet file.
fn build_file(body: u64, footer: u32, has_table: bool) -> (PartId, Vec<u8>) {
    let noise = (0_u64..).flat_map(|n| draw(n, u64::MAX).to_le_bytes()).take(body as usize + footer as usize);
    let mut bytes = noise.chain(footer.to_le_bytes()).chain(*b"PAR1").collect::<Vec<_>>();
    if has_table {
        let (mut writer, mut rest) = (ChecksumWriter::default(), bytes.split_off(body as usize / 3));
        writer.update(&bytes);
        writer.insert_table(&mut rest);
        bytes.extend(rest);
    }
    (PartId { path: PATH.to_string(), size: bytes.len() as u64, crc32: crc32fast::hash(&bytes) }, bytes)
}

/// As after a restart, with these bytes in the file.
fn open_store(folder: &TempDir, bytes: &[u8]) -> PartStore {
    std::fs::write(folder.path().join(PATH), bytes).unwrap();
    let mut store = PartStore::local(folder.path()).unwrap();
    store.integrity = Arc::new(Integrity::new(folder.path(), &Budget::new(1 << 30), Box::new(|| 0)));
    store
}

/// False for XX001. Any other result must be the right bytes.
async fn can_read(store: &PartStore, part: &PartId, ranges: &[Range<u64>], intact: &[u8]) -> bool {
    let read = store.read_ranges(&part.into(), ranges, Purpose::Read).await;
    match &read {
        Ok(read) => assert!(read.iter().eq(ranges.iter().map(|r| &intact[r.start as usize..r.end as usize]))),
        Err(e) => assert!(parse_damage_error(&e.to_string()).unwrap().message().contains(PATH)),
    }
    read.is_ok()
}

#[tokio::test]
async fn any_ranges_of_intact_files_are_read() {
    // The table, the footer and the file each end at and around the end of a block.
    let bodies = (5 * BLOCK_BYTES - 48..5 * BLOCK_BYTES + 2).chain([4, SMALL_FILE_BYTES - 16, SMALL_FILE_BYTES - 15]);
    for (body, footer) in bodies.map(|body| (body, 8)).chain([(4, 100_000), (200_000, 100_000)]) {
        for has_table in [true, false] {
            let ((part, bytes), folder) = (build_file(body, footer, has_table), TempDir::new().unwrap());
            let starts = (0..4).map(|n| draw(body * 4 + n, part.size));
            let ranges = starts.map(|start| start..part.size.min(start + draw(start, 20_000)));
            let ranges = ranges.chain([part.size - 1..part.size, 3..3]).collect::<Vec<_>>();
            assert!(can_read(&open_store(&folder, &bytes), &part, &ranges, &bytes).await);
            assert_eq!(folder.path().join("checksums").exists(), !has_table && part.size > SMALL_FILE_BYTES);
        }
    }
}

#[tokio::test]
async fn no_flipped_bit_is_returned() {
    for (body, has_table) in [(1000, true), (70_000, true), (70_000, false)] {
        let ((part, intact), folder) = (build_file(body, 20, has_table), TempDir::new().unwrap());
        let running = open_store(&folder, &intact);
        assert!(can_read(&running, &part, &[0..1, 1..part.size], &intact).await);
        // Each byte of the table and the footer, and random ones.
        for offset in (body..part.size).chain((0..60).map(|n| draw(n, body))) {
            let mut bytes = intact.clone();
            bytes[offset as usize] ^= 1 << draw(offset, 8);
            running.integrity.checksums.prune_saved(std::iter::empty());
            for store in [&open_store(&folder, &bytes), &running] {
                assert!(!can_read(store, &part, &[0..1, offset..offset + 1], &intact).await, "{offset}");
                assert_eq!(store.integrity.log.build_report().damaged_parts, 1);
            }
        }
    }
}

#[tokio::test]
async fn another_or_a_truncated_file_is_damage() {
    let ((part, intact), folder) = (build_file(200_000, 20, true), TempDir::new().unwrap());
    let (other_part, other) = build_file(200_001, 19, true);
    assert_eq!(other_part.size, part.size);
    let (remote, ranges) = (PartStore::new(Arc::new(InMemory::new())), [0..1, part.size - 1..part.size]);
    for bytes in [&intact[..], &other, &intact[..1000], &intact[..intact.len() - 1]] {
        remote.objects.put(&PATH.into(), bytes.to_vec().into()).await.unwrap();
        for store in [&open_store(&folder, bytes), &remote] {
            assert_eq!(can_read(store, &part, &ranges, &intact).await, bytes == intact);
        }
    }
}

#[tokio::test]
async fn a_part_without_a_table_is_read_whole_only_once() {
    let ((part, intact), folder) = (build_file(200_000, 20, false), TempDir::new().unwrap());
    let (mut damaged, ranges) = (intact.clone(), [0..1, 5..9]);
    damaged[100_000] ^= 1;
    assert!(!can_read(&open_store(&folder, &damaged), &part, &ranges, &intact).await);
    assert!(can_read(&open_store(&folder, &intact), &part, &ranges, &intact).await);
    assert!(can_read(&open_store(&folder, &damaged), &part, &ranges, &intact).await);

    let file = folder.path().join("checksums").join(PATH);
    let mut saved = std::fs::read(&file).unwrap();
    assert_eq!(Checksums::decode(&PartId { crc32: !part.crc32, ..part.clone() }, &saved), None);
    saved[0] ^= 1;
    std::fs::write(&file, saved).unwrap();
    let store = open_store(&folder, &intact);
    assert!(can_read(&store, &part, &ranges, &intact).await);
    store.integrity.checksums.prune_saved([PATH].into_iter());
    assert!(file.exists());
}

#[test]
fn the_cache_is_bounded_and_keeps_what_is_used() {
    let (memory, folder) = (Budget::new(256 << 20), TempDir::new().unwrap());
    let cache = ChecksumCache::new(folder.path(), &memory);
    let find = |n: u32| cache.find_slot(&PartId { path: n.to_string(), size: 100 << 20, crc32: 0 });
    let (used, unused) = (find(0), find(1));
    for n in 2..200 {
        find(n);
        assert!(Arc::ptr_eq(&used, &find(0)));
        assert!((1..=1 << 20).contains(&memory.held(Holder::Caches)));
    }
    assert!(!Arc::ptr_eq(&unused, &find(1)));
}

#[test]
fn few_damaged_copies_are_kept() {
    let (folder, pending) = (TempDir::new().unwrap(), [PATH.to_string()].into());
    quarantine::write_pending(folder.path(), &pending);
    for name in (0..20).map(|n| n.to_string()) {
        std::fs::write(folder.path().join(&name), "x").unwrap();
        quarantine::set_aside(folder.path(), &name);
    }
    assert_eq!(list_folder(&folder.path().join("damaged")).count(), 8 + 1);
    assert_eq!(quarantine::read_pending(folder.path()), pending);
}
