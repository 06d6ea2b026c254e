//! The stored expressions of tables and domains that use routines or collations. They record no dependencies, so their text is
//! searched.

use std::sync::Arc;

use sightline_analysis::routine::resolve_expr_calls;
use sightline_context::collation::{has_collations, mentions};
use sightline_context::query::QueryContext;
use sightline_context::routine::{Lookup, has_routines};
use sightline_storage::catalog::{IndexKey, TableDef, TenantCatalog, TypeBody, TypeDef};
use sightline_syntax::parser;
use sightline_types::ids::IndexId;
use sightline_types::sql_type::SqlType;

/// A stored expression, with the name of its column or constraint.
#[derive(Clone, Debug)]
pub enum StoredExpr {
    Default(Arc<TableDef>, String),
    Generated(Arc<TableDef>, String),
    Check(Arc<TableDef>, String),
    Index(Arc<TableDef>, IndexId),
    DomainDefault(Arc<TypeDef>),
    DomainCheck(Arc<TypeDef>, String),
}

impl StoredExpr {
    /// The OID of its table or domain.
    pub fn owner_oid(&self) -> u32 {
        match self {
            StoredExpr::Default(table, _)
            | StoredExpr::Generated(table, _)
            | StoredExpr::Check(table, _)
            | StoredExpr::Index(table, _) => table.id.0,
            StoredExpr::DomainDefault(def) | StoredExpr::DomainCheck(def, _) => def.id.0,
        }
    }
}

/// Each stored expression with each routine that it calls.
pub fn list_routine_users(ctx: &QueryContext) -> Vec<(StoredExpr, u32)> {
    let (catalog, mut users) = (&ctx.snapshot.catalog, Vec::new());
    if !has_routines(catalog) {
        return users;
    }
    let shared = Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), None));
    visit_expressions(catalog, &mut |text, relation, user| {
        // A routine is always named with its schema.
        let Some(Ok(expr)) = (text.contains('.') && text.contains('(')).then(|| parser::parse_expr(text)) else {
            return;
        };
        let calls = resolve_expr_calls(&shared, &Lookup::Qualified, &expr, relation).unwrap_or_default();
        let mut oids = calls.list().map(|call| call.routine.id).collect::<Vec<_>>();
        oids.sort_unstable();
        oids.dedup();
        users.extend(oids.into_iter().map(|oid| (user(), oid)));
    });
    users
}

/// Each stored expression and index with each collation of a user that it names.
pub fn list_collation_users(catalog: &TenantCatalog) -> Vec<(StoredExpr, u32)> {
    let mut users = Vec::new();
    if !has_collations(catalog) {
        return users;
    }
    visit_expressions(catalog, &mut |text, _, user| {
        users.extend(mentions::list_in_text(catalog, &[], text).into_iter().map(|oid| (user(), oid)));
    });
    for table in catalog.tables.values() {
        for index in &table.indexes {
            users.extend(
                mentions::list_in_index(catalog, index)
                    .into_iter()
                    .map(|oid| (StoredExpr::Index(table.clone(), index.id), oid)),
            );
        }
    }
    users
}

/// Takes the text of an expression, the name and columns of its relation, and what describes it.
type Visitor<'a> = &'a mut dyn FnMut(&str, (&str, &[(String, SqlType)]), &dyn Fn() -> StoredExpr);

fn visit_expressions(catalog: &TenantCatalog, add: Visitor<'_>) {
    for table in catalog.tables.values() {
        let columns = table.columns.iter().map(|column| (column.name.clone(), column.ty.clone())).collect::<Vec<_>>();
        let relation = (table.name.as_str(), columns.as_slice());
        for column in &table.columns {
            if let Some(text) = &column.default {
                add(text, relation, &|| StoredExpr::Default(table.clone(), column.name.clone()));
            }
            if let Some(text) = &column.generated {
                add(text, relation, &|| StoredExpr::Generated(table.clone(), column.name.clone()));
            }
        }
        for check in &table.checks {
            add(&check.expr, relation, &|| StoredExpr::Check(table.clone(), check.name.clone()));
        }
        for index in &table.indexes {
            let keys = index.columns.iter().filter_map(|column| match &column.key {
                IndexKey::Expression { sql, .. } => Some(sql),
                IndexKey::Column(_) => None,
            });
            for text in keys.chain(&index.predicate) {
                add(text, relation, &|| StoredExpr::Index(table.clone(), index.id));
            }
        }
    }
    for def in catalog.types.values() {
        let TypeBody::Domain(domain) = &def.body else { continue };
        let value = [("value".to_owned(), domain.base.clone())];
        if let Some(text) = &domain.default {
            add(text, ("", &value[..]), &|| StoredExpr::DomainDefault(def.clone()));
        }
        for check in &domain.checks {
            add(&check.expr, ("", &value[..]), &|| StoredExpr::DomainCheck(def.clone(), check.name.clone()));
        }
    }
}
