//! The SQL surface of credentials: statements, and relations of `sys`.

mod api_key;
mod relations;
pub mod second_factor;

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::rows::{Value, batch};
use sightline_context::login::{External, end_sessions_of};
use sightline_context::query::QueryContext;
use sightline_context::registry::Registry;
use sightline_context::stored::Stored;
use sightline_session::answer::{Answer, RowsTag};
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::RoleDef;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::credential::{CredentialStatement, Options, UnboundKey};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(crate) use self::api_key::parse_scope;
use crate::realm::Realm;
use crate::registration::{Registration, is_administrative};
use crate::sessions::{find_live, put_session};

const MEMBERS_DEFAULT: u32 = 1000;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| downcast_statement(statement).is_some(),
        run: |session, statement| Box::pin(run(session, statement)),
        columns: |statement| list_columns(downcast_statement(statement)?),
    });
    relations::RELATIONS.into_iter().for_each(|relation| registry.add(relation));
}

fn downcast_statement(statement: &dyn FeatureStatement) -> Option<&CredentialStatement> {
    statement.downcast().or_else(|| statement.downcast::<UnboundKey>().map(|unbound| &unbound.statement))
}

fn list_columns(statement: &CredentialStatement) -> Option<Arc<[Column]>> {
    let names: &[&str] = match statement {
        CredentialStatement::CreateKey(_) => &["key_id", "key"],
        CredentialStatement::EnrollTotp { .. } => &["secret", "uri"],
        CredentialStatement::ConfirmTotp { .. } => &["recovery_code"],
        _ => return None,
    };
    Some(
        names
            .iter()
            .map(|name| Column { name: (*name).to_string(), ty: SqlType::Text, table: 0, number: 0, collation: None })
            .collect(),
    )
}

/// The state that a statement works on.
struct Request<'a> {
    session: &'a mut Session,
    ctx: Arc<QueryContext>,
    realm: Realm,
}

async fn run(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let statement: &CredentialStatement = statement.downcast().expect("the handler was chosen by the type");
    session.writable()?;
    let ctx = session.write_context()?;
    let mut request = Request { realm: Realm::of_statement(&ctx), ctx, session };
    let rows = match statement {
        CredentialStatement::CreateKey(create) => request.create_key(create)?,
        CredentialStatement::AlterKey { key, if_exists } => request.alter_key(key, *if_exists).map(|()| Vec::new())?,
        CredentialStatement::EnrollTotp { role } => request.enroll_factor(role).await?,
        CredentialStatement::ConfirmTotp { role, code } => request.confirm_factor(role, code.reveal()).await?,
        CredentialStatement::ResetTotp { role } => request.reset_factor(role).await.map(|()| Vec::new())?,
        CredentialStatement::DropKey { name, role, if_exists } => {
            request.drop_key(name, role.as_deref(), *if_exists).map(|()| Vec::new())?
        }
        CredentialStatement::DropSession { id, if_exists } => {
            request.drop_session(id, *if_exists).map(|()| Vec::new())?
        }
        CredentialStatement::DropSessions { role } => request.drop_sessions(role).map(|()| Vec::new())?,
        CredentialStatement::EnableRegistration { role, options } => {
            request.set_registration(Some((role, options))).map(|()| Vec::new())?
        }
        CredentialStatement::DisableRegistration => request.set_registration(None).map(|()| Vec::new())?,
    };
    let Some(columns) = list_columns(statement) else { return Ok(done(statement.command())) };
    let rows = batch(columns.iter().map(|column| (column.name.as_str(), &column.ty)), rows)?;
    let (rows, tag) = (Box::pin(futures::stream::iter([Ok(rows)])), RowsTag::Fixed(statement.command().to_string()));
    Ok(Answer::Rows { columns, rows, tag })
}

type Rows = Vec<Vec<Value>>;

/// Whether the session has logged in as the role. SET ROLE does not count: a credential would outlive the membership.
fn is_own_role(ctx: &QueryContext, role: &RoleDef) -> bool {
    role.id == ctx.identity.role && role.name == ctx.identity.session_user && ctx.login().provider.is_none()
}

/// A role manages its own credentials, and so does whoever may alter it.
fn authorize_credentials(ctx: &QueryContext, role: &RoleDef) -> Result<Allowed> {
    let action = if is_own_role(ctx, role) { Action::ChangePassword(role) } else { Action::ChangeRole(role, role) };
    authorize(&ctx.identity, action)
}

/// A user of an identity provider also manages its own sessions.
fn authorize_session(ctx: &QueryContext, role: &RoleDef, user: Option<&External>) -> Result<Allowed> {
    match user {
        Some(_) if user == ctx.login().provider.as_ref() => authorize(&ctx.identity, Action::OwnSession),
        Some(_) => authorize(&ctx.identity, Action::ChangeRole(role, role)),
        None => authorize_credentials(ctx, role),
    }
}

pub(crate) fn report_invalid(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message.into())
}

/// The values of the options with these names.
fn read_options<'a, const N: usize>(options: &'a Options, names: [&str; N]) -> Result<[Option<&'a str>; N]> {
    let mut values = [None; N];
    for (name, value) in options {
        let unknown =
            || report_invalid(format!("unrecognized option \"{name}\"")).hint(format!("Use {}.", names.join(" or ")));
        let at = names.iter().position(|known| known == name).ok_or_else(unknown)?;
        let value = value.as_deref().ok_or_else(|| report_invalid(format!("option \"{name}\" requires a value")))?;
        if values[at].replace(value).is_some() {
            return Err(report_invalid(format!("option \"{name}\" is given more than once")));
        }
    }
    Ok(values)
}

impl Request<'_> {
    fn find_role(&self, name: &str) -> Result<Arc<RoleDef>> {
        let name = match name {
            "current_user" | "current_role" => &self.ctx.identity.role_name,
            "session_user" => &self.ctx.identity.session_user,
            _ => name,
        };
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("role \"{name}\" does not exist"));
        self.realm.find_role(name).ok_or_else(missing)
    }

    fn report_missing(&mut self, what: &str, if_exists: bool) -> Result<()> {
        if !if_exists {
            return Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("{what} does not exist")));
        }
        self.session.notice(Notice::new(SqlState::new("00000"), format!("{what} does not exist, skipping")));
        Ok(())
    }

    fn drop_session(&mut self, id: &str, if_exists: bool) -> Result<()> {
        let (login, mut found) = (self.ctx.login(), find_live(&self.realm, id)?);
        if login.provider.is_none() {
            login.require_unnarrowed("DROP SESSION")?;
        } else if login.is_narrowed() && !self.ctx.identity.owner {
            found = found.filter(|(record, _)| record.provider == login.provider);
        }
        match found.and_then(|(record, proof)| authorize_session(&self.ctx, &proof.role, record.provider.as_ref()).ok())
        {
            Some(allowed) => self.session.apply(allowed, vec![put_session(&self.realm, id, None)]),
            None => self.report_missing(&format!("session \"{id}\""), if_exists),
        }
    }

    fn drop_sessions(&mut self, role: &str) -> Result<()> {
        let role = self.find_role(role)?;
        let allowed = authorize_credentials(&self.ctx, &role)?;
        self.session.apply(allowed, end_sessions_of(&self.realm.snapshot.records, role.id))
    }

    fn authorize_owner(&self, action: &str) -> Result<Allowed> {
        let identity = &self.ctx.identity;
        if !identity.owner && !identity.superuser {
            let message = format!("must be owner of database {} to {action}", identity.tenant_name);
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        }
        authorize(identity, Action::OwnSession)
    }

    fn set_registration(&mut self, wanted: Option<(&String, &Options)>) -> Result<()> {
        let allowed = self.authorize_owner("change registration")?;
        let definitions = &self.realm.snapshot.catalog.definitions;
        let (mut ops, mut subject) = (Vec::new(), None);
        if let Some((role, options)) = wanted {
            let (role, [limit]) = (self.find_role(role)?, read_options(options, ["max_members"])?);
            if is_administrative(&self.realm, &role) {
                return Err(report_invalid(format!("role \"{}\" is too powerful for registration", role.name))
                    .hint("Name a role of the tenant that cannot manage the tenant, roles or server files."));
            }
            let max_members = limit.map_or(Some(MEMBERS_DEFAULT), |text| text.parse().ok().filter(|n| *n > 0));
            let max_members = max_members.ok_or_else(|| report_invalid("max_members must be a positive integer"))?;
            ops.push(Registration { max_members }.put(definitions, role.id.0, ""));
            subject = Some(role.id.0);
        }
        let others = definitions.list_kind(Registration::KIND).filter(|old| Some(old.subject) != subject);
        ops.extend(others.map(|old| Op::DropDefinition(old.id)));
        self.session.apply(allowed, ops)
    }
}
