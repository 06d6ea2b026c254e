//! What the path of a part says about it, and how peers identify its file.

use sightline_catalog::tenant::find_tenant_group;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{DATA_GROUPS, GroupId, META_GROUP, TenantId};

use crate::PartMeta;
use crate::store::object_path;

/// The longest path that is accepted from a peer, in bytes.
const PATH_BYTES_MAX: usize = 4096;
/// The hexadecimal digits of the uuid in a part's name, and of the lease's id that may follow it.
const UUID_DIGITS: usize = 32;
const LEASE_DIGITS: usize = 16;

/// The tenure that wrote a part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    pub group: GroupId,
    pub term: u64,
}

impl Origin {
    /// Parses `cold/{tenant}/{table}/{partition}/{first}-{last}-{uuid}[-t{term}[-g{group}]].parquet`; none for any other path.
    pub fn parse(path: &str) -> Option<Origin> {
        // The store escapes `.`, `..` and control characters, and drops empty segments.
        if path.len() > PATH_BYTES_MAX || object_path(path).as_ref() != path {
            return None;
        }
        let group = find_group(path)?;
        let mut segments = path.strip_prefix("cold/")?.strip_suffix(".parquet")?.split('/');
        segments.next()?;
        segments.next()?.parse::<u32>().ok()?;
        let mut fields = segments.next_back()?.split('-');
        let is_hex = |field: &str| !field.is_empty() && field.bytes().all(|b| b.is_ascii_hexdigit());
        if !(0..3).all(|_| fields.next().is_some_and(is_hex)) {
            return None;
        }
        let term = match fields.next() {
            Some(field) => field.strip_prefix('t')?.parse().ok()?,
            None => 1,
        };
        let is_whole = fields.next().is_none_or(|field| field.starts_with('g')) && fields.next().is_none();
        is_whole.then_some(Origin { group, term })
    }

    /// Completes the path of a new part. It names the group only if that is not the one in which its tenant was created.
    pub(super) fn name_part(self, stem: &str) -> String {
        let Origin { group, term } = self;
        match group == META_GROUP || find_group(stem) == Some(group) {
            true => format!("{stem}-t{term}.parquet"),
            false => format!("{stem}-t{term}-g{group}.parquet"),
        }
    }
}

/// The only group that ever lists a part. The path tells, because the catalog has no record of a dropped tenant.
pub fn find_group(path: &str) -> Option<GroupId> {
    let tenant = find_tenant(path)?;
    let last_field = path.strip_suffix(".parquet").and_then(|stem| stem.rsplit('-').next());
    match last_field.and_then(|field| field.strip_prefix('g')) {
        Some(group) => group.parse().ok().filter(|group| (1..=DATA_GROUPS).contains(group)).map(GroupId),
        None => Some(find_tenant_group(tenant.0)),
    }
}

pub fn find_tenant(path: &str) -> Option<TenantId> {
    let (tenant, _) = path.strip_prefix("cold/")?.split_once('/')?;
    tenant.parse().ok().map(TenantId)
}

/// The id of the [lease](super::lease) under which a part was written.
pub fn find_lease(path: &str) -> Option<u64> {
    let random = path.rsplit('/').next()?.split('-').nth(2)?;
    u64::from_str_radix(random.get(UUID_DIGITS..).filter(|id| id.len() == LEASE_DIGITS)?, 16).ok()
}

/// The file of a part, with what is needed to verify a copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartId {
    pub path: String,
    pub size: u64,
    pub crc32: u32,
}

impl From<&PartMeta> for PartId {
    fn from(meta: &PartMeta) -> PartId {
        PartId { path: meta.path.clone(), size: meta.size, crc32: meta.crc32 }
    }
}

pub fn is_part_path(path: &str) -> bool {
    Origin::parse(path).is_some()
}

pub(super) fn parse_path(path: &str) -> Result<Origin> {
    Origin::parse(path).ok_or_else(|| Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid path of a part"))
}
