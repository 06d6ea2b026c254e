//! `pg_depend`: what goes or changes with what. As in PostgreSQL a view's rule depends on the relations that the view reads, an
//! index of a key on the constraint, a constraint on its columns, a default on its column and on the sequences that it draws
//! from, and a sequence on the column that owns it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use sightline_analysis::meanings;
use sightline_context::catalog::dump::DumpCatalog;
use sightline_context::catalog::hstore;
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Rows;
use sightline_context::catalog::{by_oid, fixed, pg_type};
use sightline_context::collation::Collation;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{TEMPORARY, is_temporary};
use sightline_context::routine::{Routine, RoutineBody};
use sightline_context::sequence::reference;
use sightline_context::user_types::types_of;
use sightline_storage::catalog::{IndexKey, TableDef, TypeBody, ViewDef};
use sightline_syntax::parser;
use sightline_types::error::Result;
use sightline_types::ids::{FIRST_TENANT_OID, ObjectId};
use sightline_types::sql_type::SqlType;

use super::pg_collation::PG_COLLATION;
use super::pg_description::{PG_CLASS, PG_CONSTRAINT, PG_NAMESPACE, PG_TYPE};
use super::pg_extension::{PG_EXTENSION, PLPGSQL, PLPGSQL_MEMBERS, SYS, sys_members};
use super::pg_rewrite::rule_oid;
use crate::information_schema;
use crate::routines::PG_PROC;
use crate::routines::users::{StoredExpr, list_collation_users, list_routine_users};

/// `pg_class.oid` of `pg_attrdef` and of `pg_rewrite`.
const PG_ATTRDEF: u32 = 2604;
const PG_REWRITE: u32 = 2618;

/// An object by its catalog and OID; with it the number of a column, or 0.
type Of = (u32, u32, u16);

/// The rows, and the catalogs of the routines and collations by OID, which views and objects list among their relations.
struct Dependencies(Rows<7>, BTreeMap<u32, u32>);

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["classid", "objid", "objsubid", "refclassid", "refobjid", "refobjsubid", "deptype"];
    let routines = Routine::list(&ctx.snapshot.catalog)?;
    let collations = Collation::list(&ctx.snapshot.catalog)?;
    let classes = routines.iter().map(|routine| (routine.id, PG_PROC));
    let classes = classes.chain(collations.iter().map(|collation| (collation.id, PG_COLLATION)));
    let mut all = Dependencies(Rows::new(relation, names), classes.collect());
    for collation in &collations {
        all.add((PG_COLLATION, collation.id, 0), "n", [(PG_NAMESPACE, collation.schema, 0)]);
    }
    routines.iter().for_each(|routine| all.add_routine(ctx, routine));
    all.add_expressions(ctx);
    // No dump is to make a view of a chart, an alert or a schedule.
    for (class, oid) in sys_members().chain(by_oid::object_views(ctx).iter().map(|view| (PG_CLASS, view.id.0))) {
        all.add((class, oid, 0), "e", [(PG_EXTENSION, SYS, 0)]);
    }
    if let Some(extension) = hstore::find_extension(&ctx.snapshot.catalog) {
        let own = (PG_EXTENSION, extension.id, 0);
        all.add(own, "n", [(PG_NAMESPACE, extension.subject, 0)]);
        hstore::list_oids().into_iter().for_each(|oid| all.add((PG_TYPE, oid, 0), "e", [own]));
    }
    for (class, oid) in PLPGSQL_MEMBERS {
        all.add((class, oid, 0), "e", [(PG_EXTENSION, PLPGSQL, 0)]);
    }
    for object in objects::relations(ctx).filter(|o| !matches!(o, Object::System(_))) {
        all.of_relation(ctx, &object);
    }
    all.of_types(ctx);
    all.of_defaults(ctx);
    all.of_indexes(ctx);
    all.of_constraints(ctx);
    if let Some(dump) = DumpCatalog::find(ctx) {
        all.add_restore_order(ctx, &dump);
    }
    Ok(concat_batches(&relation.arrow, [&fixed::rows(relation)?, &all.0.finish()?])?)
}

/// What the routines among these OIDs read, also through others. CREATE VIEW plans their bodies, so a dump must create it first.
fn list_body_reads(ctx: &QueryContext, mut pending: Vec<u32>) -> BTreeSet<Of> {
    let (catalog, mut found) = (&ctx.snapshot.catalog, BTreeSet::new());
    while let Some(oid) = pending.pop() {
        let Ok(routine) = Routine::get(catalog, oid) else { continue };
        let mut reads = Vec::from_iter(routine.reads.iter().copied().filter(|oid| Routine::get(catalog, *oid).is_ok()));
        let path = routine.attributes.search_path.clone().unwrap_or_else(|| routine.list_fallback_schemas(catalog));
        if let RoutineBody::Text(text) = &routine.body
            && let Ok(query) = parser::query(text)
            && let Ok(names) = ctx.of_view(&ViewDef { search_path: path, ..routine.to_view(String::new()) })
        {
            reads.extend(sightline_context::dependencies::relations_of(&names, &query));
        }
        pending.extend(reads.into_iter().filter(|oid| found.insert((PG_CLASS, *oid, 0))));
    }
    found
}

impl Dependencies {
    fn add(&mut self, own: Of, kind: &'static str, on: impl IntoIterator<Item = Of>) {
        for on in on {
            let on = self.1.get(&on.1).filter(|_| on.0 == PG_CLASS).map_or(on, |class| (*class, on.1, 0));
            self.0.push([own.0.into(), own.1.into(), own.2.into(), on.0.into(), on.1.into(), on.2.into(), kind.into()]);
        }
    }

    fn of_relation(&mut self, ctx: &QueryContext, object: &Object<'_>) {
        let (oid, (row, rows)) = (object.oid(), object.row_type());
        let (own, mut read) = ((PG_CLASS, oid, 0), BTreeSet::new());
        self.add(own, "n", [(PG_NAMESPACE, object.schema().0, 0)]);
        if row != 0 {
            self.add((PG_TYPE, row, 0), "i", [own]);
            self.add((PG_TYPE, rows, 0), "i", [(PG_TYPE, row, 0)]);
        }
        match object {
            Object::Table(table) => {
                table.columns.iter().for_each(|c| self.add((PG_CLASS, oid, c.id.0), "n", user_type(&c.ty)));
                table
                    .columns
                    .iter()
                    .for_each(|c| self.add((PG_CLASS, oid, c.id.0), "n", find_user_collation(c.collation)));
                let sources = ctx.snapshot.catalog.object(ObjectId(oid)).into_iter().flat_map(|def| &def.reads);
                read.extend(sources.map(|on| (PG_CLASS, *on, 0)));
            }
            Object::View(view) => {
                self.of_fields(oid, &view.columns);
                read = read_by(ctx, view);
            }
            Object::Sequence(sequence) => {
                if let Some(owner) = sequence.owned_by {
                    self.add(own, if owner.identity { "i" } else { "a" }, [(PG_CLASS, owner.table.0, owner.column.0)]);
                }
            }
            Object::Index(..) | Object::System(_) => {}
        }
        if let Some(rule) = rule_oid(object) {
            if !self.1.is_empty() {
                read.extend(list_body_reads(ctx, read.iter().map(|on| on.1).collect()));
            }
            self.add((PG_REWRITE, rule, 0), "i", [own]);
            self.add((PG_REWRITE, rule, 0), "n", read.into_iter().chain([own]));
        }
    }

    fn add_routine(&mut self, ctx: &QueryContext, routine: &Routine) {
        let types = routine.list_types().filter(|ty| pg_type::by_oid(*ty).is_none()).map(|ty| (PG_TYPE, ty, 0));
        let is_type = |oid: u32| ctx.snapshot.catalog.types.values().any(|def| def.id.0 == oid);
        let reads = routine.reads.iter().map(|oid| (if is_type(*oid) { PG_TYPE } else { PG_CLASS }, *oid, 0));
        let all = types.chain(reads).chain([(PG_NAMESPACE, routine.schema, 0)]);
        self.add((PG_PROC, routine.id, 0), "n", all.collect::<BTreeSet<_>>());
    }

    fn add_expressions(&mut self, ctx: &QueryContext) {
        for (expr, used) in list_routine_users(ctx).into_iter().chain(list_collation_users(&ctx.snapshot.catalog)) {
            let user = match &expr {
                StoredExpr::Default(table, name) | StoredExpr::Generated(table, name) => objects::defaults(ctx)
                    .find(|(_, of, column, _)| of.id == table.id && column.name == *name)
                    .map(|(oid, ..)| (PG_ATTRDEF, oid, 0)),
                StoredExpr::Check(table, name) => objects::checks(ctx)
                    .find(|(_, of, check)| of.id == table.id && check.name == *name)
                    .map(|(oid, ..)| (PG_CONSTRAINT, oid, 0)),
                StoredExpr::DomainCheck(def, name) => objects::domain_checks(ctx)
                    .find(|(_, of, check)| of.id == def.id && check.name == *name)
                    .map(|(oid, ..)| (PG_CONSTRAINT, oid, 0)),
                StoredExpr::Index(_, index) => Some((PG_CLASS, index.0, 0)),
                StoredExpr::DomainDefault(def) => Some((PG_TYPE, def.id.0, 0)),
            };
            if let Some(user) = user {
                self.add(user, "n", [(PG_CLASS, used, 0)]);
            }
        }
    }

    /// The marker schema comes first, since its label creates the roles that own the others.
    fn add_restore_order(&mut self, ctx: &QueryContext, dump: &DumpCatalog) {
        let marker = dump.marker.0;
        for schema in ctx.snapshot.catalog.schemas.values().filter(|schema| schema.id != marker) {
            self.add((PG_NAMESPACE, schema.id.0, 0), "n", [(PG_NAMESPACE, marker.0, 0)]);
        }
        for (later, earlier) in &dump.dependencies {
            self.add((PG_CLASS, *later, 0), "n", [(PG_CLASS, *earlier, 0)]);
        }
    }

    fn of_fields(&mut self, relation: u32, fields: &[(String, SqlType)]) {
        (1..).zip(fields).for_each(|(number, (_, ty))| self.add((PG_CLASS, relation, number), "n", user_type(ty)));
    }

    fn of_types(&mut self, ctx: &QueryContext) {
        for def in ctx.snapshot.catalog.types.values() {
            let own = (PG_TYPE, def.id.0, 0);
            self.add(own, "n", [(PG_NAMESPACE, def.schema.0, 0)]);
            self.add((PG_TYPE, def.array.0, 0), "i", [own]);
            self.add(own, "n", find_user_collation(def.collation()));
            match &def.body {
                TypeBody::Enum(_) => {}
                TypeBody::Domain(domain) => self.add(own, "n", user_type(&domain.base)),
                TypeBody::Composite(fields) => {
                    self.add((PG_CLASS, objects::composite_relation(def), 0), "i", [own]);
                    self.of_fields(objects::composite_relation(def), fields);
                }
            }
        }
    }

    fn of_defaults(&mut self, ctx: &QueryContext) {
        for (oid, table, column, _) in objects::defaults(ctx) {
            let (own, text) = ((PG_ATTRDEF, oid, 0), column.default.as_deref().unwrap_or_default());
            self.add(own, "a", [(PG_CLASS, table.id.0, column.id.0)]);
            self.add(own, "n", user_type(&column.ty));
            for sequence in reference::named(&ctx.snapshot.catalog, text) {
                self.add(own, "n", [(PG_CLASS, sequence.0, 0)]);
            }
        }
    }

    fn of_indexes(&mut self, ctx: &QueryContext) {
        for (table, index) in objects::indexes(ctx) {
            let mut own = (PG_CLASS, index.id.0, 0);
            if index.constraint.is_some() && !Object::Table(table).is_materialized() {
                let key = (PG_CONSTRAINT, objects::key_oid(table, index), 0);
                self.add(own, "i", [key]);
                own = key;
            }
            let plain = index.columns.iter().filter_map(|c| c.column()).chain(index.include.iter().copied());
            self.add(own, "a", or_table(table, plain.map(|id| (PG_CLASS, table.id.0, id.0)).collect()));
            let computed = index.columns.iter().filter_map(|c| match &c.key {
                IndexKey::Expression { sql, .. } => Some(sql),
                IndexKey::Column(_) => None,
            });
            self.add(own, "a", computed.chain(&index.predicate).flat_map(|sql| named_in(table, sql)));
        }
    }

    fn of_constraints(&mut self, ctx: &QueryContext) {
        for (oid, table, check) in objects::checks(ctx) {
            self.add((PG_CONSTRAINT, oid, 0), "a", or_table(table, named_in(table, &check.expr)));
            self.add((PG_CONSTRAINT, oid, 0), "n", named_in(table, &check.expr));
        }
        for (oid, def, _) in objects::domain_checks(ctx) {
            self.add((PG_CONSTRAINT, oid, 0), "a", [(PG_TYPE, def.id.0, 0)]);
        }
        for (oid, table, key) in objects::foreign_keys(ctx) {
            let own = (PG_CONSTRAINT, oid, 0);
            self.add(own, "a", key.columns.iter().map(|id| (PG_CLASS, table.id.0, id.0)));
            self.add(own, "n", key.referenced.iter().map(|id| (PG_CLASS, key.references.0, id.0)));
            let index = ctx.snapshot.catalog.table(key.references).and_then(|t| t.referable(&key.referenced));
            self.add(own, "n", index.map(|index| (PG_CLASS, index.id.0, 0)));
        }
    }
}

fn find_user_collation(oid: Option<u32>) -> Option<Of> {
    oid.filter(|oid| *oid >= FIRST_TENANT_OID).map(|oid| (PG_COLLATION, oid, 0))
}

/// None for a type that is built in.
fn user_type(ty: &SqlType) -> Option<Of> {
    let oid = if let SqlType::Array(item) = ty { item.user()?.array } else { ty.user()?.oid };
    Some((PG_TYPE, oid, 0))
}

/// The columns that an expression over a table names.
fn named_in(table: &TableDef, expr: &str) -> Vec<Of> {
    let named = table.columns.iter().filter(|c| information_schema::names(expr, &c.name));
    named.map(|c| (PG_CLASS, table.id.0, c.id.0)).collect()
}

fn or_table(table: &TableDef, columns: Vec<Of>) -> Vec<Of> {
    if columns.is_empty() { vec![(PG_CLASS, table.id.0, 0)] } else { columns }
}

/// The columns and types that a view uses, and the relations of which it uses no column.
fn read_by(ctx: &QueryContext, view: &ViewDef) -> BTreeSet<Of> {
    let mut all = analysed(ctx, view).unwrap_or_default();
    for oid in &view.depends_on {
        if ctx.snapshot.catalog.types.values().any(|def| def.id.0 == *oid) {
            all.insert((PG_TYPE, *oid, 0));
        } else if !all.iter().any(|(_, of, _)| of == oid) {
            all.insert((PG_CLASS, *oid, 0));
        }
    }
    all
}

/// The rows are kept for all sessions, so that the temporary relations of this one must not count.
fn analysed(ctx: &QueryContext, view: &ViewDef) -> Option<BTreeSet<Of>> {
    objects::schema_name(ctx, view.schema.0).filter(|schema| !is_temporary(schema))?;
    let mut view = view.clone();
    view.search_path.push(TEMPORARY.to_string());
    let own = Arc::new(ctx.of_view(&view).ok()?);
    let column = |(oid, place): (u32, usize)| match objects::relation(ctx, oid)? {
        Object::Table(table) => Some((PG_CLASS, oid, table.columns.get(place)?.id.0)),
        _ => Some((PG_CLASS, oid, u16::try_from(place + 1).ok()?)),
    };
    let read = meanings(&own, &parser::query(&view.query).ok()?, &[]).read;
    let mut all = read.into_iter().filter_map(column).collect::<BTreeSet<_>>();
    // Printed, its literals say their types.
    if !ctx.snapshot.catalog.types.is_empty()
        && let Some(printed) = sightline_analysis::view(&own, &view, false)
        && let Ok(query) = parser::query(printed.trim_end_matches(';'))
    {
        all.extend(types_of(&own, &query).into_iter().map(|oid| (PG_TYPE, oid, 0)));
    }
    Some(all)
}
