//! A model as one statement uses it: found and authorised during planning, and loaded when the first row needs it.

use std::sync::{Arc, OnceLock};

use datafusion::execution::memory_pool::MemoryReservation;
use parking_lot::Mutex;
use sightline_context::authorize::{Action, authorize, privileges};
use sightline_context::catalog::split_name;
use sightline_context::derived;
use sightline_context::object::find_in;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_storage::catalog::ObjectDef;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::privileges::{Privileges, denied};

use crate::cache::ModelCache;
use crate::control::Control;
use crate::model::Model;
use crate::options::{ModelType, find_model_type};
use crate::stored::{ModelState, Signature, read_parameters};

/// It holds the statement's context, so a plan with a model is neither cached nor sent to other nodes.
pub(crate) struct ModelHandle {
    pub(crate) ctx: Arc<QueryContext>,
    pub(crate) def: Arc<ObjectDef>,
    state: ModelState,
    model: OnceLock<Arc<Model>>,
    /// Lets one partition load the model, and counts its memory if the cache has no room for it.
    loading: Mutex<Option<MemoryReservation>>,
}

/// Finds a model by a name that may be qualified and quoted.
pub(crate) fn find_model(ctx: &QueryContext, path: &[String], name: &str) -> Result<Arc<ObjectDef>> {
    Ok(find_in(ctx, path, ObjectKind::Model, &split_name(name)?)?.remove(0))
}

pub(crate) fn check_privilege(ctx: &QueryContext, def: &ObjectDef, privilege: Privileges) -> Result<()> {
    if let Some(schema) = ctx.snapshot.catalog.schema(def.schema) {
        authorize(&ctx.identity, Action::UseSchema(schema))?;
    }
    if !privileges::has(&ctx.identity, &privileges::Object::of(def), privilege) {
        return Err(denied(def.kind.noun(), &def.name));
    }
    derived::check_session(ctx, def.id.0)
}

/// Checks that the session's role has a privilege on a model, and returns the version in use.
pub(crate) fn authorize_model(ctx: &QueryContext, def: &ObjectDef, privilege: Privileges) -> Result<ModelState> {
    check_privilege(ctx, def, privilege)?;
    ctx.mark_uncacheable();
    if let Some(table) = ctx.snapshot.catalog.model_table(def.id) {
        ctx.limits.0.inputs.add_table(table.id);
    }
    ModelState::load(&ctx.snapshot, def.id)?.ok_or_else(|| {
        Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("model \"{}\" is not trained", def.name))
            .hint("Use REFRESH MODEL to train it.")
    })
}

/// The error for a function that a model of this type does not support.
pub(crate) fn wrong_model_type(function: &str, def: &ObjectDef, signature: &Signature) -> Error {
    let text = format!("{function} cannot be used with model \"{}\" of type {}", def.name, signature.model_type);
    Error::new(SqlState::WRONG_OBJECT_TYPE, text)
}

impl ModelHandle {
    pub(crate) fn open(
        ctx: &Arc<QueryContext>,
        def: Arc<ObjectDef>,
        privilege: Privileges,
    ) -> Result<Arc<ModelHandle>> {
        let state = authorize_model(ctx, &def, privilege)?;
        Ok(Arc::new(ModelHandle { ctx: ctx.clone(), def, state, model: OnceLock::new(), loading: Mutex::new(None) }))
    }

    pub(crate) fn signature(&self) -> &Signature {
        &self.state.signature
    }

    /// Fails with 42809 unless the model has one of these types.
    pub(crate) fn require_type(&self, function: &str, types: &[ModelType]) -> Result<()> {
        if types.contains(&find_model_type(&self.signature().model_type)?) {
            return Ok(());
        }
        Err(wrong_model_type(function, &self.def, self.signature()))
    }

    pub(crate) fn load(&self) -> Result<Arc<Model>> {
        if let Some(model) = self.find_loaded() {
            return Ok(model);
        }
        run_blocking(true, || {
            let mut uncached = self.loading.lock();
            if let Some(model) = self.find_loaded() {
                return Ok(model);
            }
            let (ctx, control) = (&self.ctx, Control::new(&self.ctx));
            control.reserve(self.state.bytes.min(1 << 40) as usize)?;
            let bytes = ctx.wait_for(read_parameters(ctx, &self.def, &self.state))?;
            let model = Arc::new(Model::decode(&bytes, self.signature(), &control)?);
            let (key, budget) = ((ctx.identity.tenant, self.def.id), ctx.database.engine.memory());
            drop((bytes, control));
            if !ctx.database.extension::<ModelCache>().insert(key, &self.state.training_id, model.clone(), budget) {
                *uncached = Some(Control::new(ctx).hold(model.bytes)?);
            }
            Ok(self.model.get_or_init(|| model).clone())
        })
    }

    fn find_loaded(&self) -> Option<Arc<Model>> {
        self.model.get().cloned().or_else(|| {
            let key = (self.ctx.identity.tenant, self.def.id);
            let cached = self.ctx.database.extension::<ModelCache>().get(key, &self.state.training_id)?;
            Some(self.model.get_or_init(|| cached).clone())
        })
    }
}

impl std::fmt::Debug for ModelHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "model {}", self.def.name)
    }
}
