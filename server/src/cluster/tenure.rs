//! What the SQL layer does when this node starts or stops leading a group.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_replication::TenureHooks;
use sightline_sql::database::Database;
use sightline_storage::cluster::Tenure;
use sightline_storage::error::Result;
use sightline_storage::ids::GroupId;

/// Connects the tenures of a cluster to its sessions.
pub(crate) struct Hooks {
    database: Arc<Database>,
}

impl Hooks {
    pub(crate) fn new(database: Arc<Database>) -> Hooks {
        Hooks { database }
    }
}

// Not `#[async_trait]`: under its lifetime bounds rustc is very slow to prove that these futures are `Send`.
impl TenureHooks for Hooks {
    fn open<'hooks, 'tenure, 'future>(&'hooks self, tenure: &'tenure Tenure) -> BoxFuture<'future, Result<()>>
    where
        'hooks: 'future,
        'tenure: 'future,
        Self: 'future,
    {
        open_tenure(self, tenure)
    }

    fn drain<'hooks, 'tenure, 'future>(&'hooks self, tenure: &'tenure Tenure) -> BoxFuture<'future, ()>
    where
        'hooks: 'future,
        'tenure: 'future,
        Self: 'future,
    {
        drain_tenure(self, tenure)
    }

    fn is_idle(&self, group: GroupId) -> bool {
        self.database.is_group_idle(group)
    }
}

fn open_tenure<'a>(hooks: &'a Hooks, tenure: &'a Tenure) -> BoxFuture<'a, Result<()>> {
    hooks.database.open_tenure(tenure)
}

fn drain_tenure<'a>(hooks: &'a Hooks, tenure: &'a Tenure) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        hooks.database.drain_group(tenure).await;
        sightline_quotas::save_group(&hooks.database, tenure.group).await;
    })
}
