//! The stored versions of models.
//!
//! A version of a model is a record with its [`Signature`], which planning needs, and the rows of a hidden table with its
//! parameters. Both change in one commit.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryArray, Int64Array, RecordBatch};
use arrow::datatypes::Int64Type;
use datafusion::execution::memory_pool::MemoryReservation;
use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_lifecycle::kind::require_query;
use sightline_lifecycle::record::state;
use sightline_lifecycle::refresh::steps::{Steps, named, start};
use sightline_macros::boxed;
use sightline_storage::catalog::{ObjectDef, TableDef};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use crate::versions::publish;

/// The parameters of a model's versions, in parts.
pub(crate) static PARAMETERS: HiddenTable = HiddenTable {
    purpose: ObjectKind::Model.noun(),
    columns: &[("part", SqlType::BigInt), ("bytes", SqlType::Bytea)],
    noun: "parameters",
    carrier_suffix: "model parameters",
    is_derived: true,
};
/// The size of a row of the hidden table.
const PART_BYTES: usize = 64 << 10;
const PARTS_PER_BATCH: usize = 16;

/// The result of training.
pub struct TrainedModel {
    pub signature: Signature,
    pub parameters: Vec<u8>,
    /// The number of rows that it has learned from.
    pub rows: u64,
    /// Covers `parameters`.
    pub memory: MemoryReservation,
}

/// The kinds of values that a model takes and returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ValueKind {
    Number,
    Integer,
    Boolean,
    Text,
    Uuid,
    Numbers,
}

impl ValueKind {
    pub fn sql_type(self) -> SqlType {
        match self {
            ValueKind::Number => SqlType::Double,
            ValueKind::Integer => SqlType::BigInt,
            ValueKind::Boolean => SqlType::Boolean,
            ValueKind::Text => SqlType::Text,
            ValueKind::Uuid => SqlType::Uuid,
            ValueKind::Numbers => SqlType::Array(Box::new(SqlType::Double)),
        }
    }
}

/// A feature, label or output of a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelColumn {
    pub name: String,
    pub kind: ValueKind,
}

/// What a query must know of a model before it runs. It holds no values of the training data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Signature {
    pub model_type: String,
    pub features: Vec<ModelColumn>,
    pub label: Option<ModelColumn>,
    /// The columns that `ml.predict` adds. `predict` returns the first.
    pub outputs: Vec<ModelColumn>,
    /// Whether it returns probabilities of classes.
    pub has_classes: bool,
}

/// A version of a model. Dumps carry it, so a field may be added if it has a default, and is never renamed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ModelState {
    pub version: i64,
    /// Identifies the parameters in caches. The version cannot: a rollback frees its number.
    pub training_id: String,
    /// Microseconds since 1970.
    pub trained_at: i64,
    pub rows: u64,
    /// The length of the parameters.
    pub bytes: u64,
    /// The number of their first row in the hidden table.
    pub first_part: u64,
    pub signature: Signature,
}

impl ModelState {
    /// Returns the version in use.
    ///
    /// # Errors
    /// XX001 if the record is damaged.
    pub fn load(snapshot: &TenantSnapshot, model: ObjectId) -> Result<Option<ModelState>> {
        state(snapshot, model)
    }

    pub(crate) fn count_parts(&self) -> u64 {
        self.bytes.div_ceil(PART_BYTES as u64)
    }

    pub(crate) fn list_parts(&self) -> Range<u64> {
        self.first_part..self.first_part.saturating_add(self.count_parts())
    }

    /// A condition for its rows of the hidden table.
    pub(crate) fn write_filter(&self) -> String {
        let Range { start, end } = self.list_parts();
        format!("part >= {start} AND part < {end}")
    }
}

pub(crate) fn find_table(ctx: &QueryContext, def: &ObjectDef) -> Result<Arc<TableDef>> {
    let table = ctx.snapshot.catalog.model_table(def.id).cloned();
    table.ok_or_else(|| Error::internal("the table of a model is missing"))
}

/// Whether a model's table has rows. It has none during a restore, and after one without data.
pub(crate) fn has_parameters(snapshot: &TenantSnapshot, model: ObjectId) -> bool {
    count_stored_parts(snapshot, model) > 0
}

pub(crate) fn count_stored_parts(snapshot: &TenantSnapshot, model: ObjectId) -> u64 {
    let table = snapshot.catalog.model_table(model).and_then(|table| snapshot.tables.get(&table.id));
    table.map_or(0, |table| table.rows())
}

/// Trains the next version of a model as its owner.
pub(crate) async fn train(ctx: &QueryContext, model: &Object) -> Result<Steps> {
    let (ctx, def) = (as_owner(ctx, &model.def)?, &model.def);
    let query = require_query(model)?;
    model.check_reads(&ctx, query)?;
    let mut steps = Steps::new(&ctx, def);
    steps.phase("training", None);
    let trained = Box::pin(crate::training::train_model(&ctx, model, query)).await?;
    steps.phase("storing", None);
    Box::pin(publish(&mut steps, model, Some(&trained))).await?;
    steps.rows = trained.rows;
    Ok(steps)
}

/// Refuses a version that would break a view or an object that uses the model.
pub(crate) fn check_readers(ctx: &QueryContext, def: &ObjectDef, old: &Signature, new: &Signature) -> Result<()> {
    if *old == (Signature { model_type: old.model_type.clone(), ..new.clone() }) {
        return Ok(());
    }
    let catalog = &ctx.snapshot.catalog;
    let views = catalog.views.values().filter(|view| view.depends_on.contains(&def.id.0));
    let objects = catalog.objects.values().filter(|other| other.reads.contains(&def.id.0));
    let mut readers =
        views.map(|view| ("view", &view.name)).chain(objects.map(|other| (other.kind.noun(), &other.name)));
    let Some((noun, name)) = readers.next() else { return Ok(()) };
    let text = format!("cannot change the features or outputs of model {} because {noun} {name} uses it", def.name);
    Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text)
        .hint("Drop that first, and create it again afterwards."))
}

pub(crate) fn split_parameters(parameters: &[u8], first_part: u64) -> Vec<Vec<ArrayRef>> {
    let mut batches = Vec::new();
    for (first, bytes) in (first_part..).step_by(PARTS_PER_BATCH).zip(parameters.chunks(PART_BYTES * PARTS_PER_BATCH)) {
        let parts = bytes.chunks(PART_BYTES);
        let numbers: ArrayRef =
            Arc::new(Int64Array::from_iter_values((first..).take(parts.len()).map(u64::cast_signed)));
        batches.push(vec![numbers, Arc::new(BinaryArray::from_iter_values(parts))]);
    }
    batches
}

/// Reads the parameters of a model. The caller has checked the privileges, and has reserved `state.bytes` of memory.
///
/// # Errors
/// 55000 if they are missing or incomplete, as after the restore of a dump without data.
#[boxed]
pub async fn read_parameters(ctx: &Arc<QueryContext>, def: &ObjectDef, state: &ModelState) -> Result<Vec<u8>> {
    let missing = || {
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("model \"{}\" has no parameters", def.name))
            .hint("Use REFRESH MODEL to train it.")
    };
    let table = find_table(ctx, def)?;
    let length = usize::try_from(state.bytes).map_err(|_| missing())?;
    if count_stored_parts(&ctx.snapshot, def.id) < state.count_parts() {
        return Err(missing());
    }
    let sql = format!("SELECT part, bytes FROM {} WHERE {}", named(table.id), state.write_filter());
    let (_, mut rows) = start(ctx, &sql).await?;
    let (mut parameters, mut copied) = (vec![0; length], 0);
    while let Some(batch) = rows.try_next().await? {
        copied += copy_parts(&batch, state.first_part, &mut parameters).ok_or_else(missing)?;
    }
    if copied == length { Ok(parameters) } else { Err(missing()) }
}

/// Copies rows to their positions, and returns their total length; none if one does not fit.
fn copy_parts(batch: &RecordBatch, first_part: u64, parameters: &mut [u8]) -> Option<usize> {
    let rows = batch.column(0).as_primitive::<Int64Type>().iter().zip(batch.column(1).as_binary::<i32>());
    let copy = |(number, bytes): (Option<i64>, Option<&[u8]>)| {
        let number = u64::try_from(number?).ok()?.checked_sub(first_part)?;
        let (offset, bytes) = (usize::try_from(number).ok()?.checked_mul(PART_BYTES)?, bytes?);
        parameters.get_mut(offset..)?.get_mut(..bytes.len())?.copy_from_slice(bytes);
        Some(bytes.len())
    };
    rows.map(copy).sum()
}
