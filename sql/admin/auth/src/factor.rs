//! The second factor of a role: a TOTP secret and recovery codes, each of which works once.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_macros::boxed;
use sightline_storage::catalog::{MetaCatalog, RoleDef};
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_types::error::Result;
use sightline_types::hex::encode_hex;
use sightline_types::ids::{ObjectId, RoleId, TenantId};
use sightline_types::password;
use sightline_types::secret::Secret;

use crate::crypto::{hash_text, is_same_secret};
use crate::realm::{Realm, TRIES_MAX, commit_meta, report_contention};
use crate::tokens::{NO_TENANT, unseal};
use crate::totp::{compute_step, encode_base32, find_step};

const SECRET_BYTES: usize = 20;
const RECOVERY_CODES: usize = 10;
const RECOVERY_BYTES: usize = 10;
/// The names of the records that hold the last step that a role has used.
const STEP_PREFIX: &str = "totp/";
/// Such a record is removed after this many steps, which allows for clocks that differ between nodes.
const STEPS_REMEMBERED: i64 = 120;

/// Its subject is the role, in the catalog that holds the role.
#[derive(Serialize, Deserialize)]
pub(crate) struct SecondFactor {
    /// In hex, sealed.
    pub secret: String,
    /// It applies only once a first code has been given.
    pub confirmed: bool,
    /// The SHA-256 of the recovery codes that are left.
    pub recovery_codes: Vec<String>,
    /// The last step used. A tenant's role counts on in a record, so that a login leaves the catalog and its plans alone.
    last_step: i64,
    pub enrolled_at: i64,
}

impl Stored for SecondFactor {
    const KIND: &'static str = "second factor";
    const IS_RESTORED: bool = true;
}

fn choose_seal(realm: &Realm, role: RoleId) -> TenantId {
    if role.is_operator() { NO_TENANT } else { realm.tenant() }
}

/// Codes are accepted in either case, and with or without separators.
fn normalize_code(code: &str) -> String {
    code.chars().filter(|c| !matches!(c, ' ' | '-')).map(|c| c.to_ascii_uppercase()).collect()
}

impl SecondFactor {
    /// Returns an unconfirmed factor, its secret in base32, and the URI for a QR code.
    pub(crate) fn generate(
        database: &Database,
        realm: &Realm,
        role: &RoleDef,
        tenant: &str,
    ) -> Result<(Self, String, String)> {
        let bytes = password::random::<SECRET_BYTES>()?;
        let secret = database.options.secret_key.seal(choose_seal(realm, role.id), &Secret::new(encode_hex(&bytes)))?;
        let account = if role.id.is_operator() { role.name.clone() } else { format!("{}@{tenant}", role.name) };
        let (label, shown) = (utf8_percent_encode(&account, NON_ALPHANUMERIC), encode_base32(&bytes));
        let uri = format!("otpauth://totp/Sightline:{label}?secret={shown}&issuer=Sightline");
        let (recovery_codes, enrolled_at) = (Vec::new(), realm.now_us);
        Ok((SecondFactor { secret, confirmed: false, recovery_codes, last_step: 0, enrolled_at }, shown, uri))
    }

    /// Activates the factor and returns its recovery codes; none if the code is wrong.
    pub(crate) fn confirm(
        &mut self,
        database: &Database,
        realm: &Realm,
        role: RoleId,
        code: &str,
    ) -> Result<Option<Vec<String>>> {
        let Some(step) = self.match_step(database, realm, role, &normalize_code(code)) else { return Ok(None) };
        let generate = |_| password::random::<RECOVERY_BYTES>().map(|bytes| encode_base32(&bytes));
        let codes = (0..RECOVERY_CODES).map(generate).collect::<Result<Vec<_>>>()?;
        self.recovery_codes = codes.iter().map(|code| hash_text(code)).collect();
        (self.confirmed, self.last_step) = (true, step);
        Ok(Some(codes.iter().map(|code| [&code[..4], &code[4..8], &code[8..12], &code[12..]].join("-")).collect()))
    }

    fn match_step(&self, database: &Database, realm: &Realm, role: RoleId, code: &str) -> Option<i64> {
        let digits = unseal(database, choose_seal(realm, role), &self.secret)?;
        let decode = |pair: &[u8]| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok();
        find_step(&digits.chunks(2).map(decode).collect::<Option<Vec<_>>>()?, code, realm.now_us)
    }

    /// The operation that uses a code up; none if it is wrong or used.
    fn consume(mut self, database: &Database, realm: &Realm, role: RoleId, code: &str) -> Result<Option<Op>> {
        let (hash, records) = (hash_text(code), &realm.snapshot.records);
        if let Some(at) = self.recovery_codes.iter().position(|stored| is_same_secret(stored, &hash)) {
            self.recovery_codes.remove(at);
            return Ok(Some(self.put(realm.definitions_of(role), role.0, "")));
        }
        let key = RecordKey { kind: RecordKind::Login, object: ObjectId(0), name: format!("{STEP_PREFIX}{}", role.0) };
        let recorded = records.get(&key).map(|record| decode_value::<i64>(&record.value)).transpose()?;
        let last_step = self.last_step.max(recorded.unwrap_or_default());
        let step = self.match_step(database, realm, role, code).filter(|step| *step > last_step);
        Ok(step.map(|last_step| match role.is_operator() {
            // It logs in to every tenant, and no record is shared by all.
            true => SecondFactor { last_step, ..self }.put(&realm.meta.definitions, role.0, ""),
            false => Op::PutRecord(records.change(key, Some(encode_value(&last_step)))),
        }))
    }
}

pub(crate) fn find_confirmed(realm: &Realm, role: RoleId) -> Result<Option<SecondFactor>> {
    Ok(SecondFactor::find(realm.definitions_of(role), role.0, "")?.filter(|factor| factor.confirmed))
}

/// Whether the role that a client names needs a code beside its password. Without a tenant, only operators are known.
///
/// # Errors
/// XX001 if the definition is damaged.
pub fn is_required(database: &Database, realm: Option<&Realm>, role: RoleId) -> Result<bool> {
    match realm {
        Some(realm) => Ok(find_confirmed(realm, role)?.is_some()),
        None => Ok(SecondFactor::find(&database.engine.meta().definitions, role.0, "")?.is_some_and(|f| f.confirmed)),
    }
}

/// The operation that removes the second factor of an operator, if it has one.
pub fn remove_operator_factor(meta: &MetaCatalog, role: RoleId) -> Option<Op> {
    meta.definitions.get(SecondFactor::KIND, role.0, "").map(|factor| Op::DropDefinition(factor.id))
}

/// Uses up a one-time or recovery code. Returns false if it is wrong or has been used.
///
/// # Errors
/// Those of the log.
#[boxed]
pub async fn consume_code(database: &Database, tenant: TenantId, role: RoleId, code: &str) -> Result<bool> {
    let code = normalize_code(code);
    for _ in 0..TRIES_MAX {
        let realm = Realm::load(database, tenant)?;
        let Some(factor) = find_confirmed(&realm, role)? else { return Ok(false) };
        let Some(op) = factor.consume(database, &realm, role, &code)? else { return Ok(false) };
        let committed = match role.is_operator() {
            true => commit_meta(database, op).await?,
            false => realm.commit(database, vec![op]).await?,
        };
        if committed {
            return Ok(true);
        }
    }
    Err(report_contention())
}

/// The operations that remove the records of steps that are long past.
pub(crate) fn remove_old_steps(realm: &Realm) -> impl Iterator<Item = Op> {
    let (records, oldest) = (&realm.snapshot.records, compute_step(realm.now_us) - STEPS_REMEMBERED);
    let steps = records.of(RecordKind::Login, ObjectId(0)).filter(|(key, _)| key.name.starts_with(STEP_PREFIX));
    let old = steps.filter(move |(_, record)| decode_value::<i64>(&record.value).is_ok_and(|step| step < oldest));
    old.map(move |(key, _)| Op::PutRecord(records.change(key.clone(), None)))
}
