//! The documents of a backup, and the names of its files.
//!
//! | File | Contents |
//! |---|---|
//! | `base-TIME-INDEX` | The [`Manifest`] of a tenant's state at one log index |
//! | `log-AFTER-THROUGH` | The [`Manifest`] of the commands in a range of indexes |
//! | `data-INDEX-ID` | Bytes that a manifest lists. The index is the end of the range that wrote them, or 0 for a base. |
//! | `latest-base`, `latest-archive` | The newest [`Point`]s, which reveal missing manifests |
//! | `erasures`, `erasures-OID-TIME` | The [ledger](crate::ledger), and those of [restored tenants](crate::origin). Only they and the newest points are ever replaced. |
//! | `cluster-TIME` | A [`ClusterManifest`] |

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chrono::{DateTime, NaiveDateTime};
use serde::{Deserialize, Serialize};
use sightline_storage::backup::{decode_meta, encode_meta};
use sightline_storage::catalog::MetaCatalog;
use sightline_types::error::Result;

use crate::location::Listing;
use crate::repository::{Blob, Chunk, Repository, measure_blob};
use crate::secrets::SecretValues;

pub(crate) const LATEST_BASE: &str = "latest-base";
pub(crate) const LATEST_ARCHIVE: &str = "latest-archive";
const TIME_FORMAT: &str = "%Y%m%dT%H%M%S%.6fZ";

/// Says that every change acknowledged before `at` has at most this log index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Point {
    /// Microseconds since 1970.
    pub(crate) at: i64,
    pub(crate) index: u64,
}

/// Describes a base, or a segment of the archive. It is written after the files that it lists.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) end: Point,
    /// The tenant's name at that time.
    pub(crate) name: String,
    /// A meta catalog with only this tenant.
    pub(crate) meta: String,
    /// The names of the operator roles, by OID.
    pub(crate) operators: BTreeMap<u32, String>,
    /// The kinds of the server-wide definitions that apply to the tenant. Only a backup of the whole server has them.
    pub(crate) server_kinds: BTreeSet<String>,
    pub(crate) secrets: SecretValues,
    /// The tenant's state, or its commands.
    pub(crate) data: Vec<Blob>,
    /// By the path that the tenant knows them by.
    pub(crate) parts: BTreeMap<String, Blob>,
}

impl Manifest {
    pub(crate) fn list_chunks(&self) -> impl Iterator<Item = &Chunk> {
        self.data.iter().chain(self.parts.values()).flatten()
    }

    pub(crate) fn measure(&self) -> u64 {
        self.data.iter().chain(self.parts.values()).map(|blob| measure_blob(blob)).fold(0, u64::saturating_add)
    }
}

/// Describes a whole server. Each tenant has an ordinary backup in a subfolder.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ClusterManifest {
    pub(crate) at: i64,
    /// The tenants, operator roles and server-wide definitions.
    pub(crate) meta: String,
    pub(crate) secrets: SecretValues,
    pub(crate) bytes: u64,
}

pub(crate) fn encode_catalog(meta: &MetaCatalog) -> String {
    STANDARD.encode(encode_meta(meta))
}

pub(crate) fn decode_catalog(repository: &Repository, file: &str, text: &str) -> Result<MetaCatalog> {
    let meta = STANDARD.decode(text).ok().and_then(|bytes| decode_meta(&bytes).ok());
    meta.ok_or_else(|| repository.report_damage(file, "has an invalid catalog"))
}

/// The indexes of a segment: it has the commands in `(after, through]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Range {
    pub(crate) after: u64,
    pub(crate) through: u64,
}

pub(crate) fn name_base(point: Point) -> String {
    format!("base-{}-{:020}", format_time(point.at), point.index)
}

pub(crate) fn name_segment(range: Range) -> String {
    format!("log-{:020}-{:020}", range.after, range.through)
}

pub(crate) fn name_cluster(at: i64) -> String {
    format!("cluster-{}", format_time(at))
}

pub(crate) fn name_data_prefix(index: u64) -> String {
    format!("data-{index:020}-")
}

/// The location of a tenant's backup within that of a whole server.
pub(crate) fn name_tenant_location(cluster: &str, oid: u32) -> String {
    format!("{cluster}/tenant-{oid}")
}

/// The index in the name of a data file.
pub(crate) fn parse_data_name(file: &str) -> Option<u64> {
    file.strip_prefix("data-")?.split_once('-')?.0.parse().ok()
}

fn format_time(us: i64) -> String {
    DateTime::from_timestamp_micros(us).unwrap_or_default().format(TIME_FORMAT).to_string()
}

fn parse_time(text: &str) -> Option<i64> {
    Some(NaiveDateTime::parse_from_str(text, TIME_FORMAT).ok()?.and_utc().timestamp_micros())
}

/// A time as messages show it.
pub(crate) fn show_time(us: i64) -> String {
    DateTime::from_timestamp_micros(us).unwrap_or_default().format("%Y-%m-%d %H:%M:%S%.6f+00").to_string()
}

/// The manifests of a location, oldest first, as far as their names describe them.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    pub(crate) files: Listing,
    pub(crate) bases: Vec<Point>,
    pub(crate) segments: Vec<Range>,
    pub(crate) clusters: Vec<i64>,
}

impl Contents {
    pub(crate) async fn list(repository: &Repository) -> Result<Contents> {
        Ok(Contents::new(repository.location.list().await?))
    }

    pub(crate) fn new(files: Listing) -> Contents {
        let pairs = |prefix| files.keys().filter_map(move |file| file.strip_prefix(prefix)?.split_once('-'));
        let bases =
            pairs("base-").filter_map(|(at, index)| Some(Point { at: parse_time(at)?, index: index.parse().ok()? }));
        let segments =
            pairs("log-").filter_map(|(a, b)| Some(Range { after: a.parse().ok()?, through: b.parse().ok()? }));
        let clusters = files.keys().filter_map(|file| parse_time(file.strip_prefix("cluster-")?));
        let (bases, segments, clusters) = (bases.collect(), segments.collect(), clusters.collect());
        Contents { files, bases, segments, clusters }
    }

    /// The segments that continue from an index without a hole. They may overlap after a failover.
    pub(crate) fn follow_segments(&self, mut index: u64) -> Vec<Range> {
        let mut chain = Vec::new();
        for range in &self.segments {
            if range.after <= index && index < range.through {
                chain.push(*range);
                index = range.through;
            }
        }
        chain
    }

    /// Whether the files of a blob exist and have their sizes.
    pub(crate) fn has_blob(&self, blob: &[Chunk]) -> bool {
        blob.iter().all(|chunk| self.files.get(&chunk.file) == Some(&chunk.bytes))
    }
}
