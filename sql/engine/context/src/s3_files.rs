//! The buckets in which statements may name files.

use std::collections::HashMap;
use std::sync::Arc;

use object_store::ObjectStore;
use parking_lot::Mutex;
use sightline_storage::objects::{Bucket, S3Options, S3Url, connect};
use sightline_types::error::{Error, Result, SqlState};

/// What the names of such files begin with.
pub const SCHEME: &str = "s3://";

/// The buckets that statements may name files in. None by default.
#[derive(Debug, Default)]
pub struct S3Files {
    options: Option<S3Options>,
    allowed: Vec<S3Url>,
    /// Those in use, by their names.
    connected: Mutex<HashMap<String, Bucket>>,
}

impl S3Files {
    /// What lies below these may be named.
    pub fn new(options: S3Options, allowed: Vec<S3Url>) -> S3Files {
        S3Files { options: Some(options), allowed, connected: Mutex::default() }
    }

    /// The bucket of a name, and what follows it.
    pub fn find(&self, name: &str) -> Result<(Arc<dyn ObjectStore>, String)> {
        let outside = || {
            Error::new(SqlState::INSUFFICIENT_PRIVILEGE, format!("\"{name}\" is outside of s3_files"))
                .hint("Name an object below one of the buckets and prefixes of the node's setting s3_files.")
        };
        let (Some(options), false) = (&self.options, self.allowed.is_empty()) else {
            let text = "objects of S3 cannot be used: s3_files is not set";
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text).hint(
                "Set s3_files in the node's settings, or SIGHTLINE_S3_FILES, to the buckets that files are read from and \
                 written to.",
            ));
        };
        let rest = name.strip_prefix(SCHEME).unwrap_or_default();
        let (bucket, key) = rest.split_once('/').unwrap_or((rest, ""));
        let below = |url: &S3Url| {
            url.bucket == bucket && (url.prefix.is_empty() || key.starts_with(&format!("{}/", url.prefix)))
        };
        if !self.allowed.iter().any(below) || key.split('/').any(|part| matches!(part, "." | "..")) {
            return Err(outside());
        }
        let mut connected = self.connected.lock();
        if let Some(found) = connected.get(bucket) {
            return Ok((found.objects.clone(), key.to_string()));
        }
        let url = S3Url { bucket: bucket.to_string(), prefix: String::new() };
        let made = connect(&url, options)?;
        let objects = made.objects.clone();
        connected.insert(bucket.to_string(), made);
        Ok((objects, key.to_string()))
    }
}
