//! `information_schema.routines` and `parameters`: the functions of `pg_proc`.

use arrow::array::RecordBatch;
use sightline_context::catalog::pg_proc::{self, Function};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_context::routine::{Routine, find_type};
use sightline_types::error::Result;
use sightline_types::routine::{ParameterMode, Volatility};

use super::types::{Described, described, described_oid};
use crate::routines::{find_source, format_default};

/// The tenant's own routines that the session may call.
fn list_callable(ctx: &QueryContext) -> Result<Vec<Routine>> {
    let mut routines = Routine::list(&ctx.snapshot.catalog)?;
    routines.retain(|routine| routine.check_execute(&ctx.identity).is_ok());
    Ok(routines)
}

fn describe_type(ctx: &QueryContext, oid: u32) -> Described {
    find_type(ctx, oid).map_or_else(|_| described_oid(oid), |ty| described(&ty))
}

fn schema(f: &Function) -> &'static str {
    if f.is_hidden() { "information_schema" } else { "pg_catalog" }
}

/// Functions may share a name, so their OID stands behind it.
fn specific_name(f: &Function) -> String {
    format!("{}_{}", f.name, f.oid)
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "specific_catalog",
        "specific_schema",
        "specific_name",
        "routine_catalog",
        "routine_schema",
        "routine_name",
        "routine_type",
        "data_type",
        "type_udt_catalog",
        "type_udt_schema",
        "type_udt_name",
        "dtd_identifier",
        "routine_body",
        "routine_definition",
        "external_language",
        "parameter_style",
        "is_deterministic",
        "sql_data_access",
        "is_null_call",
        "schema_level_routine",
        "max_dynamic_result_sets",
        "security_type",
        "as_locator",
        "is_udt_dependent",
    ];
    let mut rows = Rows::new(relation, names);
    for f in pg_proc::all() {
        let catalog = || Value::from(&ctx.identity.tenant_name);
        let result = described_oid(f.result);
        rows.push([
            catalog(),
            schema(f).into(),
            specific_name(f).into(),
            catalog(),
            schema(f).into(),
            f.name.to_string().into(),
            (f.kind == "f").then_some("FUNCTION").into(),
            result.data_type.into(),
            catalog(),
            result.udt.0.into(),
            result.udt.1.into(),
            "0".into(),
            (if f.is_sql() { "SQL" } else { "EXTERNAL" }).into(),
            f.source().to_string().into(),
            f.language().to_uppercase().into(),
            "GENERAL".into(),
            super::yes_no(f.is_immutable()).into(),
            "MODIFIES".into(),
            (f.kind == "f").then(|| super::yes_no(f.is_strict())).into(),
            "YES".into(),
            0.into(),
            "INVOKER".into(),
            "NO".into(),
            "NO".into(),
        ]);
    }
    for routine in list_callable(ctx)? {
        let catalog = || Value::from(&ctx.identity.tenant_name);
        let schema = || Value::from(routine.schema_name(&ctx.snapshot.catalog).to_owned());
        let (result, is_function) = (describe_type(ctx, routine.result), routine.as_aggregate().is_none());
        rows.push([
            catalog(),
            schema(),
            format!("{}_{}", routine.name, routine.id).into(),
            catalog(),
            schema(),
            (&routine.name).into(),
            is_function.then_some("FUNCTION").into(),
            result.data_type.into(),
            catalog(),
            result.udt.0.into(),
            result.udt.1.into(),
            "0".into(),
            (if routine.language() == "sql" { "SQL" } else { "EXTERNAL" }).into(),
            find_source(&routine).into(),
            routine.language().to_uppercase().into(),
            "GENERAL".into(),
            super::yes_no(routine.attributes.volatility == Volatility::Immutable).into(),
            "MODIFIES".into(),
            is_function.then(|| super::yes_no(routine.attributes.is_strict)).into(),
            "YES".into(),
            0.into(),
            "INVOKER".into(),
            "NO".into(),
            "NO".into(),
        ]);
    }
    rows.finish()
}

pub(super) fn build_parameters(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "specific_catalog",
        "specific_schema",
        "specific_name",
        "ordinal_position",
        "parameter_mode",
        "is_result",
        "as_locator",
        "parameter_name",
        "data_type",
        "udt_catalog",
        "udt_schema",
        "udt_name",
        "dtd_identifier",
        "parameter_default",
    ];
    let mut rows = Rows::new(relation, names);
    for f in pg_proc::all() {
        for (at, (ty, mode)) in f.all().into_iter().enumerate() {
            let catalog = || Value::from(&ctx.identity.tenant_name);
            let number = i64::try_from(at + 1).unwrap_or(i64::MAX);
            let ty = described_oid(ty);
            rows.push([
                catalog(),
                schema(f).into(),
                specific_name(f).into(),
                number.into(),
                (if mode == 'o' { "OUT" } else { "IN" }).into(),
                "NO".into(),
                "NO".into(),
                f.names.get(at).copied().filter(|n| !n.is_empty()).into(),
                ty.data_type.into(),
                catalog(),
                ty.udt.0.into(),
                ty.udt.1.into(),
                number.to_string().into(),
                f.default(number).into(),
            ]);
        }
    }
    for routine in list_callable(ctx)? {
        for (parameter, number) in routine.parameters.iter().zip(1_i64..) {
            let catalog = || Value::from(&ctx.identity.tenant_name);
            let ty = describe_type(ctx, parameter.ty);
            let mode = match parameter.mode {
                ParameterMode::In | ParameterMode::Variadic => "IN",
                ParameterMode::Out | ParameterMode::Table => "OUT",
                ParameterMode::InOut => "INOUT",
            };
            rows.push([
                catalog(),
                routine.schema_name(&ctx.snapshot.catalog).to_owned().into(),
                format!("{}_{}", routine.name, routine.id).into(),
                number.into(),
                mode.into(),
                "NO".into(),
                "NO".into(),
                Some(&parameter.name).filter(|name| !name.is_empty()).into(),
                ty.data_type.into(),
                catalog(),
                ty.udt.0.into(),
                ty.udt.1.into(),
                number.to_string().into(),
                format_default(ctx, parameter).into(),
            ]);
        }
    }
    rows.finish()
}
