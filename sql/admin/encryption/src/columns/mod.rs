//! `sys.encrypt`, `sys.decrypt` and `sys.decrypt_bytea`.

mod cipher;

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BinaryViewArray, BinaryViewBuilder};
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::split_name;
use sightline_context::object::find;
use sightline_context::query::QueryContext;
use sightline_context::registry::{EffectFree, FunctionDescriptions, FunctionFamily, Registry};
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use self::cipher::ColumnCipher;

const ENCRYPT: &str = "encrypt";
const DECRYPT: &str = "decrypt";
const NAMES: [&str; 3] = [ENCRYPT, DECRYPT, "decrypt_bytea"];
/// The value is not stretched, so a password would be easy to guess.
const SECRET_BYTES_MIN: usize = 32;

const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    (
        "encrypt(secret, value)",
        "[Encrypts](encryption.md#encrypt-a-column) `text` or `bytea` with the named secret, and returns `bytea`. Needs `USAGE` on the secret.",
    ),
    ("decrypt(secret, bytea)", "The text that `encrypt` was given. Needs `USAGE` on the secret."),
    ("decrypt_bytea(secret, bytea)", "As `decrypt`, but returns `bytea`."),
]);

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FunctionFamily {
        in_sys: true,
        argument_type: |name, _| NAMES.contains(&name).then_some(SqlType::Text),
        ..FunctionFamily::new(NAMES, bind_function)
    });
    registry.add(EffectFree(|function| NAMES.contains(&function.name())));
    registry.add(DESCRIPTIONS);
}

fn bind_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let name = NAMES.into_iter().find(|known| *known == name)?;
    // Decryption is volatile too, so that no index, generated column or cache holds its result.
    let signature = Signature::any(2, Volatility::Volatile);
    Some(Arc::new(ScalarUDF::new_from_impl(Function { name, ctx: ctx.clone(), signature })))
}

#[derive(Debug)]
struct Function {
    name: &'static str,
    ctx: Arc<QueryContext>,
    signature: Signature,
}

impl Function {
    fn check_types(&self, args: &ScalarFunctionArgs) -> Result<()> {
        let is_null = |n: usize| matches!(&args.args[n], ColumnarValue::Scalar(value) if value.is_null());
        let is_text = |n: usize| is_null(n) || args.arg_fields[n].data_type().is_string();
        let is_bytea = is_null(1) || SqlType::of_field(&args.arg_fields[1]) == SqlType::Bytea;
        if is_text(0) && (is_bytea || (self.name == ENCRYPT && is_text(1))) {
            return Ok(());
        }
        let value = if self.name == ENCRYPT { "text or bytea" } else { "bytea" };
        let message = format!("function {} takes the name of a secret and a value of type {value}", self.name);
        Err(Error::new(SqlState::UNDEFINED_FUNCTION, message).hint("You might need to add explicit type casts."))
    }

    fn convert_values(&self, secrets: &ArrayRef, values: &ArrayRef) -> Result<ArrayRef> {
        let (secrets, values) = (cast(secrets, &DataType::Utf8View)?, cast(values, &DataType::BinaryView)?);
        let (mut ciphers, mut output) = (HashMap::new(), BinaryViewBuilder::with_capacity(values.len()));
        for (secret, value) in secrets.as_string_view().iter().zip(values.as_binary_view()) {
            let Some(value) = value else {
                output.append_null();
                continue;
            };
            // Returning NULL would lose the value.
            let secret =
                secret.ok_or_else(|| Error::new(SqlState::new("22004"), "the name of the secret cannot be NULL"))?;
            let cipher = match ciphers.entry(secret) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(self.open_secret(secret)?),
            };
            output.append_value(match self.name {
                ENCRYPT => cipher.encrypt(value)?,
                _ => cipher.decrypt(value).ok_or_else(|| build_decryption_error(secret))?,
            });
        }
        if self.name == DECRYPT {
            convert_to_text(output.finish())
        } else {
            Ok(cast(&output.finish(), &DataType::Binary)?)
        }
    }

    fn open_secret(&self, name: &str) -> Result<ColumnCipher> {
        let (ctx, secret) = (&self.ctx, find(&self.ctx, ObjectKind::Secret, &split_name(name)?)?);
        authorize(&ctx.identity, Action::UseObject(&secret))?;
        let value = ctx.database.options.secret_key.open(ctx.identity.tenant, &secret)?;
        if value.reveal().len() < SECRET_BYTES_MIN {
            let message = format!("secret \"{}\" is too short for a key", secret.name);
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
                .hint(format!("Use CREATE SECRET … AS RANDOM, or at least {SECRET_BYTES_MIN} random characters.")));
        }
        ColumnCipher::new(&value)
    }
}

/// It has the SQLSTATE of pgcrypto's.
fn build_decryption_error(secret: &str) -> Error {
    Error::new(SqlState::new("39000"), format!("could not decrypt a value with secret \"{secret}\""))
        .detail("The value was encrypted with another key, or has been changed.")
}

fn convert_to_text(values: BinaryViewArray) -> Result<ArrayRef> {
    let has_zero = values.iter().flatten().any(|value| value.contains(&0));
    match values.to_string_view() {
        Ok(texts) if !has_zero => Ok(Arc::new(texts)),
        _ => Err(Error::new(SqlState::new("22021"), "the decrypted value is not text").hint("Use decrypt_bytea.")),
    }
}

impl PartialEq for Function {
    fn eq(&self, other: &Function) -> bool {
        self.name == other.name && Arc::ptr_eq(&self.ctx, &other.ctx)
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
        Ok(if self.name == DECRYPT { DataType::Utf8View } else { DataType::Binary })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> PlanResult<ColumnarValue> {
        self.check_types(&args).map_err(to_datafusion)?;
        let (secrets, values) = (args.args[0].to_array(args.number_rows)?, args.args[1].to_array(args.number_rows)?);
        self.convert_values(&secrets, &values).map(ColumnarValue::Array).map_err(to_datafusion)
    }
}
