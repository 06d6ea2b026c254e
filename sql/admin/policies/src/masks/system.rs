//! The views of `sys` that list masking policies and column attributes.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{access, objects};
use sightline_context::masking::{ColumnRule, ColumnRules, OnErase, list_masked};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_storage::catalog::TableDef;
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;
use sightline_types::object_kind::ObjectKind;

use super::columns::is_indexed;
use super::policy::NamedPolicy;

pub(super) const RELATIONS: [SystemRelation; 4] = [
    SystemRelation::declare(
        Exposure::Nothing,
        "15220\tsys\tmasking_policies\tv
        policy_id:oid    The policy's OID.
        name:name        The policy's name.
        signature:text   Its parameters and result, such as `(v text) RETURNS text`.
        expression:text  The SQL that computes the masked value; NULL except for the owner.
        owner:name       The role that owns it.",
        list_policies,
        "Masking policies. Only a policy's owner sees its expression.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15221\tsys\tmasking_policy_columns\tv
        policy:name          The masking policy's name.
        table_oid:oid        The table's OID.
        schema_name:name     The table's schema.
        table_name:name      The table's name.
        column_name:name     The masked column.
        using_columns:_text  The policy's arguments, beginning with the masked column.",
        list_policy_columns,
        "The columns that have a masking policy.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15222\tsys\tcolumn_attributes\tv
        table_oid:oid        The table's OID.
        schema_name:name     The table's schema.
        table_name:name      The table's name.
        column_name:name     The column's name.
        position:int4        The column's number, as in `pg_attribute.attnum`.
        type:text            Its SQL type.
        class:text           `public`, `internal`, `confidential` or `secret`.
        pii:text             The kind of personal data, such as `email`; NULL if not set.
        filterable:bool      Whether segment rules accept it. True unless set.
        indexed:bool         Whether it is in a non-unique index other than BRIN, or is a unique key by itself.
        display_name:text    A label for applications; NULL if not set.
        masking_policy:name  The name of its masking policy, or NULL.
        masked:bool          Whether the current role reads masked values.
        comment:text         The column's comment, or NULL.
        on_erase:text        `null` or `keep`; NULL if not set.",
        list_column_attributes,
        "The attributes of all columns, and whether the current role sees them masked.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15223\tsys\tentity_columns\tv
        entity_id:oid        The entity's OID.
        entity:name          The entity's name.
        table_oid:oid        The table's OID.
        schema_name:name     The table's schema.
        table_name:name      The table's name.
        column_name:name     The column's name.
        position:int4        The column's number, as in `pg_attribute.attnum`.
        type:text            Its SQL type.
        class:text           `public`, `internal`, `confidential` or `secret`.
        pii:text             The kind of personal data, such as `email`; NULL if not set.
        filterable:bool      Whether segment rules accept it. True unless set.
        indexed:bool         Whether it is in a non-unique index other than BRIN, or is a unique key by itself.
        display_name:text    A label for applications; NULL if not set.
        masking_policy:name  The name of its masking policy, or NULL.
        masked:bool          Whether the current role reads masked values.
        comment:text         The column's comment, or NULL.
        on_erase:text        `null` or `keep`; NULL if not set.",
        list_entity_columns,
        "The columns of each entity, with their attributes.",
    ),
];

fn list_policies(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(NamedPolicy::list(&ctx.snapshot.catalog)?.iter().map(|named| {
        Ok(vec![
            named.definition.id.into(),
            named.name().to_string().into(),
            named.write_signature().into(),
            // It may have a salt in it.
            named.check_owner(ctx).ok().map(|_| &named.policy.body).into(),
            objects::role_name(ctx, named.policy.owner).into_owned().into(),
        ])
    }))
}

fn list_policy_columns(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for table in objects::tables(ctx).filter(|table| may_see(ctx, table)) {
        let find_name = |id: &u16| table.column_by_id(ColumnId(*id)).map(|column| column.name.clone());
        for rule in ColumnRules::load(&ctx.snapshot.catalog, table)?.columns {
            let Some(mask) = &rule.mask else { continue };
            let columns = [find_name(&rule.column).into(), Vec::from_iter(mask.arguments.iter().map(find_name)).into()];
            rows.push(Ok([&[find_policy_name(ctx, &rule)][..], &describe_table(ctx, table), &columns].concat()));
        }
    }
    relation.of(rows)
}

fn list_column_attributes(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for table in objects::tables(ctx).filter(|table| may_see(ctx, table)) {
        rows.extend(describe_columns(ctx, table)?.into_iter().map(Ok));
    }
    relation.of(rows)
}

fn list_entity_columns(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (catalog, mut rows) = (&ctx.snapshot.catalog, Vec::new());
    let entities = catalog.objects.values().filter(|def| def.kind == ObjectKind::Entity);
    for def in entities.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok()) {
        let Some((table, _)) = Object::load(def)?.entity(catalog)?.filter(|(table, _)| may_see(ctx, table)) else {
            continue;
        };
        let entity: Vec<Value> = vec![def.id.0.into(), (&def.name).into()];
        rows.extend(describe_columns(ctx, &table)?.into_iter().map(|row| Ok([entity.clone(), row].concat())));
    }
    relation.of(rows)
}

fn may_see(ctx: &QueryContext, table: &Arc<TableDef>) -> bool {
    access::may_know(ctx, &objects::Object::Table(table))
}

fn describe_table(ctx: &QueryContext, table: &TableDef) -> [Value; 3] {
    [table.id.0.into(), objects::schema_name(ctx, table.schema.0).map(str::to_string).into(), (&table.name).into()]
}

fn find_policy_name(ctx: &QueryContext, rule: &ColumnRule) -> Value {
    let policy = rule.mask.as_ref().and_then(|mask| ctx.snapshot.catalog.definitions.get_by_id(mask.policy));
    policy.map(|definition| &definition.name).into()
}

/// The table's rows of `sys.column_attributes`.
fn describe_columns(ctx: &QueryContext, table: &TableDef) -> Result<Vec<Vec<Value>>> {
    let rules = ColumnRules::load(&ctx.snapshot.catalog, table)?;
    let (masked, default) = (list_masked(ctx, table, &ctx.identity), ColumnRule::default());
    let rows = table.columns.iter().map(|column| {
        let rule = rules.columns.iter().find(|rule| rule.column == column.id.0).unwrap_or(&default);
        let attributes: [Value; 12] = [
            (&column.name).into(),
            i32::from(column.id.0).into(),
            column.ty.to_string().into(),
            rule.class.name().into(),
            rule.pii.clone().into(),
            rule.filterable.unwrap_or(true).into(),
            is_indexed(table, column.id).into(),
            rule.display_name.clone().into(),
            find_policy_name(ctx, rule),
            masked.contains(&column.id).into(),
            column.comment.clone().into(),
            rule.on_erase.map(OnErase::name).into(),
        ];
        describe_table(ctx, table).into_iter().chain(attributes).collect()
    });
    Ok(rows.collect())
}
