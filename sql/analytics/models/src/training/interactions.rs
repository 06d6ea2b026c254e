//! Trains a recommender on pairs of users and items, and measures it on pairs that are held out.

use arrow::array::RecordBatch;
use sightline_types::error::{Error, Result, SqlState};

use super::sample::Dictionary;
use super::{pack_model, too_few_rows};
use crate::control::Control;
use crate::estimator::als::{self, Interaction, SparseMatrix};
use crate::estimator::factorization::{Factorization, FactorizationHeader, Ranking, check_rating};
use crate::estimator::metrics::{Evaluation, Metric};
use crate::model::{Header, Parameters};
use crate::options::Options;
use crate::stored::{Signature, TrainedModel};
use crate::values::{to_numbers, to_strings};

/// An interaction is held in a growing list, in the split, in two sparse matrices and in the stored form.
const INTERACTION_BYTES: usize = 64;
/// The length of the lists that the evaluation scores.
const TOP: usize = 10;
const MAX_EVALUATED_USERS: usize = 1000;

#[derive(Default)]
pub(super) struct InteractionLog {
    users: Dictionary,
    items: Dictionary,
    interactions: Vec<Interaction>,
}

impl InteractionLog {
    /// Adds rows of a user, an item, and the sum and the least of their ratings.
    pub(super) fn push(&mut self, batch: &RecordBatch, control: &Control) -> Result<()> {
        if self.interactions.len() + batch.num_rows() > u32::MAX as usize {
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, "there are too many pairs of a user and an item"));
        }
        control.reserve(batch.num_rows() * INTERACTION_BYTES)?;
        let (users, items) = (to_strings(batch.column(0))?, to_strings(batch.column(1))?);
        let (sums, minimums) = (to_numbers(batch.column(2))?, to_numbers(batch.column(3))?);
        for row in 0..batch.num_rows() {
            check_rating(minimums.value(row))?;
            let rating = check_rating(sums.value(row))?;
            if rating > 0.0 {
                let user = self.users.encode(users.value(row), control)?;
                self.interactions.push((user, self.items.encode(items.value(row), control)?, rating));
            }
        }
        Ok(())
    }
}

pub(super) fn train(
    log: InteractionLog,
    options: &Options,
    signature: Signature,
    control: &Control,
) -> Result<TrainedModel> {
    let InteractionLog { users, items, mut interactions } = log;
    if interactions.len() < 2 {
        return Err(too_few_rows(interactions.len()));
    }
    let ((users, user_positions), (items, item_positions)) = (users.sort(), items.sort());
    for (user, item, _) in &mut interactions {
        (*user, *item) = (user_positions[*user as usize], item_positions[*item as usize]);
    }
    interactions.sort_unstable_by_key(|(user, item, _)| (*user, *item));
    let header = FactorizationHeader {
        factors: options.count("num_factors"),
        l2_reg: options.number("l2_reg"),
        alpha: options.number("wals_alpha"),
        users,
        items,
    };
    let (mut rng, holdout) = (options.create_rng(), options.number("holdout"));
    let (held_out, kept): (Vec<Interaction>, Vec<Interaction>) = interactions.iter().partition(|_| rng.f64() < holdout);
    let (header, evaluation) = if held_out.is_empty() {
        (header, None)
    } else {
        let trial = fit(header, &kept, options, control)?;
        let evaluation = evaluate(&trial, &held_out, control)?;
        (trial.header, Some(evaluation))
    };
    // The published model has seen everything: it must not recommend what a user has already.
    let model = fit(header, &interactions, options, control)?;
    let arrays = model.encode_arrays();
    let header = Header { evaluation, parameters: Parameters::Factorization(model.header) };
    pack_model(&header, &arrays, signature, interactions.len(), control)
}

fn fit(
    header: FactorizationHeader,
    interactions: &[Interaction],
    options: &Options,
    control: &Control,
) -> Result<Factorization> {
    let by_user = SparseMatrix::new(header.users.len(), interactions.iter().copied());
    let by_item = SparseMatrix::new(header.items.len(), interactions.iter().map(|(user, item, r)| (*item, *user, *r)));
    let item_factors = als::fit(&by_user, &by_item, &header, options, control)?;
    Factorization::new(header, by_user, item_factors, control)
}

/// Counts the held-out items among each user's recommendations, and among the most popular items.
fn evaluate(model: &Factorization, held_out: &[Interaction], control: &Control) -> Result<Evaluation> {
    let users = held_out.chunk_by(|a, b| a.0 == b.0);
    let stride = users.clone().count().div_ceil(MAX_EVALUATED_USERS);
    let (mut hits, mut popular_hits, mut relevant, mut recommended) = (0, 0, 0, 0);
    for expected in users.step_by(stride) {
        let history = model.history.row(expected[0].0 as usize);
        let count_hits = |ranking: Ranking| {
            ranking.iter().filter(|(item, _)| expected.binary_search_by_key(item, |pair| pair.1).is_ok()).count()
        };
        hits += count_hits(model.recommend(history, None, TOP, control)?);
        popular_hits += count_hits(model.list_popular(history, None, TOP));
        relevant += expected.len();
        recommended += TOP;
    }
    let metrics = [("recall_at_10", relevant), ("precision_at_10", recommended)]
        .map(|(name, total)| Metric::new(name, hits as f64 / total as f64, popular_hits as f64 / total as f64));
    Ok(Evaluation { metrics: metrics.into(), rows: relevant as u64, source: "holdout".to_string() })
}
