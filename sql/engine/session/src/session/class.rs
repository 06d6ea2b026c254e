//! What each statement is to scopes, claims, replicas, quotas and the audit log. A new variant of `Body` does not compile until it
//! is listed here.

use sightline_context::login::Scope;
use sightline_context::meter::Weight;
use sightline_syntax::parser::Body;
use sightline_syntax::parser::feature::credential::CredentialStatement;
use sightline_syntax::parser::feature::link::RevokeLink;
use sightline_syntax::parser::feature::preference::SetPreference;
use sightline_syntax::parser::feature::quota::QuotaStatement;
use sightline_syntax::parser::feature::{Audit, FeatureStatement};
use sightline_syntax::parser::maintain::Maintain;
use sightline_syntax::parser::notify::Notify;
use sightline_syntax::parser::object::Verb;
use sightline_syntax::parser::tenant::RoleStatement;
use sightline_types::object_kind::ObjectKind;

#[derive(Clone, Copy)]
pub(super) struct StatementClass {
    /// The scopes of API keys that may run it.
    pub(super) scopes: &'static [Scope],
    /// It can create a credential, or work that later runs as the role without the session's claims.
    pub(super) could_widen: bool,
    /// If it turns out to write there, it fails as in any read-only transaction.
    pub(super) runs_on_replica: bool,
    pub(super) weight: Weight,
    pub(super) audit: Audit,
}

const READING_SCOPES: &[Scope] = &[Scope::Read, Scope::Endpoints, Scope::Write, Scope::All];

const QUERY: StatementClass = StatementClass {
    scopes: &Scope::ALL,
    could_widen: false,
    runs_on_replica: true,
    weight: Weight::Query,
    audit: Audit::None,
};
const REQUEST: StatementClass = StatementClass { weight: Weight::Request, ..QUERY };
const INSERT: StatementClass = StatementClass {
    scopes: &[Scope::Ingest, Scope::Write, Scope::All],
    runs_on_replica: false,
    audit: Audit::Write,
    ..QUERY
};
const UPDATE: StatementClass = StatementClass { scopes: &[Scope::Write, Scope::All], ..INSERT };
const UTILITY: StatementClass = StatementClass { scopes: &[Scope::All], runs_on_replica: false, ..REQUEST };
const DEFINITION: StatementClass = StatementClass { audit: Audit::Change("ddl"), ..UTILITY };
const ADMINISTRATION: StatementClass = StatementClass { could_widen: true, ..DEFINITION };

/// The statements inside DO, EXECUTE or a function are classified when they run.
#[deny(clippy::wildcard_enum_match_arm)]
pub(super) fn classify_statement(body: &Body) -> StatementClass {
    match body {
        Body::Query(_)
        | Body::Explain(_)
        | Body::Do { .. }
        | Body::Execute { .. }
        | Body::Declare(_)
        | Body::Fetch(_) => QUERY,
        Body::Set(_)
        | Body::Show(_)
        | Body::Reset(_)
        | Body::Discard(_)
        | Body::Deallocate(_)
        | Body::Close(_)
        | Body::Transaction(_) => StatementClass { weight: Weight::Free, ..QUERY },
        Body::Prepare { .. } | Body::Nothing(_) | Body::SetConstraints(_) | Body::Unsupported(..) => REQUEST,
        Body::Lock(lock) if lock.shared => REQUEST,
        Body::Lock(_) => StatementClass { scopes: UPDATE.scopes, ..UTILITY },
        Body::Notify(Notify::Unlisten(_)) => StatementClass { scopes: READING_SCOPES, ..REQUEST },
        Body::Notify(_) => StatementClass { scopes: READING_SCOPES, ..UTILITY },
        Body::Copy(copy) if copy.from => StatementClass { runs_on_replica: true, ..INSERT },
        Body::Copy(_) => StatementClass { scopes: READING_SCOPES, audit: Audit::Always("export"), ..QUERY },
        Body::Insert(_) | Body::Load(_) => INSERT,
        Body::Change(_) | Body::Merge(_) | Body::Chain(_) => UPDATE,
        Body::Truncate(_) => StatementClass { scopes: UPDATE.scopes, ..DEFINITION },
        Body::Function(_) => StatementClass { weight: Weight::Query, ..UTILITY },
        Body::Maintain(Maintain::DropPartition { .. }) => StatementClass { audit: Audit::Always("ddl"), ..UTILITY },
        Body::Maintain(_) => UTILITY,
        Body::CreateTable(table) if table.query.is_some() || table.execute.is_some() => {
            StatementClass { weight: Weight::Query, ..DEFINITION }
        }
        Body::CreateTable(_)
        | Body::CreateView(_)
        | Body::AlterTable(_)
        | Body::Rename(_)
        | Body::Drop(_)
        | Body::CreateSequence(_)
        | Body::AlterSequence(_)
        | Body::CreateType(_)
        | Body::AlterType(_)
        | Body::CreateDomain(_)
        | Body::AlterDomain(_)
        | Body::Schema(_)
        | Body::Extension(_)
        | Body::DropExtension(_)
        | Body::Index(_)
        | Body::Comment(_) => DEFINITION,
        Body::Access(_) => StatementClass { audit: Audit::Change("grant"), ..DEFINITION },
        Body::Role(statement) => {
            let event = if matches!(**statement, RoleStatement::Grant { .. }) { "grant" } else { "role" };
            StatementClass { audit: Audit::Change(event), ..ADMINISTRATION }
        }
        Body::Tenant(_) | Body::Cluster(_) | Body::Restore(_) => ADMINISTRATION,
        Body::Object(statement) => classify_object(statement.kind, &statement.verb),
        Body::Feature(statement) => classify_feature(statement.as_ref()),
    }
}

/// A new kind or verb is audited, and refused to a session with claims.
fn classify_object(kind: ObjectKind, verb: &Verb) -> StatementClass {
    let audit = match verb {
        Verb::DryRun { .. } => Audit::None,
        Verb::Execute { .. } | Verb::Refresh { .. } => Audit::Write,
        _ => DEFINITION.audit,
    };
    let could_widen = !matches!(kind, ObjectKind::Chart | ObjectKind::Dashboard | ObjectKind::Report);
    StatementClass { audit, could_widen, ..DEFINITION }
}

/// The statement of a new feature is refused to a session with claims.
fn classify_feature(statement: &dyn FeatureStatement) -> StatementClass {
    let audit = statement.audit_event();
    if statement.inserts_rows() {
        return StatementClass { audit, ..INSERT };
    }
    // Nobody is locked out of lifting a quota.
    let weight = if statement.downcast::<QuotaStatement>().is_some() { Weight::Free } else { Weight::Request };
    // These only end a credential, and check themselves whose it is.
    let is_revocation = statement.downcast::<RevokeLink>().is_some()
        || matches!(statement.downcast::<CredentialStatement>(), Some(CredentialStatement::DropSession { .. }));
    let is_personal = statement.downcast::<SetPreference>().is_some();
    StatementClass { audit, weight, could_widen: !is_revocation && !is_personal, ..ADMINISTRATION }
}
