//! Privacy policies as they are stored, and whom they bind. A bound role reads a table only through noisy aggregates.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_types::error::{Error, Result};
use sightline_types::ids::{ObjectId, RoleId, TableId};
use sightline_types::privileges::denied;

use super::policy::{PUBLIC, is_owner};
use crate::identity::Identity;
use crate::query::QueryContext;
use crate::stored::{Stored, decode_value};

/// Its subject is the table. Amounts of epsilon are in millionths, so that they add up exactly.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PrivacyPolicy {
    /// The ID of the column that identifies a person.
    pub unit: u16,
    pub roles: Vec<u32>,
    pub epsilon: u64,
    pub budget: u64,
    /// None if the budget never renews.
    pub period_us: Option<i64>,
}

impl Stored for PrivacyPolicy {
    const KIND: &'static str = "privacy policy";
    const IS_RESTORED: bool = true;
}

/// A privacy policy as the catalog has it.
#[derive(Clone, Debug)]
pub struct TablePrivacy {
    pub id: u32,
    pub name: String,
    pub table: Arc<TableDef>,
    pub policy: PrivacyPolicy,
}

impl TablePrivacy {
    /// The policies of a table, or of all tables, by epsilon and name.
    ///
    /// # Errors
    /// XX001 if one is damaged.
    pub fn list(catalog: &TenantCatalog, table: Option<TableId>) -> Result<Vec<TablePrivacy>> {
        let (stored, mut all) = (catalog.definitions.list_kind(PrivacyPolicy::KIND), Vec::new());
        for definition in stored.filter(|definition| table.is_none_or(|table| table.0 == definition.subject)) {
            let Some(table) = catalog.table(TableId(definition.subject)).cloned() else { continue };
            let (name, policy) = (definition.name.clone(), decode_value(&definition.value)?);
            all.push(TablePrivacy { id: definition.id, name, table, policy });
        }
        all.sort_by_key(|found| found.policy.epsilon);
        Ok(all)
    }

    /// The policies that name a role.
    ///
    /// # Errors
    /// XX001 if one is damaged.
    pub fn list_naming(catalog: &TenantCatalog, role: RoleId) -> Result<Vec<TablePrivacy>> {
        let all = TablePrivacy::list(catalog, None)?.into_iter();
        Ok(all.filter(|found| found.policy.roles.contains(&role.0)).collect())
    }

    /// The first policy of a table, or of a partition's root, that binds one of the readers.
    ///
    /// # Errors
    /// XX001 if one is damaged.
    pub fn find(ctx: &QueryContext, table: TableId, readers: &[&Identity]) -> Result<Option<TablePrivacy>> {
        if !has_privacy_policies(ctx) {
            return Ok(None);
        }
        let catalog = &ctx.snapshot.catalog;
        let all = TablePrivacy::list(catalog, Some(catalog.find_root(table)))?;
        Ok(all.into_iter().find(|found| readers.iter().any(|reader| found.binds(reader))))
    }

    pub fn binds(&self, identity: &Identity) -> bool {
        !is_owner(identity, self.table.owner)
            && self.policy.roles.iter().any(|role| *role == PUBLIC || identity.roles.contains(&RoleId(*role)))
    }

    /// 42501 for any other use of the table.
    pub fn refuse_rows(&self) -> Error {
        denied("table", &self.table.name)
            .detail(format!("Privacy policy \"{}\" allows only noisy aggregates, and no writes.", self.name))
    }
}

pub fn has_privacy_policies(ctx: &QueryContext) -> bool {
    ctx.snapshot.catalog.definitions.list_kind(PrivacyPolicy::KIND).next().is_some()
}

/// Whether a privacy policy of any table binds the session's role.
pub fn is_bound_anywhere(ctx: &QueryContext) -> bool {
    !TablePrivacy::list(&ctx.snapshot.catalog, None)
        .is_ok_and(|all| all.iter().all(|found| !found.binds(&ctx.identity)))
}

/// Refuses a table if a privacy policy binds the session's role.
///
/// # Errors
/// 42501.
pub fn check_unbound(ctx: &QueryContext, table: TableId) -> Result<()> {
    TablePrivacy::find(ctx, table, &[&ctx.identity])?.map_or(Ok(()), |found| Err(found.refuse_rows()))
}

/// Whether the session's role must not learn how many rows a table has.
pub fn hides_row_count(ctx: &QueryContext, table: TableId) -> bool {
    let catalog = &ctx.snapshot.catalog;
    let is_derived = |def| crate::derived::check_private_inputs(ctx, def, &[&ctx.identity]).is_err();
    check_unbound(ctx, table).is_err() || catalog.object(ObjectId(table.0)).map(Arc::as_ref).is_some_and(is_derived)
}
