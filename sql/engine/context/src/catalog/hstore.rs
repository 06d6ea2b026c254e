//! Whether and where the catalog shows `hstore`.
//!
//! The type always works. But a driver that finds it in `pg_type` starts to send every map as an `hstore`, so a tenant sees it there
//! only once it has created the extension or a column of the type.

use std::sync::Arc;

use sightline_storage::catalog::definition::EXTENSION_KIND;
use sightline_storage::catalog::{Definition, TenantCatalog, TypeBody};
use sightline_types::extension::ExtensionType::Hstore;
use sightline_types::ids::{PG_CATALOG, SchemaId};
use sightline_types::sql_type::SqlType;

/// That of the type and of its extension.
pub const NAME: &str = "hstore";

/// The OIDs of the type and of its array.
pub fn list_oids() -> [u32; 2] {
    [Hstore.oid(), Hstore.array_oid()]
}

/// What CREATE EXTENSION has stored.
pub fn find_extension(catalog: &TenantCatalog) -> Option<&Arc<Definition>> {
    catalog.definitions.list_kind(EXTENSION_KIND).find(|definition| definition.name == NAME)
}

/// The schema in which the type is listed, if it is.
pub fn find_schema(catalog: &TenantCatalog) -> Option<SchemaId> {
    let created = find_extension(catalog).map(|extension| SchemaId(extension.subject));
    created.or_else(|| find_dependent(catalog).map(|_| PG_CATALOG))
}

/// Describes a table, view or type that is made of `hstore`.
pub fn find_dependent(catalog: &TenantCatalog) -> Option<String> {
    let uses = |ty: &SqlType| ty.contains_extension_where(|ty| ty == Hstore);
    let tables = catalog.tables.values().filter(|table| table.columns.iter().any(|column| uses(&column.ty)));
    let views = catalog.views.values().filter(|view| view.columns.iter().any(|(_, ty)| uses(ty)));
    let types = catalog.types.values().filter(|def| match &def.body {
        TypeBody::Enum(_) => false,
        TypeBody::Domain(domain) => uses(&domain.base),
        TypeBody::Composite(fields) => fields.iter().any(|(_, ty)| uses(ty)),
    });
    let relations = tables.map(|table| ("table", &table.name)).chain(views.map(|view| ("view", &view.name)));
    relations.chain(types.map(|def| ("type", &def.name))).next().map(|(noun, name)| format!("{noun} {name}"))
}
