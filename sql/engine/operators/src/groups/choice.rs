//! Chooses between two plans for aggregates that collect rows, by the number of groups in the first rows.
//!
//! If a batch brings each group hundreds of rows, an accumulator for each group is faster than a sort.

use std::fmt;
use std::sync::Arc;

use datafusion::common::hash_utils::{RandomState, create_hashes};
use datafusion::common::{HashSet, Result};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};

use super::sorted::SortedGroups;
use crate::adjacent::GroupEvaluator;
use crate::fallback::Template;
use crate::node::{Batches, Execution, Operator, defer_all, replay};
use crate::{Expression, count_partitions, evaluate};

const ROWS_PER_GROUP_MIN: usize = 200;

pub(crate) struct GroupsChoice {
    pub(crate) groups: Arc<SortedGroups>,
    /// The keys, as expressions of the input.
    pub(crate) keys: Vec<Expression>,
    pub(crate) for_many: Template,
    pub(crate) for_few: Template,
}

impl GroupsChoice {
    async fn choose(self: Arc<Self>, execution: Arc<Execution>) -> Result<Vec<Batches>> {
        let peek = async |partition: usize| {
            let mut input = execution.read_input(partition)?;
            Result::<_>::Ok((input.try_next().await?, input))
        };
        let inputs = try_join_all((0..count_partitions(&execution.input)).map(peek)).await?;
        let (mut rows, mut groups) = (0, 0);
        for batch in inputs.iter().filter_map(|(first, _)| first.as_ref()) {
            let keys = self.keys.iter().map(|key| evaluate(key, batch)).collect::<Result<Vec<_>>>()?;
            let mut hashes = vec![0; batch.num_rows()];
            create_hashes(&keys, &RandomState::with_seed(0), &mut hashes)?;
            rows += hashes.len();
            groups += hashes.into_iter().collect::<HashSet<_>>().len();
        }
        let plan = if groups * ROWS_PER_GROUP_MIN < rows { &self.for_few } else { &self.for_many };
        // The sampled batches go back in front of their streams. A stream that has ended must not be polled again.
        let inputs = inputs.into_iter().map(|(first, rest)| match first {
            Some(first) => replay(vec![first]).chain(rest).boxed(),
            None => replay(Vec::new()),
        });
        execution.run_template(plan, inputs.collect())
    }
}

impl fmt::Display for GroupsChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "mode=Adaptive, {}", self.groups)
    }
}

impl Operator for GroupsChoice {
    fn name(&self) -> &'static str {
        SortedGroups::NAME
    }

    fn list_expressions(&self) -> Vec<Expression> {
        [self.groups.list_expressions(), self.keys.clone()].concat()
    }

    fn create_streams(self: Arc<Self>, execution: &Arc<Execution>) -> Vec<Batches> {
        defer_all(execution.outputs, self.choose(execution.clone()))
    }
}
