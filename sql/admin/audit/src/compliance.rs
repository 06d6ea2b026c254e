//! The findings of `sys.compliance_report()`: weak points of a tenant's configuration, each with its remedy.

use arrow::array::RecordBatch;
use serde::Deserialize;
use serde::de::IgnoredAny;
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived::list_bypassed_tables;
use sightline_context::masking::ColumnRules;
use sightline_context::protect::policy::{Policy, RowSecurity, has_bypass};
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::resolve::is_temporary;
use sightline_context::settings::find_audit_retention_us;
use sightline_context::stored::decode_value;
use sightline_storage::catalog::access::EVERYBODY;
use sightline_storage::catalog::definition::API_KEY_KIND;
use sightline_storage::catalog::{RoleDef, TableDef};
use sightline_storage::records::RecordKind;
use sightline_types::codec::datetime::US_PER_DAY;
use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, ObjectId};
use sightline_types::keywords::{quote_ident, quote_qualified};

use crate::log::may_read;

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15271\tsys\tcompliance_findings\tv
    severity:text     `high`, `medium` or `low`.
    finding:text      The name of the [check](audit.md#compliance-report), such as `no_backup`.
    object:text       The tenant, role, API key, table, view or column concerned.
    description:text  What is wrong, in a sentence.
    remedy:text       A statement or an instruction that corrects it.",
    build_rows,
    "The rows of `sys.compliance_report()`. For those who may read the audit log.",
);

/// The kinds of the definitions of authentication, which are stored and so never change.
const SECOND_FACTOR: &str = "second factor";
const NETWORK_ASSIGNMENT: &str = "network policy assignment";

/// Severity, name and description.
#[derive(Clone, Copy)]
struct Check(&'static str, &'static str, &'static str);

const TRUST: Check = Check("high", "trust_mode", "No superuser has a password, so local connections need none.");
const INACTIVE_POLICY: Check = Check("high", "inactive_policy", "The table has policies, but row security is off.");
const OPEN_PII: Check = Check("high", "unprotected_pii", "The column holds personal data, but has no mask or class.");
const OPEN_VIEW: Check =
    Check("high", "view_without_policies", "The row policies of its readers do not apply to the view.");
const PUBLIC_GRANT: Check = Check("medium", "public_privilege", "Every role has a privilege on the table.");
const NO_FACTOR: Check = Check("medium", "no_second_factor", "An administrator can log in with a password alone.");
const CREATE_ROLE: Check =
    Check("medium", "create_role", "The role can take over other roles of the database, including its administrators.");
const BYPASS: Check = Check("medium", "bypasses_policies", "Row policies do not apply to the role.");
const SHORT_RETENTION: Check =
    Check("medium", "short_audit_retention", "Audit events are retained for less than a year.");
const NO_BACKUP: Check = Check("medium", "no_backup", "The database has never been backed up.");
const PLAIN_BACKUP: Check = Check("medium", "unencrypted_backup", "An archive has no key, or no backup has one.");
const NO_ENCRYPTION: Check = Check("medium", "no_encryption", "Stored data is not encrypted, or not all of it yet.");
const ETERNAL_KEY: Check = Check("low", "key_without_expiry", "The API key never expires.");
const NO_NETWORK_POLICY: Check =
    Check("low", "no_network_policy", "No network policy restricts the database's clients.");

#[derive(Default)]
struct Findings(Vec<(Check, String, String)>);

impl Findings {
    fn add(&mut self, applies: bool, check: Check, object: &str, remedy: impl FnOnce() -> String) {
        if applies {
            self.0.push((check, object.to_owned(), remedy()));
        }
    }
}

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut findings = Findings::default();
    if may_read(&ctx.identity) {
        check_tenant(ctx, &mut findings);
        let operators = ctx.meta.roles.values().filter(|_| ctx.identity.superuser);
        for role in ctx.snapshot.catalog.roles.values().chain(operators) {
            check_role(ctx, role, &mut findings)?;
        }
        objects::tables(ctx).try_for_each(|table| check_table(ctx, table, &mut findings))?;
        check_views(ctx, &mut findings);
    }
    findings.0.sort_by_key(|(Check(severity, name, _), ..)| (*severity != "high", *severity != "medium", *name));
    relation.of(findings.0.into_iter().map(|(Check(severity, name, description), object, remedy)| {
        Ok(vec![severity.into(), name.into(), Value::from(object), description.into(), remedy.into()])
    }))
}

fn check_tenant(ctx: &QueryContext, findings: &mut Findings) {
    let Some(tenant) = ctx.meta.tenant(ctx.identity.tenant) else { return };
    let (meta, name) = (&ctx.meta, quote_ident(&tenant.name));
    let is_trusting = !meta.roles.values().any(|role| role.superuser && role.verifier.is_some());
    findings.add(is_trusting, TRUST, &tenant.name, || "Give a superuser a password.".to_owned());
    let is_short = find_audit_retention_us(&tenant.settings).is_some_and(|us| us < 365 * US_PER_DAY);
    findings.add(is_short, SHORT_RETENTION, &tenant.name, || format!("ALTER TENANT {name} RESET audit_retention"));
    let has_backup = ctx.snapshot.records.objects(RecordKind::Backup).next().is_some();
    findings.add(!has_backup, NO_BACKUP, &tenant.name, || format!("Run BACKUP TENANT {name} with an archive."));
    findings.add(has_backup && !has_encrypted_backups(ctx), PLAIN_BACKUP, &tenant.name, || {
        format!("Run BACKUP TENANT {name} with a key in a new location, and stop the archives without one.")
    });
    let mut parts = ctx.snapshot.tables.values().flat_map(|table| table.parts.iter());
    let is_plain = ctx.database.engine.encryption().is_none() || parts.any(|part| part.meta.key.is_none());
    findings.add(is_plain, NO_ENCRYPTION, &tenant.name, || {
        "Set encryption = true on all nodes, and watch sys.encryption.".to_owned()
    });
    let is_restricted = [0, tenant.id.0].into_iter().any(|subject| {
        let catalogs = [&meta.definitions, &ctx.snapshot.catalog.definitions];
        catalogs.into_iter().any(|all| all.list_subject(NETWORK_ASSIGNMENT, subject).next().is_some())
    });
    findings.add(!is_restricted, NO_NETWORK_POLICY, &tenant.name, || {
        format!("Create a network policy, and assign it with ALTER TENANT {name} SET network_policy.")
    });
}

/// A location that is no longer written does not count against an encrypted one, because its record outlives its files.
fn has_encrypted_backups(ctx: &QueryContext) -> bool {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Destination {
        is_encrypted: bool,
        archive: Option<IgnoredAny>,
    }
    let records = ctx.snapshot.records.of(RecordKind::Backup, ObjectId(0));
    let all = Vec::from_iter(records.filter_map(|(_, record)| decode_value::<Destination>(&record.value).ok()));
    all.iter().any(|found| found.is_encrypted) && all.iter().all(|found| found.is_encrypted || found.archive.is_none())
}

fn check_role(ctx: &QueryContext, role: &RoleDef, findings: &mut Findings) -> Result<()> {
    #[derive(Deserialize)]
    struct Factor {
        confirmed: bool,
    }
    #[derive(Deserialize)]
    struct Key {
        name: String,
        valid_until: Option<i64>,
    }
    let (catalog, name) = (&ctx.snapshot.catalog, quote_ident(&role.name));
    let definitions = if role.id.is_operator() { &ctx.meta.definitions } else { &catalog.definitions };
    let is_admin = role.superuser || ctx.identity_of(role.id)?.owner;
    let factor = definitions.list_subject(SECOND_FACTOR, role.id.0).next();
    let has_factor = factor.map(|found| decode_value::<Factor>(&found.value)).transpose()?.is_some_and(|f| f.confirmed);
    findings.add(is_admin && role.login && role.verifier.is_some() && !has_factor, NO_FACTOR, &role.name, || {
        "Enrol the role in TOTP, and give its tools API keys.".to_owned()
    });
    findings.add(role.create_role && !is_admin, CREATE_ROLE, &role.name, || format!("ALTER ROLE {name} NOCREATEROLE"));
    let bypasses = !role.superuser && has_bypass(&ctx.meta, catalog, role.id);
    findings.add(bypasses, BYPASS, &role.name, || format!("ALTER ROLE {name} NOBYPASSRLS"));
    for found in catalog.definitions.list_subject(API_KEY_KIND, role.id.0) {
        let key = decode_value::<Key>(&found.value)?;
        findings.add(key.valid_until.is_none(), ETERNAL_KEY, &key.name, || {
            "Replace it with a key that has VALID UNTIL.".to_owned()
        });
    }
    Ok(())
}

fn check_views(ctx: &QueryContext, findings: &mut Findings) {
    let catalog = &ctx.snapshot.catalog;
    for view in catalog.views.values() {
        let schema = objects::schema_name(ctx, view.schema.0).unwrap_or_default();
        let name = quote_qualified(schema, &view.name);
        let is_open = !is_temporary(schema) && !list_bypassed_tables(catalog, view).is_empty();
        findings.add(is_open, OPEN_VIEW, &name, || format!("ALTER VIEW {name} SET (security_invoker = true)"));
    }
}

fn check_table(ctx: &QueryContext, table: &TableDef, findings: &mut Findings) -> Result<()> {
    let (catalog, oid) = (&ctx.snapshot.catalog, table.id.0);
    let schema = objects::schema_name(ctx, table.schema.0).unwrap_or_default();
    let name = quote_qualified(schema, &table.name);
    let is_public = catalog.access.get(&oid).is_some_and(|access| access.lists().any(|acl| acl.names(EVERYBODY)));
    findings.add(is_public, PUBLIC_GRANT, &name, || format!("REVOKE ALL ON {name} FROM PUBLIC"));
    let is_inactive = !RowSecurity::of(catalog, oid).enabled && !Policy::list(catalog, Some(table.id))?.is_empty();
    findings.add(is_inactive, INACTIVE_POLICY, &name, || format!("ALTER TABLE {name} ENABLE ROW LEVEL SECURITY"));
    for rule in ColumnRules::load(catalog, table)?.columns {
        let Some(column) = table.column_by_id(ColumnId(rule.column)).map(|column| quote_ident(&column.name)) else {
            continue;
        };
        findings.add(rule.pii.is_some() && !rule.is_protected(), OPEN_PII, &format!("{name}.{column}"), || {
            format!("ALTER TABLE {name} ALTER COLUMN {column} SET (class = 'confidential')")
        });
    }
    Ok(())
}
