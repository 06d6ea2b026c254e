//! NOTIFY of a schedule. A failing schedule is an incident with one instance, which its next success resolves.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_lifecycle::record::put_state;
use sightline_storage::command::Op;
use sightline_types::error::Result;

use super::machine::{self, Input, Step};
use super::{AlertStatus, ERROR, Instance, Transition, incidents, own_labels, route, rule};

/// Returns the operations that report the end of a run. `error` is `None` for a success.
pub(crate) fn report_run(ctx: &Arc<QueryContext>, schedule: &Object, error: Option<&str>) -> Result<Vec<Op>> {
    let mut status = AlertStatus::of(ctx, schedule)?;
    if status.instances.is_empty() && (error.is_none() || schedule.clauses.notify.is_none()) {
        return Ok(Vec::new());
    }
    let mut ops = Vec::from_iter(incidents::reopen(&ctx.snapshot, schedule, &mut status)?);
    let (t, old) =
        (ctx.database.engine.clock().now_us().max(status.at + 1), status.instances.remove(ERROR).unwrap_or_default());
    let input = error.map_or(Input::False, |_| Input::True(schedule.clauses.severity.unwrap_or_default()));
    let step = Step { reason: Some(ERROR), ..machine::next(old.phase, input, t, &rule(schedule)?) };
    let values = error.map(|error| (ERROR.to_string(), error.into())).into_iter().collect();
    let mut transitions = [Transition::new(ERROR, step, Instance { labels: own_labels(schedule), values, ..old })];
    ops.extend(route::route(ctx, schedule, &mut transitions, t)?);
    let instances: BTreeMap<_, _> =
        transitions.into_iter().filter(|x| x.instance.phase.fires()).map(|x| (x.fingerprint, x.instance)).collect();
    ops.push(put_state(&ctx.snapshot, schedule.def.id, &AlertStatus { at: t, instances, ..status }));
    Ok(ops)
}
