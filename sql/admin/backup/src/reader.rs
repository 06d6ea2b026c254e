//! Rebuilds the state of a tenant from a base and the archive that follows it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use sightline_storage::backup::{BaseLoader, ByteStream, PartId, PartSource, Replay};
use sightline_storage::budget::Holder;
use sightline_storage::catalog::TenantDef;
use sightline_storage::engine::Engine;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::ledger::{LedgerCopy, read_ledger};
use crate::manifest::{
    Contents, LATEST_ARCHIVE, LATEST_BASE, Manifest, Point, Range, decode_catalog, name_base, name_segment, show_time,
};
use crate::progress::Progress;
use crate::repository::{Blob, Document, Repository, Source, measure_blob};
use crate::secrets::SecretValues;
use crate::writer::{CHUNKS_IN_FLIGHT, StoredParts};

/// The most bytes of a chunk of a base, or of a segment. Each is decoded in memory.
const DATA_BYTES_MAX: u64 = 1 << 30;

/// Which state to rebuild.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    Latest,
    /// The state at this time, which the backup must cover.
    Exactly(i64),
    /// The newest state that the backup has up to this time.
    AtMost(i64),
}

impl Target {
    fn get_time(self) -> i64 {
        match self {
            Target::Latest => i64::MAX,
            Target::Exactly(at) | Target::AtMost(at) => at,
        }
    }
}

/// A past state of a tenant, and what its manifests say.
pub(crate) struct Recovered {
    pub(crate) replay: Replay,
    pub(crate) parts: PartReader,
    /// The time that the state is of.
    pub(crate) at: i64,
    pub(crate) tenant: TenantDef,
    /// Every name that it had in the manifests.
    pub(crate) names: Vec<String>,
    pub(crate) operators: BTreeMap<u32, String>,
    pub(crate) server_kinds: BTreeSet<String>,
    pub(crate) secrets: SecretValues,
    pub(crate) ledger: LedgerCopy,
    /// Whether this server's secret key signed every manifest.
    pub(crate) is_signed: bool,
}

/// The manifests of a location, and the newest points that were written to it.
pub(crate) struct Timeline {
    pub(crate) contents: Contents,
    latest: Vec<Point>,
}

impl Timeline {
    pub(crate) async fn read(repository: &Repository) -> Result<Timeline> {
        // Before the listing, which then has every manifest that these points imply.
        let mut latest = Vec::new();
        for file in [LATEST_BASE, LATEST_ARCHIVE] {
            latest.extend(repository.find_document::<Point>(file).await?.map(|document| document.body));
        }
        Ok(Timeline { contents: Contents::list(repository).await?, latest })
    }

    /// The last time at which the tenant is known to have been in the state of `end`.
    pub(crate) fn extend_coverage(&self, end: Point) -> i64 {
        self.latest.iter().filter(|point| point.index <= end.index).map(|point| point.at).fold(end.at, i64::max)
    }

    fn has_later_changes(&self, index: u64) -> bool {
        self.latest.iter().any(|point| point.index > index) || self.contents.segments.iter().any(|r| r.through > index)
    }
}

pub(crate) async fn recover(
    engine: &Arc<Engine>,
    repository: &Repository,
    target: Target,
    progress: &Progress,
) -> Result<Recovered> {
    let (timeline, until) = (Timeline::read(repository).await?, target.get_time());
    let base = choose_base(repository, &timeline, until)?;
    let mut recovered = load_base(engine, repository, base, progress).await?;
    let (mut end, chain) = (base, timeline.contents.follow_segments(base.index));
    progress.start_phase("replaying the archive", 0);
    let read = |range: Range| async move {
        let document = repository.read_document::<Manifest>(&name_segment(range)).await?;
        let data = read_data(engine, repository, &document.body.data.concat()).await?;
        Ok::<_, Error>((range, document, data))
    };
    let mut segments = stream::iter(chain).map(read).buffered(CHUNKS_IN_FLIGHT);
    while end.at < until
        && let Some((range, Document { body: manifest, is_signed }, data)) = segments.try_next().await?
    {
        progress.advance(data.len() as u64);
        let file = name_segment(range);
        let is_whole = recovered.replay.add_segment(data, until).await.map_err(|e| name_file(repository, &file, e))?;
        if is_whole {
            recovered.tenant = read_tenant(repository, &file, &manifest)?;
        }
        end = Point { at: if is_whole { manifest.end.at.max(end.at) } else { until }, index: range.through };
        recovered.add_manifest(manifest, is_signed);
    }
    recovered.at = timeline.extend_coverage(end).min(until);
    check_coverage(repository, &timeline, target, Point { at: recovered.at, index: end.index })?;
    Ok(recovered)
}

fn choose_base(repository: &Repository, timeline: &Timeline, until: i64) -> Result<Point> {
    let (name, bases) = (&repository.location.name, &timeline.contents.bases);
    let Some(oldest) = bases.first() else {
        return Err(Error::new(SqlState::DATA_CORRUPTED, format!("backup \"{name}\" is incomplete: it has no base"))
            .detail("BACKUP did not finish, or its manifest was removed."));
    };
    let found = bases.iter().rfind(|base| base.at <= until).copied();
    found
        .ok_or_else(|| report_uncovered(name, until).detail(format!("Its oldest base is of {}.", show_time(oldest.at))))
}

fn check_coverage(repository: &Repository, timeline: &Timeline, target: Target, end: Point) -> Result<()> {
    let (name, until) = (&repository.location.name, target.get_time());
    if end.at >= until {
        return Ok(());
    }
    let next_base = timeline.contents.bases.iter().find(|base| base.at > until);
    let (covered, hint) = (show_time(end.at), "SHOW BACKUPS lists the times that can be restored.");
    if next_base.is_none() && timeline.has_later_changes(end.index) {
        let message =
            format!("backup \"{name}\" is incomplete: the manifest that follows index {} is missing", end.index);
        return Err(Error::new(SqlState::DATA_CORRUPTED, message).hint(format!("AS OF '{covered}' can be restored.")));
    }
    match (target, next_base) {
        (Target::Latest | Target::AtMost(_), _) => Ok(()),
        (Target::Exactly(_), None) => {
            let hint = format!("{hint} If an archive is running, try again after its next interval.");
            Err(report_uncovered(name, until).detail(format!("It ends at {covered}.")).hint(hint))
        }
        (Target::Exactly(_), Some(next)) => {
            let detail = format!("It has no archive between {covered} and {}.", show_time(next.at));
            Err(report_uncovered(name, until).detail(detail).hint(hint))
        }
    }
}

pub(crate) fn report_uncovered(location: &str, at: i64) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("backup \"{location}\" does not cover {}", show_time(at)))
}

async fn load_base(
    engine: &Arc<Engine>,
    repository: &Repository,
    base: Point,
    progress: &Progress,
) -> Result<Recovered> {
    let file = name_base(base);
    let Document { body: manifest, is_signed } = repository.read_document::<Manifest>(&file).await?;
    let tenant = read_tenant(repository, &file, &manifest)?;
    progress.set_object(&tenant.name);
    progress.start_phase("reading the base", measure_blob(&manifest.data.concat()));
    let mut loader = BaseLoader::new(engine);
    for blob in &manifest.data {
        let data = read_data(engine, repository, blob).await?;
        progress.advance(measure_blob(blob));
        loader.add_chunk(data).await.map_err(|e| name_file(repository, &file, e))?;
    }
    let mut recovered = Recovered {
        replay: loader.finish().await.map_err(|e| name_file(repository, &file, e))?,
        parts: PartReader { repository: repository.clone(), blobs: StoredParts::new(), progress: progress.clone() },
        at: base.at,
        tenant,
        names: Vec::new(),
        operators: BTreeMap::new(),
        server_kinds: BTreeSet::new(),
        secrets: SecretValues::new(),
        ledger: read_ledger(repository).await?,
        is_signed,
    };
    recovered.add_manifest(manifest, is_signed);
    Ok(recovered)
}

fn read_tenant(repository: &Repository, file: &str, manifest: &Manifest) -> Result<TenantDef> {
    let meta = decode_catalog(repository, file, &manifest.meta)?;
    let tenant = meta.tenants.values().find(|tenant| Source::of_tenant(tenant) == repository.source);
    tenant
        .map(|tenant| TenantDef::clone(tenant))
        .ok_or_else(|| repository.report_damage(file, "belongs to another tenant"))
}

async fn read_data(engine: &Engine, repository: &Repository, blob: &Blob) -> Result<Bytes> {
    let size = measure_blob(blob);
    let memory = (size <= DATA_BYTES_MAX).then(|| engine.memory().try_hold(Holder::Loads, size));
    let _memory = memory.flatten().ok_or_else(|| {
        Error::new(SqlState::OUT_OF_MEMORY, "out of memory").detail(format!("A file of the backup needs {size} bytes."))
    })?;
    let mut data = Vec::new();
    for chunk in blob {
        data.extend_from_slice(&repository.read_chunk(chunk.clone()).await?);
    }
    Ok(data.into())
}

/// Adds the names of the backup and the manifest to an error about their contents.
fn name_file(repository: &Repository, file: &str, error: Error) -> Error {
    if error.code() != SqlState::DATA_CORRUPTED {
        return error;
    }
    let detail = error.get_detail().unwrap_or(error.message()).to_string();
    repository.report_damage(file, "lists invalid data").detail(detail)
}

impl Recovered {
    fn add_manifest(&mut self, manifest: Manifest, is_signed: bool) {
        self.is_signed &= is_signed;
        self.parts.blobs.extend(manifest.parts);
        self.operators.extend(manifest.operators);
        self.server_kinds = manifest.server_kinds;
        self.secrets.extend(manifest.secrets);
        if !self.names.contains(&manifest.name) {
            self.names.push(manifest.name);
        }
    }

    /// The tenant that its secrets can be opened for with this server's key.
    pub(crate) fn get_sealing_tenant(&self) -> Option<TenantId> {
        self.is_signed.then_some(self.tenant.id)
    }
}

/// Reads the copies of parts, and counts their bytes as progress.
pub(crate) struct PartReader {
    pub(crate) repository: Repository,
    blobs: StoredParts,
    progress: Progress,
}

#[async_trait]
impl PartSource for PartReader {
    async fn open(&self, part: &PartId) -> Result<ByteStream> {
        let blob = self.blobs.get(&part.path).ok_or_else(|| self.repository.report_missing(&part.path))?;
        let (repository, progress) = (self.repository.clone(), self.progress.clone());
        let read = move |chunk| {
            let repository = repository.clone();
            async move { repository.read_chunk(chunk).await }
        };
        let pieces = stream::iter(blob.clone()).then(read);
        Ok(pieces.inspect_ok(move |piece| progress.advance(piece.len() as u64)).boxed())
    }
}
