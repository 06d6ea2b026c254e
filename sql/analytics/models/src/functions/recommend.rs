//! `ml.recommend` and `ml.similar`.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, Float64Array, Int64Array, RecordBatch, StringViewArray, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::{Field, Schema};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::{Expr, LogicalPlan, lit};
use hashbrown::HashMap;
use sightline_context::error::from_datafusion;
use sightline_plan::relation_function::{Feed, Input, Processor, RelationCall, Run, Worker, cast_to};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::Privileges;
use sightline_types::sql_type::SqlType;

use super::{build_input, build_one_row, find_column, list_fields, open_model};
use crate::control::Control;
use crate::estimator::factorization::{Factorization, Ranking, check_rating};
use crate::handle::ModelHandle;
use crate::model::{Model, damaged};
use crate::options::ModelType;
use crate::stored::{ModelColumn, ValueKind};
use crate::values::{from_strings, invalid_parameter, to_numbers, to_strings};

const DEFAULT_TOP: i64 = 10;
const MAX_TOP: i64 = 1000;
/// What a recent event takes beside the key of its user, if it is that user's only one.
const EVENT_BYTES: usize = 128;
/// Results are handed over, and so counted against memory, in batches of about this many rows.
const BATCH_ROWS: usize = 8192;

/// What both functions know while they are planned.
#[derive(Debug)]
struct Request {
    model: Arc<ModelHandle>,
    user: ModelColumn,
    item: ModelColumn,
    /// If so, it is the last side input.
    has_among: bool,
    /// If so, it is the first side input.
    has_recent: bool,
}

/// What both functions know while they run.
struct Ranker {
    model: Arc<Model>,
    item_kind: ValueKind,
    top: usize,
    /// A flag for each item.
    allowed: Option<Vec<bool>>,
    control: Control,
}

impl Request {
    fn new(call: &mut RelationCall<'_>) -> Result<Request> {
        let model = open_model(call, Privileges::EXECUTE)?;
        model.require_type(call.name(), &[ModelType::MatrixFactorization])?;
        let [user, item] = <[ModelColumn; 2]>::try_from(model.signature().features.clone()).map_err(|_| damaged())?;
        Ok(Request { model, user, item, has_among: call.has("among"), has_recent: call.has("recent") })
    }

    fn plan_side_inputs(&self, call: &mut RelationCall<'_>) -> Result<Vec<Input>> {
        let mut inputs = Vec::new();
        if self.has_recent {
            let query = call.query("recent")?;
            let mut columns = read_keys(&query, "recent", &[&self.user, &self.item])?;
            let rating = self.model.signature().label.as_ref().map(|rating| find_column(&query, &rating.name));
            columns.push(rating.transpose()?.flatten().map_or(lit(1.0), |rating| cast_to(rating, &SqlType::Double)));
            inputs.push(build_input(query, columns));
        }
        if self.has_among {
            inputs.push(plan_keys(call, "among", &self.item)?);
        }
        Ok(inputs)
    }

    /// The first setting is `top`.
    fn create_ranker(&self, run: &Run) -> Result<Ranker> {
        let ScalarValue::Int64(Some(top @ 1..=MAX_TOP)) = run.settings[0] else {
            return Err(invalid_parameter(format!("argument \"top\" must be from 1 to {MAX_TOP}")));
        };
        let (model, control) = (self.model.load()?, Control::new(&self.model.ctx));
        let factors = model.factorization()?;
        control.reserve(factors.header.items.len() * (2 * size_of::<(u32, f32)>() + 1))?;
        let mut allowed = None;
        if let Some(among) = run.side_inputs.last().filter(|_| self.has_among) {
            let flags = allowed.insert(vec![false; factors.header.items.len()]);
            for (row, key) in to_strings(among.column(0))?.iter().enumerate() {
                control.check_row(row)?;
                key.and_then(|key| factors.find_item(key)).into_iter().for_each(|item| flags[item as usize] = true);
            }
        }
        Ok(Ranker { model, item_kind: self.item.kind, top: top as usize, allowed, control })
    }

    fn list_ranking_fields(&self) -> Vec<Field> {
        list_fields(&[("item", self.item.kind.sql_type()), ("score", SqlType::Double), ("rank", SqlType::BigInt)])
    }
}

impl Ranker {
    /// The columns `item`, `score` and `rank`.
    fn build_columns(&self, rankings: &[Ranking]) -> Result<Vec<ArrayRef>> {
        let (items, rows) = (&self.model.factorization()?.header.items, rankings.iter().flatten());
        let keys = StringViewArray::from_iter_values(rows.clone().map(|(item, _)| &items[*item as usize]));
        Ok(vec![
            from_strings(&keys, self.item_kind)?,
            Arc::new(Float64Array::from_iter_values(rows.map(|(_, score)| f64::from(*score)))),
            Arc::new(Int64Array::from_iter_values(rankings.iter().flat_map(|ranking| 1..=ranking.len() as i64))),
        ])
    }
}

/// Finds the keys by their names, or else by position if the query has no other columns.
fn read_keys(query: &LogicalPlan, argument: &str, keys: &[&ModelColumn]) -> Result<Vec<Expr>> {
    let named = keys.iter().map(|key| find_column(query, &key.name)).collect::<Result<Option<Vec<_>>>>()?;
    let all = query.schema().columns();
    let found = named.or_else(|| (all.len() == keys.len()).then(|| all.into_iter().map(Expr::Column).collect()));
    let found = found.ok_or_else(|| {
        let names = Vec::from_iter(keys.iter().map(|key| format!("\"{}\"", key.name))).join(" and ");
        Error::new(SqlState::UNDEFINED_COLUMN, format!("the query of argument \"{argument}\" must return {names}"))
    })?;
    Ok(found.into_iter().zip(keys).map(|(expr, key)| cast_to(expr, &key.kind.sql_type())).collect())
}

fn plan_keys(call: &mut RelationCall<'_>, argument: &str, key: &ModelColumn) -> Result<Input> {
    let query = call.query(argument)?;
    let columns = read_keys(&query, argument, &[key])?;
    Ok(build_input(query, columns))
}

fn plan_top(call: &mut RelationCall<'_>) -> Result<Expr> {
    Ok(call.setting("top", &SqlType::BigInt)?.unwrap_or(lit(DEFAULT_TOP)))
}

pub(super) fn plan_recommend(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let request = Request::new(call)?;
    let (users, side_inputs) = (plan_keys(call, "users", &request.user)?, request.plan_side_inputs(call)?);
    let settings = vec![plan_top(call)?];
    call.process(users, side_inputs, settings, Feed::Batches { parallel: false }, Recommend(request))
}

#[derive(Debug)]
struct Recommend(Request);

/// The items and ratings of recent events, by user.
type RecentEvents = HashMap<String, Vec<(u32, f32)>>;

struct RecommendWorker {
    ranker: Ranker,
    recent: RecentEvents,
}

impl Processor for Recommend {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        let user = self.0.user.kind.sql_type().field("user_id", true);
        Ok([vec![user], self.0.list_ranking_fields(), vec![SqlType::Text.field("reason", true)]].concat())
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        let ranker = self.0.create_ranker(run)?;
        let recent = match run.side_inputs.first().filter(|_| self.0.has_recent) {
            Some(events) => group_events(events, ranker.model.factorization()?, &ranker.control)?,
            None => RecentEvents::new(),
        };
        Ok(Box::new(RecommendWorker { ranker, recent }))
    }
}

/// Skips events with a NULL, and those whose item the model does not know.
fn group_events(events: &RecordBatch, model: &Factorization, control: &Control) -> Result<RecentEvents> {
    let (users, items) = (to_strings(events.column(0))?, to_strings(events.column(1))?);
    let (ratings, mut recent) = (to_numbers(events.column(2))?, RecentEvents::new());
    for (row, ((user, item), rating)) in users.iter().zip(&items).zip(&ratings).enumerate() {
        control.check_row(row)?;
        let (Some(user), Some(item), Some(rating)) = (user, item.and_then(|item| model.find_item(item)), rating) else {
            continue;
        };
        if check_rating(rating)? > 0.0 {
            control.reserve(EVENT_BYTES + user.len())?;
            recent.entry_ref(user).or_default().push((item, rating as f32));
        }
    }
    Ok(recent)
}

impl RecommendWorker {
    /// Returns the items and the reason for them.
    fn recommend(&self, user: Option<&str>) -> Result<(Ranking, &'static str)> {
        let Ranker { model, top, allowed, control, .. } = &self.ranker;
        let model = model.factorization()?;
        let mut history =
            user.and_then(|user| model.find_user(user)).map_or(Vec::new(), |user| model.history.row(user).to_vec());
        let reason = match user.and_then(|user| self.recent.get(user)) {
            Some(events) => {
                history.extend(events);
                history.sort_by_key(|(item, _)| *item);
                let by_item = history.chunk_by(|a, b| a.0 == b.0);
                history = by_item.map(|same| (same[0].0, same.iter().map(|(_, rating)| rating).sum())).collect();
                "recent"
            }
            None if history.is_empty() => "popular",
            None => "history",
        };
        Ok((model.recommend(&history, allowed.as_deref(), *top, control)?, reason))
    }
}

impl Worker for RecommendWorker {
    fn push(&mut self, batch: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        let step = BATCH_ROWS / self.ranker.top;
        for start in (0..batch.num_rows()).step_by(step) {
            let users = batch.column(0).slice(start, step.min(batch.num_rows() - start));
            let (mut rankings, mut rows, mut reasons) = (Vec::new(), Vec::new(), Vec::new());
            for (row, user) in (0_u32..).zip(&to_strings(&users)?) {
                run.check()?;
                let (ranking, reason) = self.recommend(user)?;
                rows.resize(rows.len() + ranking.len(), row);
                reasons.resize(rows.len(), reason);
                rankings.push(ranking);
            }
            let mut columns = vec![take(&users, &UInt32Array::from(rows), None)?];
            columns.extend(self.ranker.build_columns(&rankings)?);
            columns.push(Arc::new(StringViewArray::from_iter_values(reasons)));
            run.emit(columns)?;
        }
        Ok(())
    }
}

pub(super) fn plan_similar(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let request = Request::new(call)?;
    let side_inputs = request.plan_side_inputs(call)?;
    let settings = [plan_top(call)?].into_iter().chain(call.setting("item", &request.item.kind.sql_type())?).collect();
    call.process(build_one_row()?, side_inputs, settings, Feed::Batches { parallel: false }, Similar(request))
}

#[derive(Debug)]
struct Similar(Request);

struct SimilarWorker(Ranker);

impl Processor for Similar {
    fn output_fields(&self, _: &Schema) -> Result<Vec<Field>> {
        Ok(self.0.list_ranking_fields())
    }

    fn start(&self, run: &mut Run) -> Result<Box<dyn Worker>> {
        Ok(Box::new(SimilarWorker(self.0.create_ranker(run)?)))
    }
}

impl Worker for SimilarWorker {
    fn push(&mut self, _: &RecordBatch, _: &[Range<usize>], run: &mut Run) -> Result<()> {
        let Ranker { model, top, allowed, control, .. } = &self.0;
        let key = run.settings[1].to_array().map_err(from_datafusion)?;
        let (model, key) = (model.factorization()?, to_strings(&key)?);
        let Some(key) = key.iter().next().flatten() else { return Ok(()) };
        let Some(item) = model.find_item(key) else {
            control.notify(format!("the model has not been trained on item \"{key}\""));
            return Ok(());
        };
        run.emit(self.0.build_columns(&[model.list_similar(item, allowed.as_deref(), *top)])?)
    }
}
