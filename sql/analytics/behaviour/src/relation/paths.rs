//! `paths()`: which events follow which, as the links of a sankey chart.
//!
//! One processor traces each entity's path, SQL counts the links, and a second processor merges the rare events.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, AsArray, Int32Array, Int64Array, RecordBatch, StringViewArray, UInt64Array};
use arrow::compute::{cast, take};
use arrow::datatypes::{DataType, Field, Int32Type, Int64Type, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{LogicalPlan, lit};
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, RelationFunction, Run, Worker};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::{Events, lower_name};
use crate::build_value_error;

const DEPTH_MAX: i32 = 100;
/// The name of the events that are not among the most frequent of their position.
const OTHER: &str = "(other)";
/// What ranking and merging take for each link, besides its names.
const LINK_BYTES: usize = 256;

pub(super) fn register(registry: &mut Registry) {
    let parameters = &["query", "entity", "time", "event", "start", "finish", "depth", "top"];
    RelationFunction { name: "paths", parameters, required: 4, plan }.register(
        registry,
        "How many entities go from each event to the next. See [Behaviour](behaviour.md#paths).",
        "SELECT * FROM paths((VALUES (1, 1, 'view'), (1, 2, 'cart'), (1, 3, 'buy')), column1, column2, column3, start => 'view')",
    );
}

fn plan(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let events = Events::read(call)?;
    let (event, ignores_case) = events.read_event(call)?;
    let (start, finish) = (call.setting("start", &SqlType::Text)?, call.setting("finish", &SqlType::Text)?);
    if start.is_some() && finish.is_some() {
        return Err(build_value_error("paths takes start or finish, not both"));
    }
    let tracing = Tracing { is_backward: finish.is_some(), ignores_case };
    let mut settings = vec![call.setting("depth", &SqlType::Integer)?.unwrap_or_else(|| lit(5))];
    settings.extend(start.or(finish));
    let top = call.setting("top", &SqlType::Integer)?.unwrap_or_else(|| lit(10));
    let feed = Feed::Groups { keys: 1, order: 2, parallel: true };
    let mut input = events.into_input(vec![("event", event)])?;
    if ignores_case {
        input = Input::all(call.expand(input, r#"SELECT entity, "time", lower(event) AS event FROM input"#)?);
    }
    let links = call.process(input, Vec::new(), settings, feed, tracing)?;
    let counts = "SELECT step, source, target, count(*) AS entities FROM input GROUP BY step, source, target";
    let counts = call.expand(Input::all(links), counts)?;
    let feed = Feed::Groups { keys: 0, order: 0, parallel: false };
    let merged = call.process(Input::all(counts), Vec::new(), vec![top], feed, Merging)?;
    call.expand(
        Input::all(merged),
        "SELECT step, source, target, entities FROM input ORDER BY step, entities DESC, source, target",
    )
}

fn read_count(value: &ScalarValue, name: &str, most: i32) -> Result<usize> {
    match value {
        ScalarValue::Int32(Some(count)) if (1..=most).contains(count) => Ok(*count as usize),
        _ => Err(build_value_error(format!("{name} must be between 1 and {most}"))),
    }
}

fn list_link_fields() -> Vec<Field> {
    vec![SqlType::Integer.field("step", true), SqlType::Text.field("source", true), SqlType::Text.field("target", true)]
}

#[derive(Debug)]
struct Tracing {
    /// Paths end at the anchor, rather than start there.
    is_backward: bool,
    /// The events arrive in lower case.
    ignores_case: bool,
}

impl Processor for Tracing {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(list_link_fields())
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        let anchor = match run.settings.get(1).map(|anchor| anchor.try_as_str().flatten()) {
            Some(None) => return Err(build_value_error("start and finish must not be NULL")),
            anchor => anchor.flatten().map(if self.ignores_case { lower_name } else { str::to_string }),
        };
        let depth = read_count(&run.settings[0], "depth", DEPTH_MAX)?;
        Ok(Box::new(Tracer { is_backward: self.is_backward, anchor, depth }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

struct Tracer {
    is_backward: bool,
    anchor: Option<String>,
    depth: usize,
}

impl Worker for Tracer {
    fn push(&mut self, batch: &RecordBatch, entities: &[Range<usize>], run: &mut Run) -> Result<()> {
        let events = cast(batch.column(2), &DataType::Utf8View)?;
        let names = events.as_string_view();
        let (mut steps, mut sources, mut targets, mut path) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for rows in entities {
            path.clear();
            path.extend(rows.clone().filter(|row| names.is_valid(*row)));
            path.dedup_by_key(|row| names.value(*row));
            let is_anchor = |row: &usize| self.anchor.as_deref().is_none_or(|anchor| anchor == names.value(*row));
            let Some(anchor) = path.iter().position(is_anchor) else { continue };
            // All paths have the anchor at the same position.
            let (shown, first_step) = match self.is_backward {
                true => (&path[anchor.saturating_sub(self.depth)..=anchor], 1 + self.depth.saturating_sub(anchor)),
                false => (&path[anchor..path.len().min(anchor + self.depth + 1)], 1),
            };
            for (step, link) in (first_step as i32..).zip(shown.windows(2)) {
                steps.push(step);
                sources.push(link[0] as u64);
                targets.push(link[1] as u64);
            }
        }
        let [sources, targets] = [sources, targets].map(|rows| take(&events, &UInt64Array::from(rows), None));
        run.emit(vec![Arc::new(Int32Array::from(steps)), sources?, targets?])
    }
}

#[derive(Debug)]
struct Merging;

impl Processor for Merging {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(list_link_fields().into_iter().chain([SqlType::BigInt.field("entities", true)]).collect())
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(Merger { top: read_count(&run.settings[0], "top", i32::MAX)? }))
    }

    fn is_cacheable(&self) -> bool {
        true
    }
}

struct Merger {
    top: usize,
}

impl Worker for Merger {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        run.reserve(batch.num_rows() * LINK_BYTES)?;
        let (steps, counts) =
            (batch.column(0).as_primitive::<Int32Type>(), batch.column(3).as_primitive::<Int64Type>());
        let (sources, targets) = (batch.column(1).as_string_view(), batch.column(2).as_string_view());
        let links = (0..batch.num_rows()).map(|row| {
            let step = steps.value(row);
            ((step, sources.value(row)), (step + 1, targets.value(row)), counts.value(row))
        });
        // Paths may start or end at a node, so its size is the larger of its two flows.
        let mut flows: HashMap<(i32, &str), (i64, i64)> = HashMap::new();
        for (source, target, count) in links.clone() {
            run.check()?;
            flows.entry(source).or_default().0 += count;
            flows.entry(target).or_default().1 += count;
        }
        let mut nodes =
            Vec::from_iter(flows.into_iter().map(|((at, name), flow)| (at, Reverse(flow.0.max(flow.1)), name)));
        nodes.sort_unstable();
        let frequent = nodes.chunk_by(|a, b| a.0 == b.0).flat_map(|nodes| nodes.iter().take(self.top));
        let frequent: HashSet<(i32, &str)> = frequent.map(|(at, _, name)| (*at, *name)).collect();
        let mut merged: BTreeMap<(i32, &str, &str), i64> = BTreeMap::new();
        for (source, target, count) in links {
            run.check()?;
            let [from, to] = [source, target].map(|node| if frequent.contains(&node) { node.1 } else { OTHER });
            *merged.entry((source.0, from, to)).or_default() += count;
        }
        run.emit(vec![
            Arc::new(Int32Array::from_iter_values(merged.keys().map(|(step, ..)| *step))),
            Arc::new(StringViewArray::from_iter_values(merged.keys().map(|(step, name, _)| format!("{step}: {name}")))),
            Arc::new(StringViewArray::from_iter_values(
                merged.keys().map(|(step, _, name)| format!("{}: {name}", step + 1)),
            )),
            Arc::new(Int64Array::from_iter_values(merged.values().copied())),
        ])
    }
}
