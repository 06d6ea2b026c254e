//! `mask_hash(text)`: HMAC-SHA-256 under a key of the tenant. Equal values have equal hashes, so masked columns can be joined.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arrow::array::{ArrayRef, AsArray, StringViewBuilder};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use base64::prelude::{BASE64_STANDARD, Engine};
use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::ScalarUDF;
use ring::hmac;
use ring::rand::{SystemRandom, generate};
use serde::{Deserialize, Serialize};
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_context::stored::Stored;
use sightline_functions::error::to_datafusion;
use sightline_passes::inline_udf::Kernel;
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::privilege;
use sightline_types::secret::Secret;
use sightline_types::sql_type::SqlType;

pub(super) const NAME: &str = "mask_hash";

pub(super) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "mask_hash(text)",
    "The first 32 hexadecimal digits of an HMAC-SHA-256 under the tenant's key, so that masked values can be joined. \
     Outside a [masking policy](masking.md#masking-policies), only superusers and the tenant's owner may call it.",
)]);

/// The tenant's key. It is created with the first masking policy.
#[derive(Serialize, Deserialize)]
struct MaskKey {
    /// Sealed by the server's key.
    key: String,
}

impl Stored for MaskKey {
    const KIND: &'static str = "mask key";
    const IS_RESTORED: bool = true;
}

/// Set in the context in which a masking policy is planned.
#[derive(Default)]
struct InPolicy(AtomicBool);

pub(super) fn allow_calls(ctx: &QueryContext) {
    ctx.by_oid.extension::<InPolicy>().0.store(true, Ordering::Relaxed);
}

/// The operation that creates the key, if the tenant has none.
pub(super) fn create_key(ctx: &QueryContext) -> Result<Option<Op>> {
    let definitions = &ctx.snapshot.catalog.definitions;
    if definitions.get(MaskKey::KIND, 0, "").is_some() {
        return Ok(None);
    }
    let bytes: [u8; 32] = generate(&SystemRandom::new()).map_err(|_| Error::internal("no random bytes"))?.expose();
    let key = ctx.database.options.secret_key.seal(ctx.identity.tenant, &Secret::new(BASE64_STANDARD.encode(bytes)))?;
    Ok(Some(MaskKey { key }.put(definitions, 0, "")))
}

fn open_key(ctx: &QueryContext) -> Result<hmac::Key> {
    // Whoever can hash a guess can look it up in a masked column.
    let in_policy = ctx.by_oid.extension::<InPolicy>().0.load(Ordering::Relaxed);
    if !(in_policy || ctx.identity.superuser || ctx.identity.owner) {
        return Err(privilege("permission denied for function mask_hash").hint("Call it in a masking policy."));
    }
    let unusable = |text: &str| Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text);
    let stored = MaskKey::find(&ctx.snapshot.catalog.definitions, 0, "")?;
    let stored = stored.ok_or_else(|| unusable("mask_hash has no key until the first masking policy is created"))?;
    let open = |sealed| ctx.database.options.secret_key.opened(&ctx.identity.tenant.0.to_be_bytes(), sealed);
    let key = BASE64_STANDARD.decode(stored.key).ok().and_then(open);
    let key =
        key.ok_or_else(|| unusable("the key of mask_hash was sealed by another key than that of secret_key_file"))?;
    Ok(hmac::Key::new(hmac::HMAC_SHA256, &key))
}

pub(super) fn bind_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let key = (name == NAME).then(|| open_key(ctx))?;
    let body = move |arguments: &[ArrayRef]| -> PlanResult<ArrayRef> {
        let key = key.as_ref().map_err(|e| to_datafusion(e.again()))?;
        if !arguments[0].data_type().is_string() && !arguments[0].data_type().is_null() {
            let error = Error::new(SqlState::UNDEFINED_FUNCTION, "function mask_hash takes text");
            return Err(to_datafusion(error.hint("Cast the argument to text.")));
        }
        let texts = cast(&arguments[0], &DataType::Utf8View)?;
        let mut hashes = StringViewBuilder::with_capacity(texts.len());
        texts.as_string_view().iter().for_each(|text| hashes.append_option(text.map(|text| hash_text(key, text))));
        Ok(Arc::new(hashes.finish()))
    };
    Some(Arc::new(Kernel::function(NAME, SqlType::Text.field_ref(NAME), 1, Arc::new(body))))
}

/// The first 128 bits in hexadecimal.
fn hash_text(key: &hmac::Key, text: &str) -> String {
    let tag = hmac::sign(key, text.as_bytes());
    format!("{:032x}", u128::from_be_bytes(*tag.as_ref().first_chunk().expect("SHA-256 has 32 bytes")))
}
