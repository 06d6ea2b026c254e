//! Refreshes of objects that store the result of a query. A refresh reads one snapshot and commits as one transaction,
//! so readers see whole versions.

pub(crate) mod progress;
pub mod steps;

use std::sync::Arc;

use sightline_context::database::Database;
use sightline_context::meter::Weight;
use sightline_context::object::Object;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TableId};

use crate::kind::find_handler;
use crate::work::{Attempt, Work, Worked};

/// The options of REFRESH.
#[derive(Clone, Copy, Debug, Default)]
pub struct Asked {
    pub full: bool,
    pub approve: bool,
}

impl Asked {
    /// For the first result of a query, which is exempt from change limits.
    pub const FROM_SCRATCH: Asked = Asked { full: true, approve: true };
}

/// Refreshes an object in the session's transaction.
///
/// # Errors
/// 25006 in a read-only transaction; any error of its query.
#[boxed]
pub async fn refresh_now(session: &mut Session, id: ObjectId, asked: Asked) -> Result<()> {
    session.writable()?;
    refresh_in_turn(session, id, asked).await.map(drop)
}

/// Executes a run of an object whose trigger refreshes it.
///
/// # Errors
/// Errors of its query or of the commit.
#[boxed]
pub async fn run_refresh(database: &Arc<Database>, work: &Work) -> Result<Worked> {
    let mut attempt = Attempt::begin(work.open_session(database).await?, work);
    let refresh = async {
        attempt.session.admit_work(Weight::Query).await?;
        attempt.end.rows = Some(refresh_in_turn(&mut attempt.session, work.def.id, Asked::default()).await?);
        Ok(())
    };
    let result = Box::pin(refresh).await;
    attempt.finish(result).await
}

/// Returns how many rows have changed.
async fn refresh_in_turn(session: &mut Session, id: ObjectId, asked: Asked) -> Result<u64> {
    session.take_turn(TableId(id.0)).await?;
    // Reload the definition: the state record and rows may belong to a newer one than the caller has seen.
    let ctx = session.context()?;
    let object = Object::by_oid(&ctx.snapshot.catalog, id.0)?;
    let steps = find_handler(object.def.kind).refresh(&ctx, &object, asked).await?;
    let rows = steps.rows;
    steps.finish(session.transaction()).map(|()| rows)
}
