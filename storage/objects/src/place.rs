//! Where the parts of a data directory lie, said on both sides: a file `PARTS` in the directory names the bucket, an object
//! `SIGHTLINE` in the bucket names the directory. So a start with other settings is refused instead of missing its parts,
//! and no two directories can take each other's parts for orphans. All directories of a cluster share the name of its first.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

use futures::StreamExt;
use object_store::path::Path as ObjectPath;
use object_store::{ObjectStore, ObjectStoreExt, PutMode, PutOptions};

use super::fault::{Fault, Kind};
use super::stale::abort_uploads;
use super::{Bucket, Location, S3Options, S3Url, connect, connect_at};
use sightline_macros::boxed;
use sightline_types::error::{Error, Result, SqlState};

/// The object that names the directory.
const MARKER: &str = "SIGHTLINE";
/// The file that names the bucket.
const FILE: &str = "PARTS";
/// What both begin with.
const TITLE: &str = "sightline parts of data directory";
/// The folder of all parts.
pub const FOLDER: &str = "cold";
/// Where parts lie that are in no bucket.
const LOCAL: &str = "the data directory";

/// What the file of a directory says.
struct Remembered {
    /// The directory's own name, for ever.
    id: String,
    place: String,
}

impl Remembered {
    fn read(directory: &Path) -> Result<Option<Remembered>> {
        let text = match fs::read_to_string(directory.join(FILE)) {
            Ok(text) => text,
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(e) => return Err(e.into()),
        };
        let parsed = text.strip_prefix(TITLE).and_then(|rest| rest.trim().split_once('\n'));
        let (id, place) = parsed.ok_or_else(|| {
            let message = format!("file {FILE} in \"{}\" is damaged", directory.display());
            Error::new(SqlState::DATA_CORRUPTED, message)
        })?;
        Ok(Some(Remembered { id: id.trim().to_string(), place: place.trim().to_string() }))
    }

    fn write(&self, directory: &Path) -> Result<()> {
        let new = directory.join(format!("{FILE}.new"));
        let mut file = File::create(&new)?;
        writeln!(file, "{TITLE} {}\n{}", self.id, self.place)?;
        file.sync_all()?;
        fs::rename(&new, directory.join(FILE))?;
        File::open(directory)?.sync_all()?;
        Ok(())
    }
}

/// The id in the directory's file `PARTS`; none if there is no such file.
///
/// # Errors
/// XX001 if the file is damaged; 58030 from the disk.
pub fn directory_id(directory: &Path) -> Result<Option<String>> {
    Ok(Remembered::read(directory)?.map(|known| known.id))
}

/// Connects to the directory's parts. They stay at their legacy location if the directory's marker is there.
///
/// # Errors
/// As for [`connect`].
#[boxed]
pub async fn locate(directory: &Path, url: &S3Url, options: &S3Options) -> Result<Bucket> {
    let known = Remembered::read(directory)?.filter(|known| known.place == url.to_string());
    locate_marker(known.as_ref().map(|known| known.id.as_str()), url, options).await
}

async fn locate_marker(id: Option<&str>, url: &S3Url, options: &S3Options) -> Result<Bucket> {
    let legacy = Location::legacy(url, options);
    if let Some(id) = id.filter(|_| legacy != Location::new(url, options)) {
        let bucket = connect_at(url, options, legacy)?;
        let marker = async { bucket.objects.get(&ObjectPath::from(MARKER)).await?.bytes().await };
        if marker.await.is_ok_and(|text| text == format!("{TITLE} {id}\n").as_bytes()) {
            return Ok(bucket);
        }
    }
    connect(url, options)
}

/// Checks that the directory's parts lie in this bucket, or in none, and remembers it. A directory that lists no parts may
/// go elsewhere.
///
/// # Errors
/// 55000 if they lie elsewhere, or if the bucket is somebody else's; those of the bucket, in words for whoever starts a
/// server.
#[boxed]
pub async fn settle(directory: &Path, bucket: Option<&Bucket>, has_parts: bool) -> Result<()> {
    let place = bucket.map_or(LOCAL.to_string(), |b| b.url.to_string());
    let known = Remembered::read(directory)?;
    let was = known.as_ref().map_or(LOCAL, |k| k.place.as_str());
    if was != place && has_parts {
        return Err(misplaced(directory, was, &place));
    }
    let moved = was != place;
    let now = Remembered { id: known.map_or_else(|| uuid::Uuid::new_v4().to_string(), |k| k.id), place };
    if let Some(bucket) = bucket {
        claim(bucket, &now.id, has_parts).await?;
    }
    if moved || !directory.join(FILE).exists() {
        now.write(directory)?;
    }
    Ok(())
}

/// As [`locate`] and [`settle`] for a node of a cluster. Its parts never move, since other nodes may list some, and it only
/// reads the marker: the first node wrote it.
///
/// # Errors
/// 55000 if the parts are elsewhere, or if the bucket is not the cluster's; those of the bucket.
#[boxed]
pub async fn settle_member(
    directory: &Path,
    parts: Option<&(S3Url, S3Options)>,
    cluster: &str,
    has_parts: bool,
) -> Result<Option<Bucket>> {
    let place = parts.map_or(LOCAL.to_string(), |(url, _)| url.to_string());
    // Another id is left from a failed first start, before the directory joined.
    let known = Remembered::read(directory)?.filter(|known| known.id == cluster);
    let was = known.as_ref().map_or(LOCAL, |known| known.place.as_str());
    if was != place && (known.is_some() || has_parts) {
        return Err(misplaced(directory, was, &place));
    }
    let mut bucket = None;
    if let Some((url, options)) = parts {
        bucket = Some(open_cluster_bucket(url, options, cluster).await?);
    }
    if known.is_none() {
        Remembered { id: cluster.to_string(), place }.write(directory)?;
    }
    Ok(bucket)
}

/// Connects to the parts of a cluster, and writes nothing.
///
/// # Errors
/// 55000 if the bucket is not the cluster's; those of the bucket.
#[boxed]
pub async fn open_cluster_bucket(url: &S3Url, options: &S3Options, cluster: &str) -> Result<Bucket> {
    let bucket = locate_marker(Some(cluster), url, options).await?;
    claim(&bucket, cluster, true).await?;
    Ok(bucket)
}

fn misplaced(directory: &Path, was: &str, place: &str) -> Error {
    let message = format!("the parts of \"{}\" lie in {was}, not in {place}", directory.display());
    let url = if was == LOCAL { "" } else { was };
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .hint(format!("Set parts_url to \"{url}\", or name another data directory."))
}

/// Sees to it that the bucket holds this directory's marker. With `must_exist` it writes nothing.
async fn claim(bucket: &Bucket, id: &str, must_exist: bool) -> Result<()> {
    let url = &bucket.url;
    let marker = ObjectPath::from(MARKER);
    let ours = format!("{TITLE} {id}\n");
    // First of all, since a store may say of an object in a bucket that is not there only that the object is not there.
    let parts = ObjectPath::from(FOLDER);
    let any = bucket.objects.list(Some(&parts)).next().await.transpose().map_err(|e| unusable(bucket, &e))?.is_some();
    for _ in 0..2 {
        match bucket.objects.get(&marker).await {
            Ok(found) => {
                let text = found.bytes().await.map_err(|e| unusable(bucket, &e))?;
                return if text == ours.as_bytes() { Ok(()) } else { Err(foreign(bucket)) };
            }
            Err(object_store::Error::NotFound { .. }) => {}
            Err(e) => return Err(unusable(bucket, &e)),
        }
        let refuse = |message: String| Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message));
        if must_exist {
            let message = format!("{url} does not hold the parts of this data directory: there is no object {MARKER}");
            let hint = format!("It was looked for at {}. Check s3_endpoint and parts_url.", describe_server(bucket));
            return refuse(message).map_err(|error: Error| error.hint(hint));
        }
        if any {
            return refuse(format!("{url} holds parts, and no object {MARKER} tells whose they are"));
        }
        let options = PutOptions::from(PutMode::Create);
        match bucket.objects.put_opts(&marker, ours.clone().into(), options).await {
            // Somebody was faster.
            Err(object_store::Error::AlreadyExists { .. }) => {}
            Ok(_) => return Ok(()),
            // The store has no conditional writes. The next round reads the marker back.
            Err(e) if Fault::of(&e).is_some_and(|fault| fault.kind == Kind::Other) => {
                bucket.objects.put(&marker, ours.clone().into()).await.map_err(|e| unusable(bucket, &e))?;
            }
            Err(e) => return Err(unusable(bucket, &e)),
        }
    }
    Err(foreign(bucket))
}

fn foreign(bucket: &Bucket) -> Error {
    let message = format!("{} holds the parts of another data directory", bucket.url);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .hint("Give each data directory a prefix of its own in parts_url.")
}

fn describe_server(bucket: &Bucket) -> String {
    bucket.options.endpoint.clone().unwrap_or_else(|| format!("Amazon S3, region {}", bucket.options.region))
}

/// Why a start cannot use the bucket.
pub(super) fn unusable(bucket: &Bucket, e: &object_store::Error) -> Error {
    let at = describe_server(bucket);
    let Some(fault) = Fault::of(e) else {
        return Error::new(SqlState::IO_ERROR, format!("cannot use {} at {at}: {e}", bucket.url));
    };
    let hint = match fault.kind {
        Kind::NoBucket | Kind::Missing => "Create the bucket, or correct parts_url.",
        Kind::Denied => "Check s3_access_key, s3_secret_key and what the key may do.",
        Kind::Away => "Check s3_endpoint and that the server answers.",
        Kind::Other => "Check s3_endpoint, s3_region and s3_path_style.",
    };
    Error::new(SqlState::IO_ERROR, format!("cannot use {} at {at}: {}", bucket.url, fault.reason)).hint(hint)
}

/// Deletes the objects that are not `listed`, and ends uploads: what a crash left of flushes, loads and deletions. Only
/// before anybody writes, and after [`settle`]. Returns how many objects there were.
///
/// # Errors
/// Those of the bucket.
#[boxed]
pub async fn sweep(bucket: &Bucket, listed: &HashSet<String>) -> Result<usize> {
    match abort_uploads(bucket, FOLDER, &|_| true).await {
        Ok(0) => {}
        Ok(uploads) => tracing::info!(target: crate::LOG_TARGET, uploads, "gave up uploads that a crash cut off"),
        Err(e) => {
            tracing::warn!(target: crate::LOG_TARGET, error = %e, "uploads that a crash cut off may be left in the bucket")
        }
    }
    let mut found = bucket.objects.list(Some(&ObjectPath::from(FOLDER)));
    let mut orphans = Vec::new();
    while let Some(object) = found.next().await {
        let location = object?.location;
        if !listed.contains(location.as_ref()) {
            orphans.push(location);
        }
    }
    let paths = orphans.iter().map(ToString::to_string).collect::<Vec<_>>();
    // An orphan costs only space, so it must not prevent a start.
    if let Err(e) = delete_objects(&*bucket.objects, Some(bucket), &paths).await {
        tracing::warn!(
            target: crate::LOG_TARGET, objects = paths.len(), error = %e,
            "could not delete objects that the catalog does not list"
        );
        return Ok(0);
    }
    Ok(paths.len())
}

/// Deletes objects through `objects`, or one by one from `bucket` if that fails. A missing object is no error.
///
/// # Errors
/// 58030 from the store; some objects may be left.
#[boxed]
pub async fn delete_objects(objects: &dyn ObjectStore, bucket: Option<&Bucket>, paths: &[String]) -> Result<()> {
    if let Some(bucket) = bucket.filter(|_| !paths.is_empty()) {
        bucket.permit_change().await?;
    }
    let locations = paths.iter().map(|path| Ok(ObjectPath::parse(path)?)).collect::<Vec<_>>();
    let mut deleted = objects.delete_stream(futures::stream::iter(locations).boxed());
    while let Some(result) = deleted.next().await {
        let Err(e) = result else { continue };
        let kind = Fault::of(&e).map(|fault| fault.kind);
        match bucket {
            Some(bucket) if kind != Some(Kind::Away) => return bucket.delete_each(paths).await,
            _ if matches!(e, object_store::Error::NotFound { .. }) => {}
            _ => return Err(e.into()),
        }
    }
    Ok(())
}
