//! Masking policies: their stored form, and CREATE, ALTER and DROP. Their names are unique in a tenant.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::relation_shown;
use sightline_context::masking::{ColumnRule, ColumnRules, PROTECTED_KIND, check_clearance};
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_context::user_types::sql_type_in;
use sightline_session::session::Session;
use sightline_session::statement::names;
use sightline_session::statement::stored_sql::{Rewriter, Site};
use sightline_storage::catalog::{Definition, TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::mask::{CreateMask, MaskChange};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, RoleId, TableId};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::DataType;

use super::columns::{check_arguments, store_rules};
use super::{hash, plan};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct MaskingPolicy {
    pub(super) owner: u32,
    /// The first is the masked value, and its type is that of the result.
    pub(super) parameters: Vec<Parameter>,
    pub(super) body: String,
    /// Where the names of types are looked up.
    pub(super) search_path: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Parameter {
    pub(super) name: String,
    /// As SQL.
    pub(super) ty: String,
}

impl Stored for MaskingPolicy {
    const KIND: &'static str = "masking policy";
    const IS_RESTORED: bool = true;
}

/// A policy with its definition, which has its OID and name.
pub(super) struct NamedPolicy {
    pub(super) definition: Arc<Definition>,
    pub(super) policy: MaskingPolicy,
}

impl NamedPolicy {
    fn decode(definition: &Arc<Definition>) -> Result<NamedPolicy> {
        Ok(NamedPolicy { definition: definition.clone(), policy: decode_value(&definition.value)? })
    }

    /// # Errors
    /// 42704.
    pub(super) fn find(catalog: &TenantCatalog, name: &str) -> Result<NamedPolicy> {
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("masking policy \"{name}\" does not exist"));
        NamedPolicy::decode(catalog.definitions.get(MaskingPolicy::KIND, 0, name).ok_or_else(missing)?)
    }

    /// # Errors
    /// 42704.
    pub(super) fn find_by_oid(catalog: &TenantCatalog, oid: u32) -> Result<NamedPolicy> {
        let found = catalog.definitions.get_by_id(oid).filter(|definition| definition.kind == MaskingPolicy::KIND);
        let missing =
            || Error::new(SqlState::UNDEFINED_OBJECT, format!("masking policy with OID {oid} does not exist"));
        NamedPolicy::decode(found.ok_or_else(missing)?)
    }

    pub(super) fn list(catalog: &TenantCatalog) -> Result<Vec<NamedPolicy>> {
        catalog.definitions.list_kind(MaskingPolicy::KIND).map(NamedPolicy::decode).collect()
    }

    pub(super) fn name(&self) -> &str {
        &self.definition.name
    }

    /// # Errors
    /// 42501 unless the session's role owns the policy or the tenant.
    pub(super) fn check_owner(&self, ctx: &QueryContext) -> Result<Allowed> {
        let refusal = format!("must be owner of masking policy {}", self.name());
        authorize(&ctx.identity, Action::ActFor(RoleId(self.policy.owner), &refusal))
    }

    /// `(v text, country text) RETURNS text`.
    pub(super) fn write_signature(&self) -> String {
        let parameters = &self.policy.parameters;
        let list = Vec::from_iter(parameters.iter().map(|p| format!("{} {}", quote_ident(&p.name), p.ty))).join(", ");
        format!("({list}) RETURNS {}", parameters.first().map_or("", |first| &first.ty))
    }

    /// The operation that stores the policy under this name. It is stale if the policy has changed meanwhile.
    pub(super) fn put_as(&self, name: &str) -> Op {
        let value = encode_value(&self.policy);
        Op::PutDefinition(Definition { name: name.to_string(), value, ..Definition::clone(&self.definition) })
    }

    fn is_used_by(&self, rule: &ColumnRule) -> bool {
        rule.mask.as_ref().is_some_and(|mask| mask.policy == self.definition.id)
    }

    /// The tables that have a column with this policy, and all their rules.
    fn list_tables(&self, catalog: &TenantCatalog) -> Result<Vec<(Arc<TableDef>, ColumnRules)>> {
        let mut tables = Vec::new();
        for table in catalog.definitions.list_kind(PROTECTED_KIND).filter_map(|d| catalog.table(TableId(d.subject))) {
            let rules = ColumnRules::load(catalog, table)?;
            if rules.columns.iter().any(|rule| self.is_used_by(rule)) {
                tables.push((table.clone(), rules));
            }
        }
        Ok(tables)
    }
}

/// Whether a parameter of one type takes a column of the other. Lengths, precisions and the widths of integers may differ, and
/// either may leave out a modifier.
pub(super) fn is_compatible(a: &SqlType, b: &SqlType) -> bool {
    let find_family = |ty: &SqlType| match ty.base().plain() {
        text if is_text(&text) => SqlType::Text,
        SqlType::SmallInt | SqlType::Integer => SqlType::BigInt,
        SqlType::Numeric(_) => SqlType::Numeric(None),
        other => other,
    };
    match (a.base(), b.base()) {
        (SqlType::Array(a), SqlType::Array(b)) => is_compatible(a, b),
        (SqlType::Extension(a, None), SqlType::Extension(b, _))
        | (SqlType::Extension(a, _), SqlType::Extension(b, None)) => a == b,
        _ => find_family(a) == find_family(b),
    }
}

pub(super) fn is_text(ty: &SqlType) -> bool {
    matches!(ty.base(), SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_) | SqlType::Name)
}

pub(super) fn create_policy(session: &mut Session, create: &CreateMask) -> Result<()> {
    let ctx = session.write_context()?;
    let (catalog, name) = (&ctx.snapshot.catalog, &create.name);
    let old = catalog.definitions.get(MaskingPolicy::KIND, 0, name).map(NamedPolicy::decode).transpose()?;
    if old.is_some() && !create.or_replace {
        let exists = Error::new(SqlState::DUPLICATE_OBJECT, format!("masking policy \"{name}\" already exists"));
        return skip_if(session, create.if_not_exists, exists);
    }
    let policy = MaskingPolicy {
        owner: old.as_ref().map_or(ctx.identity.role.0, |old| old.policy.owner),
        parameters: resolve_parameters(&ctx, &create.parameters, &create.returns)?,
        body: create.body.clone(),
        search_path: ctx.search_path(),
    };
    if let Some(old) = old {
        return replace_policy(session, &ctx, &NamedPolicy { policy, ..old });
    }
    // A policy can call `mask_hash`, so creating one takes more than owning a table.
    let allowed = authorize(&ctx.identity, Action::CreateSchema)?;
    session.apply(allowed, Vec::from_iter(hash::create_key(&ctx)?))?;
    check_body(session, name, &policy)?;
    session.apply(allowed, vec![policy.put(&catalog.definitions, 0, name)])
}

fn resolve_parameters(ctx: &QueryContext, given: &[(String, DataType)], returns: &DataType) -> Result<Vec<Parameter>> {
    let invalid = |text: String| Error::new(SqlState::new("42P13"), text);
    let mut parameters: Vec<Parameter> = Vec::new();
    for (name, written) in given {
        if parameters.iter().any(|other| other.name == *name) {
            return Err(invalid(format!("parameter name \"{name}\" used more than once")));
        }
        let ty = sql_type_in(ctx, written)?;
        if parameters.is_empty() && !is_compatible(&ty, &sql_type_in(ctx, returns)?) {
            return Err(invalid(format!("a masking policy must return {ty}, the type of its first parameter")));
        }
        let ty = if ty.users().is_empty() { ty.to_string() } else { written.to_string() };
        parameters.push(Parameter { name: name.clone(), ty });
    }
    Ok(parameters)
}

/// Refuses a body that cannot be planned. One that fails for NULL only gets a warning: it may name a role that is yet to come.
fn check_body(session: &mut Session, name: &str, policy: &MaskingPolicy) -> Result<()> {
    if let Some(e) = plan::try_policy(&*session.context()?, policy)? {
        let text = format!("masking policy \"{name}\" fails for NULL arguments");
        session.notice(Notice::warning(SqlState::new("01000"), text).detail(e.message()));
    }
    Ok(())
}

fn replace_policy(session: &mut Session, ctx: &QueryContext, new: &NamedPolicy) -> Result<()> {
    let allowed = new.check_owner(ctx)?;
    check_body(session, new.name(), &new.policy)?;
    let mut ops = vec![new.put_as(new.name())];
    for (table, rules) in new.list_tables(&ctx.snapshot.catalog)? {
        // The body sees raw values, also those of the other columns that it is given.
        check_clearance(ctx, &table)?;
        for mask in rules.columns.iter().filter(|rule| new.is_used_by(rule)).flat_map(|rule| &rule.mask) {
            check_arguments(ctx, &table, new, &mask.arguments)?;
        }
        ops.extend(store_rules(&ctx.snapshot.catalog, &table, rules));
    }
    session.apply(allowed, ops)
}

pub(super) fn alter_policy(session: &mut Session, name: &str, if_exists: bool, change: &MaskChange) -> Result<()> {
    let ctx = session.write_context()?;
    let mut found = match NamedPolicy::find(&ctx.snapshot.catalog, name) {
        Ok(found) => found,
        Err(e) => return skip_if(session, if_exists && e.code() == SqlState::UNDEFINED_OBJECT, e),
    };
    let allowed = found.check_owner(&ctx)?;
    match change {
        MaskChange::Rename(new_name) => session.apply(allowed, vec![found.put_as(new_name)]),
        MaskChange::Owner(role) => {
            let owner = names::owner(&ctx, role)?;
            found.policy.owner = owner.0;
            session.apply(authorize(&ctx.identity, Action::GiveTo(owner, role))?, vec![found.put_as(name)])
        }
        MaskChange::Body(body) => {
            found.policy.body.clone_from(body);
            replace_policy(session, &ctx, &found)
        }
    }
}

pub(super) fn drop_policy(session: &mut Session, name: &str, if_exists: bool, cascade: bool) -> Result<()> {
    let ctx = session.write_context()?;
    let catalog = &ctx.snapshot.catalog;
    let found = match NamedPolicy::find(catalog, name) {
        Ok(found) => found,
        Err(e) => return skip_if(session, if_exists && e.code() == SqlState::UNDEFINED_OBJECT, e),
    };
    let allowed = found.check_owner(&ctx)?;
    let (mut ops, mut dependents) = (Vec::new(), Vec::new());
    for (table, mut rules) in found.list_tables(catalog)? {
        for rule in rules.columns.iter_mut().filter(|rule| found.is_used_by(rule)) {
            rule.mask = None;
            let column = table.column_by_id(ColumnId(rule.column)).map_or("", |column| &column.name);
            dependents.push(format!("column {} of table {}", quote_ident(column), relation_shown(&ctx, table.id.0)));
        }
        if cascade {
            authorize(&ctx.identity, Action::ChangeTable(&table))?;
        }
        ops.extend(store_rules(catalog, &table, rules));
    }
    if !cascade && !dependents.is_empty() {
        let lines =
            Vec::from_iter(dependents.iter().map(|column| format!("{column} depends on masking policy {name}")));
        let text = format!("cannot drop masking policy {name} because other objects depend on it");
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text)
            .detail(lines.join("\n"))
            .hint("Use DROP ... CASCADE to unmask these columns."));
    }
    for column in dependents {
        session.notice(Notice::new(SqlState::new("00000"), format!("drop cascades to the mask of {column}")));
    }
    // The replacement makes the drop stale if a column has got the policy meanwhile.
    ops.extend([found.put_as(name), Op::DropDefinition(found.definition.id)]);
    session.apply(allowed, ops)
}

/// Turns the error into a notice if IF [NOT] EXISTS asks for that.
pub(super) fn skip_if(session: &mut Session, skips: bool, error: Error) -> Result<()> {
    if !skips {
        return Err(error);
    }
    session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", error.message())));
    Ok(())
}

pub(super) fn rewrite_stored_sql(catalog: &TenantCatalog, rewriter: &mut dyn Rewriter) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    for named in NamedPolicy::list(catalog)? {
        let (old, mut new) = (&named.policy, named.policy.clone());
        let site = Site { is_protection: true, ..Site::new(MaskingPolicy::KIND, named.name(), Some(&old.search_path)) };
        new.parameters.iter_mut().try_for_each(|parameter| rewriter.rewrite_type(&site, &mut parameter.ty))?;
        let columns = old.parameters.iter().map(|p| format!("NULL::{} AS {}", p.ty, quote_ident(&p.name)));
        let (row, result) = (Vec::from_iter(columns).join(", "), old.parameters.first().map_or("text", |p| &p.ty));
        rewriter.rewrite_sql(&site, &mut new.body, &|text| {
            vec![format!("SELECT ({text}\n)::{result} FROM (SELECT {row}) p")]
        })?;
        ops.extend((new != *old).then(|| new.put(&catalog.definitions, 0, named.name())));
    }
    Ok(ops)
}
