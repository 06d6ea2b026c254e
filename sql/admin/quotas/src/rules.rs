//! Finds the quotas that apply to a role.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use serde::{Deserialize, Serialize};
use sightline_context::authorize::members::roles_of;
use sightline_context::meter::Metric;
use sightline_context::stored::{Stored, decode_value};
use sightline_storage::catalog::{Definitions, MetaCatalog, RoleDef, TenantCatalog};
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, TenantId};

use crate::client::{Client, Share};
use crate::definition::{Key, Period, Quota, Resource};

#[derive(Debug)]
pub(crate) struct NamedQuota {
    pub(crate) name: Arc<str>,
    pub(crate) quota: Quota,
}

pub(crate) fn list_quotas(definitions: &Definitions) -> Result<Vec<Arc<NamedQuota>>> {
    let all = definitions.list_kind(Quota::KIND);
    all.map(|def| Ok(Arc::new(NamedQuota { name: def.name.as_str().into(), quota: decode_value(&def.value)? })))
        .collect()
}

/// The operator's quotas by tenant, so that each is decoded once for all accounts.
#[derive(Debug, Default)]
pub(crate) struct QuotaIndex {
    meta: Weak<MetaCatalog>,
    for_all: Vec<Arc<NamedQuota>>,
    by_tenant: HashMap<u32, Vec<Arc<NamedQuota>>>,
}

impl QuotaIndex {
    pub(crate) fn list_for_tenant(
        &mut self,
        meta: &Arc<MetaCatalog>,
        tenant: TenantId,
    ) -> Result<Vec<Arc<NamedQuota>>> {
        if self.meta.as_ptr() != Arc::as_ptr(meta) {
            let mut index = QuotaIndex { meta: Arc::downgrade(meta), ..QuotaIndex::default() };
            for named in list_quotas(&meta.definitions)? {
                named.quota.tenants.iter().for_each(|id| index.by_tenant.entry(*id).or_default().push(named.clone()));
                if named.quota.is_for_all {
                    index.for_all.push(named);
                }
            }
            *self = index;
        }
        Ok(self.for_all.iter().chain(self.by_tenant.get(&tenant.0).into_iter().flatten()).cloned().collect())
    }
}

/// Identifies one budget of a quota within a tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct BudgetKey {
    pub(crate) is_operators: bool,
    pub(crate) quota: u64,
    /// The role that has it; none for the whole tenant, and for a client.
    pub(crate) holder: Option<u32>,
    /// The id of a client's [`Share`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) share: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct CounterKey {
    pub(crate) budget: BudgetKey,
    pub(crate) metric: Metric,
    pub(crate) period: Period,
}

#[derive(Clone, Debug)]
pub(crate) struct WindowRule {
    pub(crate) quota: Arc<str>,
    pub(crate) key: CounterKey,
    /// That of a client's [`Share`].
    pub(crate) label: Option<String>,
    pub(crate) max: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct LimitRule {
    pub(crate) quota: Arc<str>,
    pub(crate) budget: BudgetKey,
    pub(crate) label: Option<String>,
    pub(crate) resource: Resource,
    pub(crate) max: u64,
}

/// All that binds one login role.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    pub(crate) windows: Vec<WindowRule>,
    /// Sorted by budget, which is the order in which slots are acquired.
    pub(crate) limits: Vec<LimitRule>,
}

impl Rules {
    /// Without a role, returns those of the tenant as a whole. A superuser has none.
    pub(crate) fn collect(
        meta: &MetaCatalog,
        catalog: &TenantCatalog,
        (operators, own): (&[Arc<NamedQuota>], &[Arc<NamedQuota>]),
        role: Option<&RoleDef>,
        client: Option<&Client>,
    ) -> Rules {
        let mut rules = Rules::default();
        if role.is_some_and(|role| role.superuser) {
            return rules;
        }
        let user = role.map(|role| role.id.0);
        let find_share = |named: &NamedQuota| client?.find_share(&named.quota);
        for named in operators.iter().filter(|named| user.is_some() || named.quota.keyed_by == Key::Tenant) {
            rules.add(named, true, user.filter(|_| named.quota.keyed_by != Key::Tenant), find_share(named));
        }
        if let Some(role) = role.filter(|_| !own.is_empty()) {
            let memberships = roles_of(meta, catalog, role, false);
            for named in own {
                let quota = &named.quota;
                let mut targets = memberships.iter().map(|id| id.0).filter(|id| quota.roles.contains(id)).peekable();
                match quota.keyed_by {
                    _ if !quota.is_for_all && targets.peek().is_none() => {}
                    Key::Tenant => rules.add(named, false, None, None),
                    Key::Role if !quota.is_for_all => targets.for_each(|id| rules.add(named, false, Some(id), None)),
                    Key::Role | Key::User | Key::Credential | Key::Claim => {
                        rules.add(named, false, user, find_share(named))
                    }
                }
            }
        }
        rules.limits.sort_by_key(|rule| rule.budget);
        rules
    }

    pub(crate) fn add(
        &mut self,
        NamedQuota { name, quota }: &NamedQuota,
        is_operators: bool,
        holder: Option<u32>,
        share: Option<Share>,
    ) {
        let (share, label) = share.map(|share| (share.id, share.label)).unzip();
        let budget = BudgetKey { is_operators, quota: quota.id, holder: holder.filter(|_| share.is_none()), share };
        self.windows.extend(quota.windows.iter().map(|window| WindowRule {
            quota: name.clone(),
            key: CounterKey { budget, metric: window.metric, period: window.period },
            label: label.clone(),
            max: window.max,
        }));
        let limit = |(resource, max): (&Resource, &u64)| LimitRule {
            quota: name.clone(),
            budget,
            label: label.clone(),
            resource: *resource,
            max: *max,
        };
        self.limits.extend(quota.limits.iter().map(limit));
    }

    pub(crate) fn list_limits(&self, resource: Resource) -> impl Iterator<Item = &LimitRule> {
        self.limits.iter().filter(move |rule| rule.resource == resource)
    }

    pub(crate) fn find_tightest(&self, resource: Resource) -> Option<&LimitRule> {
        self.list_limits(resource).min_by_key(|rule| rule.max)
    }
}

pub(crate) fn find_role<'a>(meta: &'a MetaCatalog, catalog: &'a TenantCatalog, id: RoleId) -> Option<&'a RoleDef> {
    let roles = if id.is_operator() { &meta.roles } else { &catalog.roles };
    roles.values().find(|role| role.id == id).map(Arc::as_ref)
}
