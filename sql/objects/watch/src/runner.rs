//! The extension point of pipelines, subscriptions and expectations. This crate stores and controls them, and a leaf crate runs them.

pub(crate) mod history;
mod progress;
mod task;

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use futures::future::BoxFuture;
use sightline_context::authorize::Allowed;
use sightline_context::database::Database;
use sightline_context::derived;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_syntax::parser::object::Clauses;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::object_kind::ObjectKind;

pub use self::history::Minute;
pub(crate) use self::progress::Lags;
pub use self::progress::{Progress, describe_state, find_lag, read_lag};
pub(crate) use self::task::run_once;
pub use self::task::{Followed, Task, follow_source};

/// Removes what a dropped object has left at its source. It may be called again after an error.
pub struct Cleanup {
    /// What it removes, for the log: `replication slot "s"`.
    pub target: String,
    pub run: Box<dyn Fn() -> BoxFuture<'static, Result<()>> + Send + Sync>,
}

pub type BeforeDefine = for<'a> fn(&'a mut Session, &'a ObjectDef, &'a Clauses) -> BoxFuture<'a, Result<()>>;
pub type Check = fn(&QueryContext, &mut Object, &[Column]) -> Result<()>;
pub type AfterDefine =
    for<'a> fn(&'a mut Session, Allowed, &'a Object, Option<&'a Object>) -> BoxFuture<'a, Result<()>>;
pub type Run = for<'a> fn(&'a mut Task) -> BoxFuture<'a, Result<()>>;

/// Checks and runs the objects of one kind.
pub struct ObjectRunner {
    pub kind: ObjectKind,
    /// The names of its options, beside those of all jobs.
    pub options: &'static [&'static str],
    /// Precedes the resolution of names in CREATE and ALTER, and may create the tables that they name.
    pub before_define: BeforeDefine,
    /// Validates a definition, given the columns of its query, without connecting. It may add dependencies to `named`.
    /// It also runs for a restored object, and after a change of a table that the object needs.
    pub check: Check,
    /// Follows the storing of a definition, and gets the one that it replaces. A restore skips it.
    pub after_define: AfterDefine,
    /// Performs one run. For a follower it loops until it fails or is dropped.
    pub run: Run,
    /// Whether an error of `run` pauses the object.
    pub should_pause: fn(&Error) -> bool,
    /// Edits the progress for RESTART, which may have a time.
    pub restart: fn(&QueryContext, &Object, &mut Progress, Option<i64>) -> Result<()>,
    /// Edits the progress that a dump writes. OIDs and row numbers do not survive a dump.
    pub export: fn(&QueryContext, &Object, &mut Progress) -> Result<()>,
    /// Resolves in advance what the cleanup of a follower needs, since its secrets or its tenant may be dropped with it.
    pub prepare_cleanup: fn(&Arc<QueryContext>, &Object) -> Result<Option<Cleanup>>,
}

impl ExtensionPoint for ObjectRunner {}

impl ObjectRunner {
    /// A runner without options, whose other hooks do nothing.
    pub fn new(kind: ObjectKind, check: Check, run: Run) -> ObjectRunner {
        ObjectRunner {
            kind,
            options: &[],
            before_define: |_, _, _| Box::pin(async { Ok(()) }),
            check,
            after_define: |_, _, _, _| Box::pin(async { Ok(()) }),
            run,
            should_pause: |_| false,
            restart: |_, object, _, _| Err(Error::unsupported(format!("a {} cannot restart", object.def.kind.noun()))),
            export: |_, _, _| Ok(()),
            prepare_cleanup: |_, _| Ok(None),
        }
    }

    /// # Errors
    /// 0A000 if no feature has registered one for the kind.
    pub fn find(kind: ObjectKind) -> Result<&'static ObjectRunner> {
        let found = registry::entries::<ObjectRunner>().iter().find(|runner| runner.kind == kind);
        found.ok_or_else(|| Error::unsupported(format!("this build has no {}s", kind.noun())))
    }

    /// Refuses unknown options, and secrets as values. `others` are the options of all jobs.
    pub(crate) fn check_options(&self, object: &Object, others: &[&str]) -> Result<()> {
        let names = [self.options, others].concat();
        for (key, _) in &object.clauses.options {
            object.check_option_name(key, &names)?;
            if object.option(key).is_none() {
                return Err(Error::new(
                    SqlState::INVALID_PARAMETER_VALUE,
                    format!("option \"{key}\" cannot be a secret"),
                ));
            }
        }
        Ok(())
    }
}

/// Returns what to run after a follower is dropped.
///
/// # Errors
/// Those of opening a session as its owner, and of reading its secrets.
pub fn prepare_cleanup(database: &Arc<Database>, tenant: TenantId, def: &Arc<ObjectDef>) -> Result<Option<Cleanup>> {
    let ctx = Session::open_internal(database, tenant, def.owner, Vec::new())?.context()?;
    (ObjectRunner::find(def.kind)?.prepare_cleanup)(&ctx, &Object::load(def)?)
}

/// Returns the progress that a dump writes.
pub(crate) fn export_progress(ctx: &QueryContext, id: ObjectId) -> Result<Progress> {
    let (object, mut progress) = (Object::by_oid(&ctx.snapshot.catalog, id.0)?, Progress::load(&ctx.snapshot, id)?);
    (ObjectRunner::find(object.def.kind)?.export)(ctx, &object, &mut progress)?;
    progress.last_error = derived::filter_message(ctx, &object.def, progress.last_error.take());
    Ok(progress)
}

/// Returns the trigger of an object as it is written.
pub fn show_trigger(ctx: &QueryContext, def: &ObjectDef) -> String {
    crate::statement::trigger_shown(ctx, &def.trigger)
}

/// Finds the rows of a pipeline's result that belong to erased entities.
pub struct ErasedRows(pub FindErased);

/// Takes the target, the positions of the columns that are filled, and the rows. Returns none if no row is erased.
pub type FindErased = fn(&QueryContext, &TableDef, &[usize], &RecordBatch) -> Result<Option<BooleanArray>>;

impl ExtensionPoint for ErasedRows {}
