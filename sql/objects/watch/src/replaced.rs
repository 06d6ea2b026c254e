//! The extension points that [`ObjectHandler`](sightline_lifecycle::kind::ObjectHandler) has replaced. Code that names them
//! still compiles, but nothing reads their entries. Each had a built-in entry, which took precedence over any other.

use std::sync::Arc;

use arrow::array::{BooleanArray, RecordBatch};
use futures::future::BoxFuture;
use serde_json::Value as Json;
use sightline_context::authorize::Allowed;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_lifecycle::runner::{Cleanup, Progress, Task};
use sightline_lifecycle::statement::ExecuteOptions;
use sightline_models::stored::TrainedModel;
use sightline_session::session::Session;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::Clauses;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;

pub type BeforeDefine = for<'a> fn(&'a mut Session, &'a ObjectDef, &'a Clauses) -> BoxFuture<'a, Result<()>>;

pub type Check = fn(&QueryContext, &mut Object, &[Column]) -> Result<()>;

pub type AfterDefine =
    for<'a> fn(&'a mut Session, Allowed, &'a Object, Option<&'a Object>) -> BoxFuture<'a, Result<()>>;

pub type Run = for<'a> fn(&'a mut Task) -> BoxFuture<'a, Result<()>>;

pub type FindErased = fn(&QueryContext, &TableDef, &[usize], &RecordBatch) -> Result<Option<BooleanArray>>;

pub struct ErasedRows(pub FindErased);

impl ExtensionPoint for ErasedRows {}

pub struct ObjectRunner {
    pub kind: ObjectKind,
    pub options: &'static [&'static str],
    pub before_define: BeforeDefine,
    pub check: Check,
    pub after_define: AfterDefine,
    pub run: Run,
    pub should_pause: fn(&Error) -> bool,
    pub restart: fn(&QueryContext, &Object, &mut Progress, Option<i64>) -> Result<()>,
    pub export: fn(&QueryContext, &Object, &mut Progress) -> Result<()>,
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
    /// 0A000 unless the caller has registered one for the kind.
    pub fn find(kind: ObjectKind) -> Result<&'static ObjectRunner> {
        let found = registry::entries::<ObjectRunner>().iter().find(|runner| runner.kind == kind);
        found.ok_or_else(|| Error::unsupported(format!("no runner is registered for {}s", kind.noun())))
    }
}

pub type DryRun = for<'a> fn(&'a mut Session, &'a Object, Option<u64>) -> BoxFuture<'a, Result<Vec<Vec<Value>>>>;

pub struct CampaignRunner {
    pub check: fn(&QueryContext, &mut Object) -> Result<()>,
    pub prepare: fn(&mut Session, Allowed, &Arc<ObjectDef>) -> Result<()>,
    pub start_run: fn(&QueryContext, &Object) -> Result<Vec<Op>>,
    pub execute: fn(&mut Session, Allowed, &Object, &ExecuteOptions) -> Result<bool>,
    pub dry_run: DryRun,
    pub export_state: fn(&QueryContext, &Arc<ObjectDef>) -> Result<Json>,
    pub import_state: fn(&QueryContext, &Arc<ObjectDef>, Json) -> Result<Vec<Op>>,
}

impl ExtensionPoint for CampaignRunner {}

pub struct ModelTrainer {
    pub list_options: fn(&Object) -> Result<Vec<&'static str>>,
    pub check_options: fn(&Object, &[&str]) -> Result<()>,
    pub check_columns: fn(&Object, &[Column]) -> Result<()>,
    pub train: for<'a> fn(&'a Arc<QueryContext>, &'a Object, &'a str) -> BoxFuture<'a, Result<TrainedModel>>,
}

impl ExtensionPoint for ModelTrainer {}

pub struct RuleCompiler {
    pub check: fn(&str) -> Result<()>,
    pub compile: fn(&QueryContext, &Object, &str) -> Result<String>,
}

impl ExtensionPoint for RuleCompiler {}
