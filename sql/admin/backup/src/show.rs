//! SHOW BACKUPS: the bases of a location, and how far the archive continues each.

use sightline_context::catalog::rows::Value;
use sightline_types::error::{Result, SqlState};

use crate::cluster::ClusterBackup;
use crate::manifest::{ClusterManifest, Contents, Manifest, Point, name_base, name_cluster, name_segment};
use crate::reader::Timeline;
use crate::repository::Repository;
use crate::statement::Request;
use crate::status::convert_count;

/// What the manifests say about one base.
struct Description {
    tenant: Option<String>,
    restorable_until: Option<i64>,
    bytes: u64,
}

pub(crate) async fn list_backups(request: &Request<'_>, repository: &Repository) -> Result<Vec<Vec<Value>>> {
    if repository.source.is_of_tenant() {
        return list_bases(repository).await;
    }
    let mut rows = Vec::new();
    for at in Contents::list(repository).await?.clusters {
        let document = repository.read_document::<ClusterManifest>(&name_cluster(at)).await;
        let description = document.map(|d| Description { tenant: None, restorable_until: None, bytes: d.body.bytes });
        rows.push(build_row("cluster", at, description)?);
    }
    let newest = ClusterBackup::read(repository, None).await?;
    for tenant in newest.meta.tenants.values() {
        rows.extend(list_bases(&newest.open_tenant(&request.ctx.database, tenant, request.options).await?).await?);
    }
    Ok(rows)
}

async fn list_bases(repository: &Repository) -> Result<Vec<Vec<Value>>> {
    let (timeline, mut rows) = (Timeline::read(repository).await?, Vec::new());
    for base in &timeline.contents.bases {
        rows.push(build_row("tenant", base.at, describe_base(repository, &timeline, *base).await)?);
    }
    Ok(rows)
}

async fn describe_base(repository: &Repository, timeline: &Timeline, base: Point) -> Result<Description> {
    let manifest = repository.read_document::<Manifest>(&name_base(base)).await?.body;
    if let Some(chunk) = manifest.list_chunks().find(|chunk| !timeline.contents.files.contains_key(&chunk.file)) {
        return Err(repository.report_missing(&chunk.file));
    }
    let end = match timeline.contents.follow_segments(base.index).last() {
        Some(range) => repository.read_document::<Manifest>(&name_segment(*range)).await?.body.end,
        None => base,
    };
    let (restorable_until, bytes) = (Some(timeline.extend_coverage(end).max(base.at)), manifest.measure());
    Ok(Description { tenant: Some(manifest.name), restorable_until, bytes })
}

/// A damaged base is listed with its error, so that the others can still be found.
fn build_row(kind: &'static str, at: i64, description: Result<Description>) -> Result<Vec<Value>> {
    match description {
        Ok(Description { tenant, restorable_until: until, bytes }) => {
            Ok(vec![kind.into(), tenant.into(), at.into(), until.into(), convert_count(bytes), Value::Null])
        }
        Err(error) if error.code() == SqlState::DATA_CORRUPTED => {
            Ok(vec![kind.into(), Value::Null, at.into(), Value::Null, Value::Null, error.message().to_string().into()])
        }
        Err(error) => Err(error),
    }
}
