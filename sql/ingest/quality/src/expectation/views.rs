//! `sys.expectations` and `sys.expectation_results`.

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::history::EXPECTATIONS;
use sightline_context::catalog::objects::{qualify_name, role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_lifecycle::runner::{Progress, show_trigger};
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use super::run::read_last_violations;
use super::{OnViolation, find_subject, find_table};

pub(super) fn register(registry: &mut Registry) {
    registry.add(SystemRelation::declare(
        Exposure::Objects(&[ObjectKind::Expectation], &["reason", "last_error"]),
        "15840\tsys\texpectations\tv
        expectation_id:oid       The expectation's OID.
        schema_name:name         The expectation's schema.
        name:name                The expectation's name.
        owner:name               The role that owns it.
        table_name:text          The table that it checks, with its schema.
        rule:text                The CHECK condition, or the query.
        trigger:text             When the query runs; NULL for a CHECK.
        on_violation:text        `warn`, `fail` or `dead letter`.
        dead_letter_table:text   The table for rejected rows; NULL for `warn` and `fail`.
        state:text               `active` or `paused`.
        reason:text              Why it is paused, if recorded and not hidden by policies or masks.
        last_run_at:timestamptz  When its last run committed; NULL before the first.
        last_violations:int8     The violations that this run found.
        last_error:text          Why the last run failed; NULL except for roles that may alter it.
        comment:text             Its comment, or NULL.",
        build_expectations,
        "[Expectations](quality.md#expectations), with the result of their last run.",
    ));
    registry.add(SystemRelation::declare(
        Exposure::Nothing,
        "15841\tsys\texpectation_results\tv
        expectation_id:int8  The expectation's OID.
        name:text            The expectation's name.
        table_name:text      The checked table, with its schema.
        at:timestamptz       The time of the check.
        origin:text          `run` or `write`.
        on_violation:text    The action at that time: `warn`, `fail` or `dead letter`.
        rows_checked:int8    The number of rows examined.
        violations:int8      The number of rows that broke the rule.",
        |_, relation| relation.of([]),
        "Each run of an expectation, and each write that violated one, for 90 days.",
    ));
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Counts {
    pub(super) checked: u64,
    pub(super) violations: u64,
}

impl Counts {
    pub(super) fn add(&mut self, checked: usize, violations: usize) {
        self.checked += checked as u64;
        self.violations += violations as u64;
    }
}

/// Returns the operations that add rows to `sys.expectation_results`.
pub(super) fn record_results<'a>(
    ctx: &QueryContext,
    origin: &'static str,
    results: impl Iterator<Item = (&'a Object, Counts)>,
) -> Result<Vec<Op>> {
    let mut rows = Vec::new();
    for (object, counts) in results {
        rows.push(vec![
            object.def.id.0.into(),
            (&object.def.name).into(),
            show_table(ctx, find_subject(&ctx.snapshot.catalog, object)?),
            ctx.now_us.into(),
            origin.into(),
            OnViolation::of(object).name().into(),
            counts.checked.cast_signed().into(),
            counts.violations.cast_signed().into(),
        ]);
    }
    Ok(Vec::from_iter(EXPECTATIONS.append(&ctx.snapshot, rows)?))
}

fn show_table(ctx: &QueryContext, table: &TableDef) -> Value {
    qualify_name(ctx, table.schema, &table.name).into()
}

fn build_expectations(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let all = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Expectation);
    let visible = all.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok());
    relation.of(visible.map(|def| build_row(ctx, &Object::load(def)?)))
}

fn build_row(ctx: &QueryContext, object: &Object) -> Result<Vec<Value>> {
    let (catalog, def, action) = (&ctx.snapshot.catalog, &object.def, OnViolation::of(object));
    let (check, progress) = (&object.clauses.data.check, Progress::load(&ctx.snapshot, def.id)?);
    let letters = match action {
        OnViolation::DeadLetter(letters) => show_table(ctx, find_table(catalog, letters)?),
        OnViolation::Warn | OnViolation::Fail => Value::Null,
    };
    // An error may quote a value that the owner's query has read.
    let is_owner = authorize(&ctx.identity, Action::ChangeObject(def)).is_ok();
    Ok(vec![
        def.id.0.into(),
        schema_name(ctx, def.schema.0).map(str::to_string).into(),
        (&def.name).into(),
        role_name(ctx, def.owner.0).into_owned().into(),
        show_table(ctx, find_subject(catalog, object)?),
        if check.is_some() { check.clone() } else { object.query(catalog)? }.into(),
        check.is_none().then(|| show_trigger(ctx, def)).into(),
        action.name().into(),
        letters,
        if def.paused.is_some() { "paused" } else { "active" }.into(),
        derived::show_pause_reason(ctx, def).into(),
        progress.committed_at.into(),
        read_last_violations(&progress).into(),
        progress.last_error.filter(|_| is_owner).into(),
        def.comment.clone().into(),
    ])
}
