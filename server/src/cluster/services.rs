//! What the SQL layer does on behalf of other nodes.

use std::sync::{Arc, Weak};

use futures::FutureExt;
use sightline_replication::peer::Peers;
use sightline_server_core::metrics::cluster::{SAMPLES_SERVICE, receive_samples};
use sightline_sql::database::{Database, calls, tenants};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::META_GROUP;
use tokio::runtime::Handle;

/// Registers the services. They hold the database weakly, because its engine in turn holds the peers.
pub(crate) fn register(peers: &Peers, database: &Arc<Database>) {
    let weak = Arc::downgrade(database);
    peers.serve_calls(calls::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { database?.serve_call(&request) }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(SAMPLES_SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { receive_samples(&*database?, &request).await }.boxed()
    });
    super::fragments::register(peers, database);
    let weak = Arc::downgrade(database);
    peers.serve_calls(tenants::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { database?.serve_question(&request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_audit::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_audit::receive_events(&*database?, &request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_backup::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_backup::serve_call(Arc::clone(&**database?), request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_quotas::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_quotas::serve_request(&*database?, &request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_config::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_config::serve_request(&*database?, &request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_encryption::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_encryption::serve_request(&*database?, &request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_erasure::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_erasure::serve_request(&*database?, &request).await }.boxed()
    });
    let weak = Arc::downgrade(database);
    peers.serve_calls(sightline_system::activity::SERVICE, Handle::current(), move |_, request| {
        let database = upgrade(&weak);
        async move { sightline_system::activity::serve_request(&*database?, &request) }.boxed()
    });
    watch_dropped_tenants(database);
    watch_lost_groups(database);
}

/// Ends the sessions of a tenant when any node drops it.
fn watch_dropped_tenants(database: &Arc<Database>) {
    let (mut applied, weak) = (database.engine.log().applied(META_GROUP), Arc::downgrade(database));
    drop(tokio::spawn(async move {
        while applied.changed().await.is_ok()
            && let Some(database) = weak.upgrade()
        {
            database.end_orphaned_sessions();
        }
    }));
}

/// Ends the replica sessions of a group when it leaves this node.
fn watch_lost_groups(database: &Arc<Database>) {
    let (mut changes, weak) = (database.engine.homes().subscribe(), Arc::downgrade(database));
    drop(tokio::spawn(async move {
        while changes.changed().await.is_ok()
            && let Some(database) = weak.upgrade()
        {
            database.end_stranded_sessions();
        }
    }));
}

fn upgrade(database: &Weak<Database>) -> Result<Arc<Database>> {
    database.upgrade().ok_or_else(|| Error::new(SqlState::CANNOT_CONNECT_NOW, "the database system is shutting down"))
}
