//! The fuzz target `backup_manifest`. See `fuzz/README.md`.

use serde::Serialize;
use serde::de::DeserializeOwned;
use sightline_context::stored::encode_value;
use sightline_storage::backup::{decode_meta, encode_meta};
use sightline_types::error::SqlState;

use crate::manifest::{ClusterManifest, Contents, Manifest, name_base, show_time};
use crate::repository::{Marker, split_document};

/// Panics if the input shows a fault. Its first letter says what follows, so that a checksum does not hide the parsers behind it.
pub fn check_document(input: &[u8]) {
    match input {
        [b'f', file @ ..] => {
            let code = split_document("backup", "sightline-backup", file).err().map(|error| error.code());
            assert!(matches!(code, None | Some(SqlState::DATA_CORRUPTED | SqlState::FEATURE_NOT_SUPPORTED)));
        }
        [b'm', body @ ..] => {
            if let Some(manifest) = parse_body::<Manifest>(body) {
                assert!(manifest.list_chunks().all(|chunk| chunk.bytes <= manifest.measure()));
                assert!(!show_time(manifest.end.at).is_empty() && name_base(manifest.end).starts_with("base-"));
            }
        }
        [b'c', body @ ..] => drop(parse_body::<ClusterManifest>(body)),
        [b'k', body @ ..] => drop(parse_body::<Marker>(body)),
        [b't', catalog @ ..] => check_catalog(catalog),
        [b'l', names @ ..] => check_listing(&String::from_utf8_lossy(names)),
        _ => {}
    }
}

fn parse_body<T: DeserializeOwned + Serialize>(body: &[u8]) -> Option<T> {
    let document: T = serde_json::from_slice(body).ok()?;
    let written = encode_value(&document);
    assert_eq!(encode_value(&serde_json::from_slice::<T>(&written).expect("it can be read again")), written);
    Some(document)
}

fn check_catalog(bytes: &[u8]) {
    match decode_meta(bytes) {
        Ok(meta) => {
            let written = encode_meta(&meta);
            assert_eq!(encode_meta(&decode_meta(&written).expect("it can be read again")), written);
        }
        Err(error) => assert_ne!(error.code(), SqlState::INTERNAL_ERROR, "{error}"),
    }
}

fn check_listing(names: &str) {
    let contents = Contents::new(names.lines().map(|name| (name.to_owned(), 0)).collect());
    for base in &contents.bases {
        let chain = contents.follow_segments(base.index);
        assert!(chain.is_sorted_by(|a, b| b.after <= a.through && a.through < b.through), "the archive has a hole");
    }
}
