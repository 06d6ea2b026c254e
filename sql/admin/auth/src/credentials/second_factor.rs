//! ALTER ROLE … ENROLL, CONFIRM and RESET TOTP.

use std::sync::Arc;

use arrow::array::AsArray;
use futures::TryStreamExt;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::stored::Stored;
use sightline_macros::boxed;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{change_meta, changes_node};
use sightline_storage::catalog::RoleDef;
use sightline_storage::command::Op;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};

use super::{Request, Rows, authorize_credentials, is_own_role, report_invalid};
use crate::factor::SecondFactor;

fn report_state(role: &RoleDef, state: &str) -> Error {
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("role \"{}\" {state}", role.name))
}

impl Request<'_> {
    /// The session's own role, and its unconfirmed factor. Nobody else may learn the secret.
    fn find_enrollment(&self, name: &str) -> Result<(Arc<RoleDef>, Allowed, Option<SecondFactor>)> {
        let role = self.find_role(name)?;
        if !is_own_role(&self.ctx, &role) {
            let message = format!("only role \"{}\" itself can enroll its second factor", role.name);
            return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message));
        }
        let allowed = authorize_credentials(&self.ctx, &role)?;
        if role.verifier.is_none() {
            return Err(report_state(&role, "has no password"));
        }
        let factor = SecondFactor::find(self.realm.definitions_of(role.id), role.id.0, "")?;
        if factor.as_ref().is_some_and(|factor| factor.confirmed) {
            return Err(report_state(&role, "already has a second factor")
                .hint("An administrator can remove it with ALTER ROLE … RESET TOTP."));
        }
        Ok((role, allowed, factor))
    }

    pub(super) async fn enroll_factor(&mut self, name: &str) -> Result<Rows> {
        let (role, allowed, _) = self.find_enrollment(name)?;
        let (factor, secret, uri) =
            SecondFactor::generate(&self.ctx.database, &self.realm, &role, &self.ctx.identity.tenant_name)?;
        let op = factor.put(self.realm.definitions_of(role.id), role.id.0, "");
        self.store_factor(&role, allowed, op).await?;
        Ok(vec![vec![secret.into(), uri.into()]])
    }

    pub(super) async fn confirm_factor(&mut self, name: &str, code: &str) -> Result<Rows> {
        let (role, allowed, factor) = self.find_enrollment(name)?;
        let missing = || report_state(&role, "has no second factor to confirm").hint("Use ALTER ROLE … ENROLL TOTP.");
        let mut factor = factor.ok_or_else(missing)?;
        let codes = factor.confirm(&self.ctx.database, &self.realm, role.id, code)?;
        let codes = codes.ok_or_else(|| report_invalid("the code is not valid").hint("Check the device's clock."))?;
        let op = factor.put(self.realm.definitions_of(role.id), role.id.0, "");
        self.store_factor(&role, allowed, op).await?;
        Ok(codes.into_iter().map(|code| vec![code.into()]).collect())
    }

    pub(super) async fn reset_factor(&mut self, name: &str) -> Result<()> {
        let role = self.find_role(name)?;
        let allowed = authorize(&self.ctx.identity, Action::ChangeRole(&role, &role))?;
        match self.realm.definitions_of(role.id).get(SecondFactor::KIND, role.id.0, "").map(|factor| factor.id) {
            Some(id) => self.store_factor(&role, allowed, Op::DropDefinition(id)).await,
            None => self.report_missing(&format!("second factor of role \"{}\"", role.name), true),
        }
    }

    async fn store_factor(&mut self, role: &RoleDef, allowed: Allowed, op: Op) -> Result<()> {
        if !role.id.is_operator() {
            return self.session.apply(allowed, vec![op]);
        }
        changes_node(self.session, "ALTER ROLE of an operator")?;
        change_meta(&self.ctx, allowed, vec![op]).await.map(drop)
    }
}

/// Runs ENROLL TOTP for the session's role. Returns the secret and its URI.
///
/// # Errors
/// Those of the statement.
#[boxed]
pub async fn enroll(session: &mut Session) -> Result<Vec<String>> {
    run_for_own_role(session, "ENROLL TOTP").await
}

/// Runs CONFIRM TOTP for the session's role. Returns the recovery codes.
///
/// # Errors
/// Those of the statement.
#[boxed]
pub async fn confirm(session: &mut Session, code: &str) -> Result<Vec<String>> {
    if !code.bytes().all(|byte| byte.is_ascii_digit() || byte == b' ') {
        return Err(report_invalid("the code is not valid"));
    }
    run_for_own_role(session, &format!("CONFIRM TOTP '{code}'")).await
}

/// Returns the values of the result, column after column.
async fn run_for_own_role(session: &mut Session, action: &str) -> Result<Vec<String>> {
    let sql = format!("ALTER ROLE {} {action}", ident(&session.identity().role_name));
    let Some(Answer::Rows { rows, .. }) = session.run_simple(&sql).await?.pop() else {
        return Err(Error::internal("a statement about a second factor returned no rows"));
    };
    let batches = rows.try_collect::<Vec<_>>().await?;
    let columns = batches.iter().flat_map(|batch| batch.columns());
    Ok(columns.flat_map(|column| column.as_string_view().iter().flatten().map(str::to_string)).collect())
}
