//! A member's answers to compute nodes.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use sightline_macros::boxed;
use sightline_parts::format::PartMessage;

use super::messages::{PartName, Request, Response};
use crate::backup::image::encode_catalog;
use crate::cluster::{no_majority, run_blocking};
use crate::engine::Engine;
use crate::error::{Error, Result, SqlState};
use crate::format::decode;
use crate::ids::{TableId, TenantId};
use crate::parts::Part;
use crate::snapshot::TenantSnapshot;

/// A response takes no further manifest entry from this size on.
const PARTS_BYTES_MAX: usize = 8 << 20;

/// Describes a tenant as of a read barrier, so that no part counts as listed after it was replaced.
///
/// # Errors
/// 55000 if a wanted part is not listed; 3D000; 57P03 unless this node holds the tenant and has a majority.
#[boxed]
pub async fn serve_request(engine: &Engine, request: &[u8]) -> Result<Bytes> {
    let request: Request = decode(request, "a request of a compute node")?;
    let tenant = TenantId(request.tenant);
    engine.barrier(&[engine.group(tenant)?]).await?;
    let (snapshot, grace) = (engine.snapshot(tenant)?, engine.cluster_parts().ok_or_else(no_majority)?.grace);
    run_blocking(move || Ok(describe_tenant(&snapshot, &request, grace)?.encode_to_vec().into())).await
}

fn describe_tenant(snapshot: &TenantSnapshot, request: &Request, grace: Duration) -> Result<Response> {
    let (mut parts, mut bytes) = (Vec::new(), 0);
    for name in &request.wanted {
        let unlisted = || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "a part is no longer listed");
        let part = PartMessage::new(&find_part(snapshot, name).ok_or_else(unlisted)?.meta)?;
        bytes += part.encoded_len();
        parts.push(part);
        if bytes >= PARTS_BYTES_MAX {
            break;
        }
    }
    Ok(Response {
        catalog: request.wants_catalog.then(|| encode_catalog(snapshot)),
        parts,
        is_listed: request.held.iter().map(|name| find_part(snapshot, name).is_some()).collect(),
        grace_ms: grace.as_millis() as u64,
    })
}

fn find_part<'a>(snapshot: &'a TenantSnapshot, name: &PartName) -> Option<&'a Arc<Part>> {
    snapshot.tables.get(&TableId(name.table))?.parts.find(&name.path)
}
