//! `sys.set_consent`, `sys.set_suppression` and `sys.retry_campaign_action`. Each batch of calls commits by itself, as `setval` does.

use std::collections::{BTreeMap, HashSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray};
use arrow::datatypes::DataType;
use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::async_udf::{AsyncScalarUDF, AsyncScalarUDFImpl};
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::split_name;
use sightline_context::database::PendingCommit;
use sightline_context::error::from_datafusion;
use sightline_context::object::find;
use sightline_context::query::QueryContext;
use sightline_context::registry::{FunctionDescriptions, FunctionFamily, Registry};
use sightline_functions::error::to_datafusion;
use sightline_macros::async_impl;
use sightline_session::session::Session;
use sightline_session::statement::require_level;
use sightline_storage::cluster::SAFEGUARDS_LEVEL;
use sightline_syntax::parser::object::literal;
use sightline_types::codec::Cells;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use crate::campaign::Entity;
use crate::consent::{ConsentEntry, append_consents, authorize_consent, normalize_key};
use crate::query::{Table, read_rows};
use crate::rows::{DEAD, UNKNOWN};
use crate::state::{RETRY, Records};
use crate::suppression::{SQL, Suppression, append_suppressions, digest_address};
use crate::tables::ACTIONS;

const SET_CONSENT: &str = "set_consent";
const SET_SUPPRESSION: &str = "set_suppression";
const RETRY_ACTION: &str = "retry_campaign_action";
const ARGUMENT_BYTES_MAX: usize = 1024;

const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    (
        "set_consent(entity, key, purpose, granted)",
        "Records that [consent](campaigns.md#consent) is given or withdrawn, and returns `granted`. No argument may \
         be NULL.†",
    ),
    (
        "set_suppression(entity, address, suppressed)",
        "Adds an address to the entity's [suppression list](campaigns.md#suppressed-addresses) or takes it off, and returns \
         `suppressed`. No argument may be NULL.†",
    ),
    (
        "retry_campaign_action(action_id)",
        "Requests another attempt at a dead letter. Returns false if no campaign that the role may execute has it.†",
    ),
]);

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FunctionFamily {
        in_sys: true,
        argument_type: |name, _| [SET_CONSENT, SET_SUPPRESSION, RETRY_ACTION].contains(&name).then_some(SqlType::Text),
        ..FunctionFamily::new([SET_CONSENT, SET_SUPPRESSION, RETRY_ACTION], bind_function)
    });
    registry.add(DESCRIPTIONS);
}

fn bind_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let (name, arguments) =
        [(SET_CONSENT, 4), (SET_SUPPRESSION, 3), (RETRY_ACTION, 1)].into_iter().find(|(known, _)| *known == name)?;
    let function = Function { name, ctx: ctx.clone(), signature: Signature::any(arguments, Volatility::Volatile) };
    Some(Arc::new(AsyncScalarUDF::new(Arc::new(function)).into_scalar_udf()))
}

#[derive(Debug)]
struct Function {
    name: &'static str,
    ctx: Arc<QueryContext>,
    signature: Signature,
}

/// The arguments of one call, as text.
type Call = Vec<Option<String>>;

impl Function {
    fn read_calls(&self, args: &ScalarFunctionArgs) -> Result<Vec<Call>> {
        let mut calls = vec![Call::new(); args.number_rows];
        for (value, field) in args.args.iter().zip(&args.arg_fields) {
            let array = value.to_array(args.number_rows).map_err(from_datafusion)?;
            if array.data_type() == &DataType::Null {
                calls.iter_mut().for_each(|call| call.push(None));
                continue;
            }
            let ty = SqlType::of_field(field);
            let cells = Cells::new(&array, &ty)?;
            for (row, call) in calls.iter_mut().enumerate() {
                let mut text = Vec::new();
                if !cells.is_null(row) {
                    cells.write_text(row, self.ctx.settings.style(), &mut text);
                }
                if text.len() > ARGUMENT_BYTES_MAX {
                    let message = format!("an argument of {} can have at most {ARGUMENT_BYTES_MAX} bytes", self.name);
                    return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
                }
                call.push((!cells.is_null(row)).then(|| String::from_utf8_lossy(&text).into_owned()));
            }
        }
        Ok(calls)
    }

    async fn call(&self, calls: Vec<Call>) -> Result<ArrayRef> {
        let (ctx, identity) = (&self.ctx, &self.ctx.identity);
        ctx.limits.require_home(self.name)?;
        if ctx.settings.is_on("transaction_read_only") {
            let message = format!("cannot execute {}() in a read-only transaction", self.name);
            return Err(Error::new(SqlState::new("25006"), message));
        }
        let mut session =
            Session::open_nested(&ctx.database, identity.tenant, identity.role, Vec::new(), ctx.login().clone())?;
        if identity.scope.is_read_only() {
            return Err(identity.scope.refuse(self.name));
        }
        session.caller = Some(ctx.pid);
        session.pass_barrier().await?;
        ctx.set_pending_commit(PendingCommit::Nested);
        let results = match self.name {
            SET_CONSENT => Box::pin(self.set_consents(&mut session, &calls)).await,
            SET_SUPPRESSION => Box::pin(self.set_suppressions(&mut session, &calls)).await,
            _ => Box::pin(self.retry_actions(&mut session, &calls)).await,
        };
        if results.as_ref().is_err_and(|e| e.code() != SqlState::TRANSACTION_RESOLUTION_UNKNOWN) {
            ctx.set_pending_commit(PendingCommit::None);
        }
        Ok(Arc::new(BooleanArray::from(results?)))
    }

    /// Returns the consent that each call has set.
    async fn set_consents(&self, session: &mut Session, calls: &[Call]) -> Result<Vec<bool>> {
        let (mut by_entity, mut results) = (BTreeMap::<_, (Entity, Vec<ConsentEntry>)>::new(), Vec::new());
        for call in calls {
            // Ignoring such a call could lose a withdrawal.
            let [Some(name), Some(key), Some(purpose), Some(granted)] = call.as_slice() else {
                return Err(Error::new(SqlState::new("22004"), "the arguments of set_consent cannot be NULL"));
            };
            if !by_entity.contains_key(name) {
                by_entity.insert(name, (self.load_entity(name)?, Vec::new()));
            }
            let is_granted = parse_boolean(granted)?;
            if let Some((entity, entries)) = by_entity.get_mut(name) {
                entries.push(ConsentEntry { key: normalize_key(entity, key)?, purpose: purpose.clone(), is_granted });
            }
            results.push(is_granted);
        }
        for (entity, entries) in by_entity.values() {
            append_consents(session, &entity.object.def, entries, Some(&self.ctx.identity.role_name)).await?;
        }
        Ok(results)
    }

    async fn set_suppressions(&self, session: &mut Session, calls: &[Call]) -> Result<Vec<bool>> {
        require_level(&self.ctx, SAFEGUARDS_LEVEL, SET_SUPPRESSION)?;
        let (mut by_entity, mut results) = (BTreeMap::<_, Vec<Suppression>>::new(), Vec::new());
        for call in calls {
            let [Some(name), Some(address), Some(suppressed)] = call.as_slice() else {
                return Err(Error::new(SqlState::new("22004"), "the arguments of set_suppression cannot be NULL"));
            };
            if !address.chars().any(char::is_alphanumeric) {
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "the address of set_suppression is empty"));
            }
            let (digest, is_suppressed) = (digest_address(address), parse_boolean(suppressed)?);
            by_entity.entry(name).or_default().push(Suppression { digest, purpose: None, is_suppressed, source: SQL });
            results.push(is_suppressed);
        }
        let entities = by_entity.keys().map(|name| self.load_entity(name)).collect::<Result<Vec<_>>>()?;
        for (entity, entries) in entities.iter().zip(by_entity.values()) {
            append_suppressions(session, &entity.object.def, entries).await?;
        }
        Ok(results)
    }

    /// An entity whose consents the role may change.
    fn load_entity(&self, name: &str) -> Result<Entity> {
        let def = find(&self.ctx, ObjectKind::Entity, &split_name(name)?)?;
        let entity = Entity::load(&self.ctx.snapshot.catalog, &def)?;
        authorize_consent(&self.ctx, &entity, true).map(|_| entity)
    }

    /// Returns for each call whether it names a dead letter of a campaign that the role may control.
    async fn retry_actions(&self, session: &mut Session, calls: &[Call]) -> Result<Vec<bool>> {
        let ids =
            calls.iter().filter_map(|call| call[0].as_deref()).chain([""]).map(literal).collect::<Vec<_>>().join(", ");
        session.begin_implicit(true);
        let (ctx, mut found) = (session.context()?, HashSet::new());
        for def in ctx.snapshot.catalog.objects.values().filter(|def| def.kind == ObjectKind::Campaign) {
            let Ok(allowed) = authorize(&ctx.identity, Action::UseObject(def)) else { continue };
            let (actions, records) = (Table::find(&ctx, &ACTIONS, def)?.name(), Records(&ctx.snapshot, def.id));
            let sql = format!(
                "SELECT action_id FROM {actions} WHERE state IN ('{DEAD}', '{UNKNOWN}') AND action_id IN ({ids})"
            );
            let own = read_rows(&ctx, &sql)
                .await?
                .iter()
                .filter_map(|row| row[0].text().map(str::to_string))
                .collect::<Vec<_>>();
            let names = own.iter().map(|id| format!("{RETRY}{id}")).filter(|name| !records.has(name));
            session.apply(allowed, names.map(|name| records.put(&name, &ctx.now_us)).collect())?;
            found.extend(own);
        }
        session.end_implicit(false).await?;
        Ok(calls.iter().map(|call| call[0].as_ref().is_some_and(|id| found.contains(id))).collect())
    }
}

fn parse_boolean(text: &str) -> Result<bool> {
    match text.to_ascii_lowercase().as_str() {
        "t" | "true" => Ok(true),
        "f" | "false" => Ok(false),
        _ => {
            let message = format!("invalid input syntax for type boolean: \"{text}\"");
            Err(Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message))
        }
    }
}

impl PartialEq for Function {
    fn eq(&self, other: &Function) -> bool {
        self.name == other.name
    }
}

impl Eq for Function {}

impl Hash for Function {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Function {
    fn name(&self) -> &str {
        self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> PlanResult<DataType> {
        Ok(DataType::Boolean)
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let message = format!("{} is not supported in this position", self.name);
        Err(to_datafusion(Error::unsupported(message).hint("Call it in the select list.")))
    }
}

#[async_impl]
impl AsyncScalarUDFImpl for Function {
    async fn invoke_async_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        let calls = self.read_calls(&args).map_err(to_datafusion)?;
        self.call(calls).await.map(ColumnarValue::Array).map_err(to_datafusion)
    }
}
