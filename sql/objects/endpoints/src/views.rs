//! `sys.endpoints` and `sys.tasks`.

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::{role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::address::build_path;
use crate::task::load_tasks;
use crate::{Endpoint, identify_client};

const ENDPOINTS: &str = "15300\tsys\tendpoints\tv
    endpoint_id:oid   The endpoint's OID.
    schema_name:name  The endpoint's schema.
    name:name         The endpoint's name.
    parameters:text   The parameter list, as SQL; empty if there is none.
    path:text         The URL path that serves it.
    owner:name        The role that owns it.
    comment:text      Its comment, or NULL.";
const TASKS: &str = "15301\tsys\ttasks\tv
    task_id:text             The identifier in the task's URL.
    role_name:name           The role that sent the request.
    request:text             The HTTP method and path.
    state:text               `running`, `succeeded`, `failed` or `cancelled`.
    created_at:timestamptz   When the request was accepted.
    finished_at:timestamptz  When it ended; NULL while it runs.
    expires_at:timestamptz   When the task and its result expire, 24 hours after `created_at`.
    result_bytes:int8        The size of the stored result; NULL if there is none.
    sqlstate:text            The error code; NULL without an error.";

pub(crate) fn register(registry: &mut Registry) {
    registry.add(SystemRelation::declare(
        Exposure::Nothing,
        ENDPOINTS,
        build_endpoints,
        "Saved queries that HTTP serves.",
    ));
    registry.add(SystemRelation::declare(
        Exposure::Nothing,
        TASKS,
        build_tasks,
        "HTTP requests that run or ran in the background. The tenant's owner sees all, and others see their own.",
    ));
}

fn build_endpoints(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let all = ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Endpoint);
    relation.of(all.filter(|def| authorize(&ctx.identity, Action::SeeObject(def)).is_ok()).map(|def| {
        let endpoint = Endpoint::load(ctx, def)?;
        let parameters = Vec::from_iter(endpoint.object().parameters().iter().map(ToString::to_string));
        Ok(vec![
            def.id.0.into(),
            schema_name(ctx, def.schema.0).map(str::to_string).into(),
            (&def.name).into(),
            parameters.join(", ").into(),
            build_path(&ctx.identity.tenant_name, "endpoints", endpoint.path_name()).into(),
            role_name(ctx, def.owner.0).into_owned().into(),
            def.comment.clone().into(),
        ])
    }))
}

fn build_tasks(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (client, sees_all) =
        (identify_client(ctx.identity.role, ctx.login()), ctx.identity.superuser || ctx.identity.owner);
    let now_us = ctx.database.engine.clock().now_us();
    let mut tasks = load_tasks(&ctx.database, ctx.identity.tenant, None, !ctx.limits.tenure().is_replica())?;
    tasks.retain(|task| (sees_all || task.is_of(&client)) && now_us < task.expires_us());
    relation.of(tasks.into_iter().map(|task| {
        Ok(vec![
            (&task.id).into(),
            role_name(ctx, task.role).into_owned().into(),
            (&task.request).into(),
            task.state.name().into(),
            task.created_us.into(),
            task.finished_us.into(),
            task.expires_us().into(),
            task.result.as_ref().map(|result| result.bytes.cast_signed()).into(),
            task.error().map(|error| error.code().as_str().to_string()).into(),
        ])
    }))
}
