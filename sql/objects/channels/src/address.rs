//! Addresses below the setting `public_url`, for the links in messages.

use sightline_context::database::Database;
use sightline_lifecycle::work::tenant_name;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::snapshot::TenantSnapshot;
use url::Url;

/// None if the setting is empty.
pub fn find_public_url(database: &Database) -> Option<Url> {
    Url::parse(&database.configuration.get().find_parameter("public_url")?.value).ok()
}

/// The address with these further segments.
pub fn write_public_url(database: &Database, segments: &[&str]) -> Option<Url> {
    let mut url = find_public_url(database)?;
    url.path_segments_mut().ok()?.pop_if_empty().extend(segments);
    Some(url)
}

/// The console's page of an alert, schedule, dashboard or report. Whoever opens it must log in.
pub(crate) fn write_console_url(
    database: &Database,
    snapshot: &TenantSnapshot,
    def: &ObjectDef,
    filters: &[(String, String)],
) -> Option<String> {
    let quote = |part: &str| match part.contains(|c: char| c.is_whitespace() || ".,:?\"".contains(c)) {
        true => format!("\"{}\"", part.replace('"', "\"\"")),
        false => part.to_string(),
    };
    let name = format!("{}.{}", quote(&snapshot.catalog.schema(def.schema)?.name), quote(&def.name));
    let mut url = write_public_url(database, &["console", &format!("{}s", def.kind.noun()), &name])?;
    url.query_pairs_mut().append_pair("tenant", &tenant_name(database, snapshot.tenant)).extend_pairs(filters);
    Some(url.into())
}
