//! Visits all SQL text in a tenant's catalog, so that it can follow a renamed enum label, type, collation or tenant.

mod labels;
mod names;

use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::partition::{Bound, KeyPart, Limit, PartitionKey};
use sightline_context::protect::policy::{Policy, Predicate};
use sightline_context::registry::{self, ExtensionPoint};
use sightline_context::routine::{Routine, RoutineBody};
use sightline_context::stored::Stored;
use sightline_storage::catalog::{IndexKey, ObjectDef, TableDef, TenantCatalog, TypeBody, TypeDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::{Block, Source};
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer};

pub(super) use self::labels::follow_label;
pub use self::names::remove_tenant_qualifiers;
pub(super) use self::names::{follow_collations, follow_type};

/// The definition that a piece of SQL belongs to.
pub struct Site<'a> {
    /// Such as `view v`.
    pub description: String,
    /// None if its names are looked up by the session that uses it.
    pub search_path: Option<&'a [String]>,
    /// It is a policy or mask, which must never change its meaning unnoticed.
    pub is_protection: bool,
    /// Its probes leave a part of its text out.
    pub has_unplanned_text: bool,
}

impl<'a> Site<'a> {
    pub fn new(noun: &str, name: &str, search_path: Option<&'a [String]>) -> Site<'a> {
        Site { description: format!("{noun} \"{name}\""), search_path, is_protection: false, has_unplanned_text: false }
    }
}

/// Wraps a text in *probes*: queries in which it has the meaning that it has at its site.
pub type BuildProbes<'a> = &'a dyn Fn(&str) -> Vec<String>;

/// One change of stored SQL.
pub trait Rewriter {
    /// # Errors
    /// 0A000 if the text cannot follow.
    fn rewrite_sql(&mut self, site: &Site<'_>, text: &mut String, probes: BuildProbes<'_>) -> Result<()>;

    /// Rewrites a value that is stored in its text form.
    fn rewrite_value(&self, _ty: &SqlType, _value: &mut String) {}

    /// Rewrites a text that is only the name of a collation.
    fn rewrite_collation(&self, _name: &mut String) {}

    /// Rewrites a text that is only the name of a type.
    fn rewrite_type(&mut self, site: &Site<'_>, name: &mut String) -> Result<()> {
        const HEAD: &str = "NULL::";
        let mut cast = format!("{HEAD}{name}");
        self.rewrite_sql(site, &mut cast, &|_| Vec::new())?;
        *name = cast.split_off(HEAD.len());
        Ok(())
    }
}

/// Rewrites the SQL in the definitions of a feature, and returns the operations for those that changed.
pub struct StoredSql(pub fn(&TenantCatalog, &mut dyn Rewriter) -> Result<Vec<Op>>);

impl ExtensionPoint for StoredSql {}

fn rewrite_catalog(catalog: &TenantCatalog, rewriter: &mut dyn Rewriter) -> Result<Vec<Op>> {
    let mut ops = rewrite_policies(catalog, rewriter)?;
    for def in catalog.types.values() {
        ops.extend(rewrite_domain(def, rewriter)?);
    }
    for table in catalog.tables.values() {
        ops.extend(rewrite_table(catalog, table, rewriter)?);
        ops.extend(rewrite_bound(catalog, table, rewriter)?);
    }
    for view in catalog.views.values() {
        let (site, mut query) = (Site::new("view", &view.name, Some(&view.search_path)), view.query.clone());
        rewriter.rewrite_sql(&site, &mut query, &|text| vec![text.to_string()])?;
        ops.extend((query != view.query).then(|| Op::PutView(ViewDef { query, ..ViewDef::clone(view) })));
    }
    let has_sql = |kind| !matches!(kind, ObjectKind::Secret | ObjectKind::Channel | ObjectKind::Template);
    for def in catalog.objects.values().filter(|def| has_sql(def.kind)) {
        ops.extend(rewrite_object(catalog, def, rewriter)?);
    }
    for routine in Routine::list(catalog)? {
        ops.extend(rewrite_routine(catalog, &routine, rewriter)?);
    }
    for feature in registry::entries::<StoredSql>() {
        ops.extend((feature.0)(catalog, rewriter)?);
    }
    Ok(ops)
}

fn rewrite_policies(catalog: &TenantCatalog, rewriter: &mut dyn Rewriter) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    for found in Policy::list(catalog, None)? {
        let (head, mut policy) = (Predicate::write_query_head(catalog, found.table), found.policy.clone());
        for Predicate { sql, search_path, .. } in policy.using.iter_mut().chain(&mut policy.check) {
            let site = Site { is_protection: true, ..Site::new("policy", found.name, Some(search_path)) };
            rewriter.rewrite_sql(&site, sql, &|text| vec![format!("{head}{text}")])?;
        }
        ops.extend((policy != found.policy).then(|| policy.put(&catalog.definitions, found.table.id.0, found.name)));
    }
    Ok(ops)
}

fn rewrite_domain(old: &TypeDef, rewriter: &mut dyn Rewriter) -> Result<Option<Op>> {
    let (site, mut def) = (Site::new("domain", &old.name, None), old.clone());
    let TypeBody::Domain(domain) = &mut def.body else { return Ok(None) };
    let base = domain.base.to_string();
    if let Some(default) = &mut domain.default {
        rewriter.rewrite_sql(&site, default, &|text| vec![format!("SELECT ({text})::{base}")])?;
    }
    for check in &mut domain.checks {
        let probes = |text: &str| vec![format!("SELECT {text} FROM (SELECT NULL::{base} AS value) d")];
        rewriter.rewrite_sql(&site, &mut check.expr, &probes)?;
    }
    Ok((def != *old).then_some(Op::PutType(def)))
}

fn rewrite_table(catalog: &TenantCatalog, old: &TableDef, rewriter: &mut dyn Rewriter) -> Result<Vec<Op>> {
    let (site, mut table) = (Site::new("table", &old.name, None), old.clone());
    let head = Predicate::write_query_head(catalog, old);
    for column in &mut table.columns {
        let probes = |text: &str| vec![format!("{head}({text})::{} IS NULL", column.ty)];
        for text in column.default.iter_mut().chain(&mut column.generated) {
            rewriter.rewrite_sql(&site, text, &probes)?;
        }
    }
    let keys = table.indexes.iter_mut().flat_map(|index| &mut index.columns);
    keys.filter_map(|key| key.collation.as_mut()).for_each(|name| rewriter.rewrite_collation(name));
    let mut rewrite = |text: &mut String| rewriter.rewrite_sql(&site, text, &|t| vec![format!("{head}({t}) IS NULL")]);
    table.checks.iter_mut().try_for_each(|check| rewrite(&mut check.expr))?;
    for index in &mut table.indexes {
        index.predicate.iter_mut().try_for_each(&mut rewrite)?;
        for column in &mut index.columns {
            if let IndexKey::Expression { sql, .. } = &mut column.key {
                rewrite(sql)?;
            }
        }
    }
    let mut ops = Vec::from_iter((table != *old).then(|| Op::PutTable(TableDef { version: old.version + 1, ..table })));
    if let Some(old_key) = PartitionKey::of(catalog, old.id)? {
        let mut key = old_key.clone();
        for part in &mut key.parts {
            if let KeyPart::Expression { sql, .. } = part {
                rewrite(sql)?;
            }
        }
        ops.extend((key != old_key).then(|| key.put(&catalog.definitions, old.id.0, "")));
    }
    Ok(ops)
}

fn rewrite_bound(catalog: &TenantCatalog, table: &TableDef, rewriter: &dyn Rewriter) -> Result<Option<Op>> {
    let Some(parent) = catalog.find_parent(table.id).and_then(|id| catalog.table(id)) else { return Ok(None) };
    let Some((key, old)) = PartitionKey::of(catalog, parent.id)?.zip(Bound::of(catalog, table.id)?) else {
        return Ok(None);
    };
    let (types, mut bound) = (Vec::from_iter(key.parts.iter().map(|part| part.find_type(parent))), old.clone());
    match &mut bound {
        Bound::List(values) => values.iter_mut().flatten().for_each(|value| rewriter.rewrite_value(&types[0], value)),
        Bound::Range { from, to } => {
            for (limit, ty) in from.iter_mut().zip(&types).chain(to.iter_mut().zip(&types)) {
                if let Limit::Value(value) = limit {
                    rewriter.rewrite_value(ty, value);
                }
            }
        }
        Bound::Default | Bound::Hash { .. } => {}
    }
    Ok((bound != old).then(|| bound.put(&catalog.definitions, table.id.0, &parent.id.to_string())))
}

fn rewrite_object(catalog: &TenantCatalog, def: &Arc<ObjectDef>, rewriter: &mut dyn Rewriter) -> Result<Option<Op>> {
    let object = Object::load(def)?;
    let has_unplanned_text = object.clauses.command.is_some() || object.clauses.campaign.is_some();
    let site = Site { has_unplanned_text, ..Site::new(def.kind.noun(), &def.name, Some(&def.search_path)) };
    let mut clauses = object.clauses.clone();
    for parameter in clauses.parameters.iter_mut().flatten() {
        rewriter.rewrite_type(&site, &mut parameter.ty)?;
    }
    let mut text = if clauses == object.clauses { def.clauses.clone() } else { clauses.written(def.kind) };
    let with_text = |text: &str| ObjectDef { clauses: text.to_string(), ..ObjectDef::clone(def) };
    rewriter
        .rewrite_sql(&site, &mut text, &|text| build_object_probes(catalog, with_text(text)).unwrap_or_default())?;
    Ok((text != def.clauses).then(|| Op::PutObject(with_text(&text))))
}

fn build_object_probes(catalog: &TenantCatalog, def: ObjectDef) -> Result<Vec<String>> {
    let mut object = Object::load(&Arc::new(def))?;
    let mut probes = Vec::new();
    if let Some(query) = object.query(catalog)? {
        let levels = object.clauses.levels.iter().flatten();
        probes.extend(levels.map(|(condition, _)| format!("SELECT 1 FROM ({query}\n) q WHERE ({condition}\n)")));
        probes.push(query);
    }
    probes.extend(object.clauses.condition.iter().map(|condition| format!("SELECT {condition}")));
    for parameter in object.parameters() {
        probes.extend(parameter.default.iter().map(|default| format!("SELECT ({default}\n)::{}", parameter.ty)));
        probes.extend(parameter.options.clone());
    }
    if let Some(Source::Blocks(mut blocks)) = object.clauses.source.take() {
        for query in blocks.iter_mut().filter_map(Block::query_mut) {
            object.clauses.source = Some(Source::Query(query.clone()));
            probes.extend(object.query(catalog)?);
        }
    }
    Ok(probes)
}

fn rewrite_routine(catalog: &TenantCatalog, old: &Routine, rewriter: &mut dyn Rewriter) -> Result<Option<Op>> {
    let (site, mut routine) = (Site::new(old.noun(), &old.name, Some(&old.search_path)), old.clone());
    let name_type = |oid: u32| match catalog.types.values().find(|def| def.id.0 == oid || def.array.0 == oid) {
        Some(def) => format!("{}{}", catalog.sql_type(def), if def.id.0 == oid { "" } else { "[]" }),
        None => SqlType::from_oid(oid).unwrap_or(SqlType::Text).to_string(),
    };
    for parameter in &mut routine.parameters {
        let probes = |text: &str| vec![format!("SELECT ({text})::{}", name_type(parameter.ty))];
        parameter.default.iter_mut().try_for_each(|default| rewriter.rewrite_sql(&site, default, &probes))?;
    }
    let inputs = Vec::from_iter(old.list_inputs().map(|input| (&input.name, format!("NULL::{}", name_type(input.ty)))));
    let named = inputs.iter().filter(|(name, _)| !name.is_empty());
    let columns = named.fold("1".to_string(), |list, (name, value)| format!("{list}, {value} AS {}", ident(name)));
    let is_expression = matches!(old.body, RoutineBody::Return(_));
    let probes = |text: &str| {
        let bind = |text: String, n: usize| text.replace(&format!("${}", n + 1), &format!("({})", inputs[n].1));
        let body = (0..inputs.len()).rev().fold(text.trim_end().trim_end_matches(';').to_string(), bind);
        let item =
            if is_expression { format!("({body})::{}", name_type(old.result)) } else { format!("EXISTS ({body}\n)") };
        vec![format!("SELECT {item} FROM (SELECT {columns}) {}", ident(&old.name))]
    };
    if let RoutineBody::Return(text) | RoutineBody::Atomic(text) | RoutineBody::Text(text) = &mut routine.body {
        // The probe of a query does not cast its result.
        rewriter.rewrite_sql(&Site { has_unplanned_text: !is_expression, ..site }, text, &probes)?;
    }
    Ok((routine != *old).then(|| routine.put(catalog)))
}

/// Without white space and comments.
fn list_tokens(text: &str) -> Vec<TokenWithSpan> {
    let mut tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().unwrap_or_default();
    tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
    tokens
}
