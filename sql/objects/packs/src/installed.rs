//! The record of an installed pack, which is dropped with its schema: in `sys.packs` and in dumps.

use std::sync::Arc;

use arrow::array::RecordBatch;
use serde::{Deserialize, Serialize};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::dump::{DumpStatements, DumpedStatement};
use sightline_context::catalog::objects::role_name;
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_context::stored::Stored;
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_storage::catalog::{SchemaDef, TableDef};
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use url::Url;

use crate::locale::Locale;
use crate::pack::Pack;

const SHAPE: &str = "15640\tsys\tpacks\tv
    name:name                 The pack's name.
    schema_name:name          The schema that it was installed in.
    locale:text               The language that it was installed in.
    installed_at:timestamptz  When `install_pack` ran.
    owner:name                The owner of the schema.
    generator:text            The schedule that adds sample data: `running` or `paused`; NULL if the role sees none.
    dashboard:name            Its main dashboard; NULL if the role sees none.
    path:text                 The URL path of that dashboard.
    description:text          What it contains, in its language; NULL for a pack unknown to this release.";
const GENERATOR: &str = "generator";

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct InstalledPack {
    pub(crate) name: String,
    pub(crate) locale: String,
    pub(crate) installed_us: i64,
}

impl Stored for InstalledPack {
    const KIND: &'static str = "pack";
    const IS_RESTORED: bool = true;
}

impl InstalledPack {
    pub(crate) fn store(&self, session: &mut Session, schema: &str) -> Result<()> {
        let ctx = session.write_context()?;
        let schema = names::schema(&ctx, schema)?;
        let op = self.put(&ctx.snapshot.catalog.definitions, schema.id.0, "");
        session.apply(authorize(&ctx.identity, Action::ChangeSchema(&schema))?, vec![op])
    }
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(SystemRelation::declare(
        Exposure::Nothing,
        SHAPE,
        build_rows,
        "The installed packs, in the schemas that the role may use.",
    ));
    registry.add(DumpStatements(list_statements));
}

fn list_packs(ctx: &QueryContext) -> Result<Vec<(&Arc<SchemaDef>, InstalledPack)>> {
    let (catalog, mut packs) = (&ctx.snapshot.catalog, Vec::new());
    for schema in catalog.schemas.values() {
        if let Some(pack) = InstalledPack::find(&catalog.definitions, schema.id.0, "")?
            && authorize(&ctx.identity, Action::UseSchema(schema)).is_ok()
        {
            packs.push((schema, pack));
        }
    }
    Ok(packs)
}

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(list_packs(ctx)?.into_iter().map(|(schema, installed)| {
        let find = |kind, name: &str| {
            let found = ctx.snapshot.catalog.objects_named(kind, schema.id, name);
            found.into_iter().find(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok())
        };
        // A later release may have installed a pack that this one does not know.
        let (pack, locale) = (Pack::find(&installed.name).ok(), Locale::parse(&installed.locale).unwrap_or_default());
        let dashboard = pack.and_then(|pack| pack.dashboard).filter(|name| find(ObjectKind::Dashboard, name).is_some());
        let generator = find(ObjectKind::Schedule, GENERATOR);
        Ok(vec![
            installed.name.into(),
            (&schema.name).into(),
            installed.locale.into(),
            installed.installed_us.into(),
            role_name(ctx, schema.owner.0).into_owned().into(),
            generator.map(|def| if def.paused.is_some() { "paused" } else { "running" }).into(),
            dashboard.into(),
            dashboard.map(|name| build_path(&ctx.identity.tenant_name, &schema.name, name)).into(),
            pack.map(|pack| locale.choose(pack.description)).into(),
        ])
    }))
}

fn build_path(tenant: &str, schema: &str, dashboard: &str) -> String {
    let mut url = Url::parse("http://host/dashboards").expect("a constant address");
    url.path_segments_mut().expect("it has a host").extend([tenant, &format!("{schema}.{dashboard}")]);
    url.path().to_string()
}

fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    if table.is_some() {
        return Ok(Vec::new());
    }
    let write = |(schema, pack): (&Arc<SchemaDef>, InstalledPack)| {
        let [name, schema, locale] = [&pack.name, &schema.name, &pack.locale].map(|text| literal(text));
        format!("CALL sys.restore_pack({name}, {schema}, {locale}, {})", pack.installed_us).into()
    };
    Ok(list_packs(ctx)?.into_iter().map(write).collect())
}
