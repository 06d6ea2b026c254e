//! The versions that a model keeps, and the choice of the one in use.
//!
//! Each has a range of rows in the model's hidden table, so dumps, backups and ERASE treat them all alike. One record lists them.
//! The record that planning reads is a copy of the entry in use.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::derived::list_inputs;
use sightline_context::object::Object;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_lifecycle::record::{decoded, put, put_state};
use sightline_lifecycle::refresh::steps::{Steps, named};
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::OUTPUTS_LEVEL;
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId};

use crate::model::read_metrics;
use crate::options::{count_kept_versions, find_pinned_version};
use crate::stored::{ModelState, TrainedModel, check_readers, count_stored_parts, find_table, split_parameters};

/// Dumps carry it, so a field may be added if it has a default, and is never renamed.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Version {
    pub(crate) state: ModelState,
    pub(crate) metrics: Option<BTreeMap<String, Option<f64>>>,
    /// Of the definition that it was trained with.
    pub(crate) definition_version: Option<u32>,
    /// The OIDs of the tables that it was trained on. None stands for those that the model reads now.
    pub(crate) tables: Option<Vec<u32>>,
}

pub(crate) struct Versions {
    pub(crate) current: Option<ModelState>,
    /// The oldest comes first.
    pub(crate) all: Vec<Version>,
    /// False after the restore of a dump without data.
    has_parameters: bool,
}

fn make_key(model: ObjectId) -> RecordKey {
    RecordKey { kind: RecordKind::State, object: model, name: "versions".to_string() }
}

/// The operation that stores the list. It does nothing while an older node could become the home, and ignore the list.
pub(crate) fn put_versions(ctx: &QueryContext, model: ObjectId, all: &[Version]) -> Option<Op> {
    ctx.meta.supports(OUTPUTS_LEVEL).then(|| put(&ctx.snapshot, make_key(model), &all))
}

impl Versions {
    pub(crate) fn load(snapshot: &TenantSnapshot, model: ObjectId) -> Result<Versions> {
        let current = ModelState::load(snapshot, model)?;
        let mut all: Vec<Version> = snapshot.records.get(&make_key(model)).map_or(Ok(Vec::new()), decoded)?;
        // Earlier releases stored no list.
        if let Some(state) = current.as_ref().filter(|state| all.iter().all(|v| v.state.version != state.version)) {
            all = vec![Version { state: state.clone(), ..Version::default() }];
        }
        let parts = all.iter().map(|version| version.state.count_parts()).fold(0, u64::saturating_add);
        Ok(Versions { current, all, has_parameters: count_stored_parts(snapshot, model) == parts })
    }

    pub(crate) fn list_usable(&self) -> &[Version] {
        if self.has_parameters { &self.all } else { &[] }
    }

    pub(crate) fn is_current(&self, version: &Version) -> bool {
        self.current.as_ref().is_some_and(|current| current.version == version.state.version)
    }

    /// Gives the versions that do not know their tables those of a definition.
    pub(crate) fn record_tables(&mut self, ctx: &QueryContext, def: &ObjectDef) {
        for version in &mut self.all {
            version.tables.get_or_insert_with(|| list_tables(ctx, def));
        }
    }

    fn describe_next(&self, ctx: &QueryContext, def: &ObjectDef, trained: &TrainedModel) -> Version {
        let state = ModelState {
            version: self.all.last().map_or(0, |last| last.state.version).saturating_add(1),
            training_id: uuid::Uuid::new_v4().simple().to_string(),
            trained_at: ctx.now_us,
            rows: trained.rows,
            bytes: trained.parameters.len() as u64,
            first_part: 0,
            signature: trained.signature.clone(),
        };
        Version {
            state,
            metrics: run_blocking(true, || read_metrics(&trained.parameters)),
            definition_version: Some(def.version),
            tables: Some(list_tables(ctx, def)),
        }
    }
}

fn list_tables(ctx: &QueryContext, def: &ObjectDef) -> Vec<u32> {
    let tables = list_inputs(&ctx.snapshot.catalog, &def.reads, |object| object.kind.is_relation());
    tables.into_iter().map(|table| table.id.0).collect()
}

/// Stores a new version, if there is one. Then puts the version that the options choose into use, and removes those beyond the
/// number to keep.
pub(crate) async fn publish(steps: &mut Steps, model: &Object, trained: Option<&TrainedModel>) -> Result<()> {
    let (ctx, def, pinned) = (steps.ctx.clone(), &model.def, find_pinned_version(model));
    let mut old = Versions::load(&ctx.snapshot, def.id)?;
    old.record_tables(&ctx, def);
    let mut kept = old.list_usable().to_vec();
    if let Some(trained) = trained {
        remove_untraceable(&ctx, def, &mut kept, pinned)?;
        kept.push(old.describe_next(&ctx, def, trained));
    }
    let Some(chosen) = choose_version(def, &kept, pinned)? else { return Ok(()) };
    let count = if ctx.meta.supports(OUTPUTS_LEVEL) { count_kept_versions(model) } else { 1 };
    let oldest = kept[kept.len().saturating_sub(count)].state.version;
    kept.retain(|version| version.state.version >= oldest || version.state.version == chosen);

    let table = find_table(&ctx, def)?;
    let survivors = kept.len() - usize::from(trained.is_some());
    if survivors == 0 {
        steps.truncate(table.id)?;
    } else if survivors < old.all.len() {
        delete_other_parts(steps, table.id, &kept[..survivors]).await?;
    }
    if let Some(trained) = trained {
        let first_part = kept[..survivors].iter().map(|version| version.state.list_parts().end).max().unwrap_or(0);
        kept[survivors].state.first_part = first_part;
        steps.insert_rows(&table, split_parameters(&trained.parameters, first_part)).await?;
        if kept[survivors].state.version != chosen {
            let (name, new) = (&def.name, kept[survivors].state.version);
            notify(&ctx, format!("version {new} of model \"{name}\" is stored, and version {chosen} is in use"));
        }
    }
    let current = kept.iter().find(|version| version.state.version == chosen).expect("the chosen version is kept");
    if !old.is_current(current) {
        if let Some(before) = &old.current {
            check_readers(&ctx, def, &before.signature, &current.state.signature)?;
        }
        if trained.is_none() {
            // What follows a model watches its table, so one row is written again.
            let sql = format!("SELECT part, bytes FROM {} WHERE part = {}", named(table.id), current.state.first_part);
            let row = steps.hold(&sql).await?;
            steps.delete(table.id, &row, "o.part = t.part").await?;
            steps.insert(&table, &format!("SELECT * FROM {row}")).await?;
        }
        steps.note([put_state(&ctx.snapshot, def.id, &current.state)]);
    }
    steps.note(put_versions(&ctx, def.id, &kept));
    Ok(())
}

/// Returns the number of the pinned version, or else of the newest.
fn choose_version(def: &ObjectDef, kept: &[Version], pinned: Option<i64>) -> Result<Option<i64>> {
    let mut numbers = kept.iter().map(|version| version.state.version);
    let Some(pinned) = pinned else { return Ok(numbers.next_back()) };
    numbers.find(|number| *number == pinned).map(Some).ok_or_else(|| {
        Error::new(SqlState::UNDEFINED_OBJECT, format!("model \"{}\" has no version {pinned}", def.name))
            .hint("Choose one of sys.model_versions, or use the newest with ALTER MODEL … RESET (version).")
    })
}

/// Policies, masks and ERASE find a model through the tables that it reads now, so no version may outlive one of these links.
fn remove_untraceable(ctx: &QueryContext, def: &ObjectDef, kept: &mut Vec<Version>, pinned: Option<i64>) -> Result<()> {
    let inputs = list_tables(ctx, def);
    let mut traceable = Vec::new();
    for version in kept.drain(..) {
        let mut former = version.tables.iter().flatten().filter(|oid| !inputs.contains(oid));
        let Some(table) = former.find_map(|oid| ctx.snapshot.catalog.table(TableId(*oid))) else {
            traceable.push(version);
            continue;
        };
        let (number, name) = (version.state.version, &def.name);
        let cause = format!("it was trained on \"{}\", which the model no longer reads", table.name);
        if pinned == Some(number) {
            let text = format!("cannot keep version {number} of model \"{name}\": {cause}");
            return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
                .hint("Run ALTER MODEL … RESET (version) first, or create another model."));
        }
        notify(ctx, format!("version {number} of model \"{name}\" is removed: {cause}"));
    }
    *kept = traceable;
    Ok(())
}

async fn delete_other_parts(steps: &mut Steps, table: TableId, kept: &[Version]) -> Result<()> {
    let ranges = Vec::from_iter(kept.iter().map(|version| version.state.write_filter())).join(" OR ");
    let others = steps.hold(&format!("SELECT part FROM {} WHERE NOT ({ranges})", named(table))).await?;
    steps.delete(table, &others, "o.part = t.part").await
}

fn notify(ctx: &QueryContext, message: String) {
    ctx.limits.push_notice_once(Notice::new(SqlState::new("00000"), message));
}
