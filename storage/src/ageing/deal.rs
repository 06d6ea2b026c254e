//! Deals pieces of maintenance to the nodes, each of which does one at a time.

use std::collections::VecDeque;

use futures::future::join_all;
use parking_lot::Mutex;

use super::choice::Why;
use super::remote::is_declined;
use super::{Ager, Piece, Task, canceled};
use crate::cluster::NodeId;
use crate::error::Result;

/// Tasks that concern no part twice, and what has become of them.
struct Round<'a> {
    ager: &'a Ager,
    waiting: Mutex<VecDeque<Task>>,
    ended: Mutex<Vec<(Task, Result<bool>)>>,
}

impl Ager {
    /// Returns the results of [`work`](Ager::work). What fails on another node is done here. After a failure here, the table's other
    /// tasks are not begun, and have no result.
    pub(super) async fn deal_tasks(&self, tasks: Vec<Task>) -> Vec<(Task, Result<bool>)> {
        let (compute_nodes, members) = self.list_workers();
        let round = Round { ager: self, waiting: Mutex::new(tasks.into()), ended: Mutex::default() };
        let employ = |nodes: Vec<NodeId>| join_all(nodes.into_iter().map(|node| round.work_on(node)));
        // In this order they take their first task: members have tenants of their own.
        futures::join!(employ(compute_nodes), round.work_here(), employ(members));
        round.work_here().await;
        round.ended.into_inner()
    }
}

impl Round<'_> {
    fn take_task(&self, is_wanted: impl Fn(&Task) -> bool) -> Option<Task> {
        let mut waiting = self.waiting.lock();
        let position = waiting.iter().position(is_wanted)?;
        waiting.remove(position)
    }

    async fn work_here(&self) {
        while let Some(task) = self.take_task(|_| true) {
            let done = match task.origin.is_awaited && task.origin.withdrawn.is_cancelled() {
                true => Err(canceled()),
                false => self.ager.work(&task, None).await,
            };
            if done.is_err() {
                self.waiting.lock().retain(|other| other.key() != task.key());
            }
            self.ended.lock().push((task, done));
        }
    }

    async fn work_on(&self, node: NodeId) {
        let is_portable = |task: &Task| {
            let is_merge =
                matches!(&task.piece, Piece::Compact(group, _) if !matches!(group.why, Why::Forgotten | Why::Key));
            is_merge && !task.is_abandoned()
        };
        while let Some(task) = self.take_task(is_portable) {
            match self.ager.work(&task, Some(node)).await {
                Err(error) if !task.is_abandoned() => {
                    if !is_declined(&error) {
                        self.ager.pause_worker(node);
                    }
                    return self.waiting.lock().push_front(task);
                }
                done => self.ended.lock().push((task, done)),
            }
        }
    }
}
