//! Proposals in a cluster: through this node's tenure of the group, or forwarded to its leader.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::LocalLog;
use crate::cluster::{Agreement, Tenure, home_moved, no_majority, outcome_unknown};
use crate::command::{Command, Op, Outcome};
use crate::entry::{Draft, EntryBuilder};
use crate::error::{Error, Result, SqlState};
use crate::format::entry::encode_data;
use crate::ids::{GroupId, Index, META_GROUP};
use crate::writer::Request;
use crate::writer::intake::Arrival;

/// How long a forwarded command is retried, and how often.
const FORWARD_MAX: Duration = Duration::from_secs(10);
const FORWARD_EVERY: Duration = Duration::from_millis(500);
/// How long the writer has to settle a command after its tenure has closed.
const SETTLE_MAX: Duration = Duration::from_secs(1);

impl LocalLog {
    /// Returns when everything that the groups committed before the call is visible here.
    pub(crate) async fn barrier(&self, groups: &[GroupId]) -> Result<()> {
        // Without peers nobody else commits, and what was acknowledged is visible already.
        if self.published.identity.is_none() { Ok(()) } else { self.agreement()?.barrier(groups).await }
    }

    fn agreement(&self) -> Result<&Arc<dyn Agreement>> {
        self.published.agreement.get().ok_or_else(no_majority)
    }

    pub(super) async fn propose_replicated(&self, group: GroupId, mut command: Command) -> Result<Outcome> {
        let bound = command.tenure.take();
        if let Some(tenure) = &bound {
            tenure.check()?;
            if tenure.is_replica() {
                return Err(Error::new(SqlState::new("25006"), "cannot write in a session on a replica").refusal());
            }
        }
        let level = command.ops.iter().map(Op::level).max().unwrap_or(1);
        if level > 1 {
            self.published.meta().require_level(level).map_err(Error::refusal)?;
        }
        self.agreement()?.check_time(command.at)?;
        // The writer gets the group's own tenure, since the end of one tenant's stay must not fail an entry that others share.
        let current = self.published.homes.tenure(group);
        let bound = bound.filter(|tenure| tenure.group == group || !is_forwarded(group, &command));
        match (bound, current) {
            (Some(bound), Some(tenure)) if bound.origin() == tenure.origin() => self.lead(tenure, command).await,
            // The tenure has closed, or the tenant has moved to another group.
            (Some(_), _) => Err(home_moved()),
            (None, Some(tenure)) if !is_forwarded(group, &command) => self.lead(tenure, command).await,
            (None, _) if command.ops.iter().any(adds_parts) => Err(home_moved()),
            (None, _) => self.forward(group, command).await,
        }
    }

    async fn lead(&self, tenure: Tenure, command: Command) -> Result<Outcome> {
        let (group, closed, premise) = (tenure.group, tenure.closed.clone(), command.premise);
        let admit = async {
            self.published.sharing.prepare(&tenure, &command.ops).await?;
            self.admit(group, command).await
        };
        let admitted = closed.run_until_cancelled(admit).await.ok_or_else(home_moved)?;
        let (proposal, mut answer, _open) = admitted.map_err(|e| e.refusal())?;
        if self.published.intake.push(Arrival { tenure, premise, proposal }) {
            self.send(Request::Wake)?;
        }
        if let Some(result) = closed.run_until_cancelled(&mut answer).await {
            return result.map_err(|_| outcome_unknown())?;
        }
        // Only the writer knows whether the command has left.
        drop(self.send(Request::Call(Box::new(move |writer| writer.expire(group)))));
        timeout(SETTLE_MAX, answer).await.ok().and_then(Result::ok).ok_or_else(outcome_unknown)?
    }

    /// Sends the command to the leader until it is applied here. Its id makes repeats harmless.
    async fn forward(&self, group: GroupId, command: Command) -> Result<Outcome> {
        let (id, mut builder) = (command.id, EntryBuilder::default());
        builder.push(Draft::new(command, None)?);
        let data = encode_data(&builder.finish(group, Index(0))?)?;
        // Without a majority this fails while the outcome is still certain.
        self.barrier(&[group]).await?;
        let (reply, mut answer) = oneshot::channel();
        self.call_async(move |writer| writer.pipeline.await_forwarded(id, reply)).await?;
        let deadline = Instant::now() + FORWARD_MAX;
        while Instant::now() < deadline {
            self.agreement()?.propose(group, None, 0, data.clone());
            if let Ok(result) = timeout(FORWARD_EVERY, &mut answer).await {
                return result.map_err(|_| outcome_unknown())?;
            }
        }
        Err(outcome_unknown())
    }
}

/// Whether the command depends on no tenure, and so should survive a change of leader even here.
fn is_forwarded(group: GroupId, command: &Command) -> bool {
    group == META_GROUP || matches!(command.ops[..], [Op::InitTenant { .. }, ..] | [Op::PurgeTenant])
}

fn adds_parts(op: &Op) -> bool {
    matches!(op, Op::AddParts { .. } | Op::Publish { .. } | Op::Replace { .. })
}
