//! Webhook sources: a signed request becomes one row, written as the source's owner.

mod escapes;
mod signature;

use std::net::IpAddr;
use std::sync::Arc;

use arrow::array::{StringViewArray, TimestampMicrosecondArray};
use ring::hmac::Key;
use serde::Deserialize;
use sightline_context::answer::Notice;
use sightline_context::database::{Database, find_tenant, identity_of};
use sightline_context::login::{Login, Scope};
use sightline_context::memory::Owner;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::settings::Settings;
use sightline_macros::boxed;
use sightline_session::session::Session;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_types::codec::json::normalize;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TenantId};
use sightline_types::sql_type::SqlType;

use self::escapes::replace_unstorable;
use self::signature::{Scheme, hash_body, require_header};
use crate::batch::{Batch, Column, Origin};
use crate::layout::DELIVERIES;
use crate::payload::{Allowance, BODY_BYTES_MAX, Compression, Payload};
use crate::source::{Setting, Source};
use crate::statement::{Format, execute};

const OPTIONS: [&str; 6] = ["signature", "secret", "previous_secret", "header", "id_header", "max_bytes"];
const DEFAULT_SCHEMA: &str = "public";
const DEFAULT_BYTES_MAX: usize = 1 << 20;
/// GitHub sends no larger body, and never repeats a refused one.
const GITHUB_BYTES_MAX: usize = 25 << 20;
const ID_BYTES_MAX: usize = 256;
/// A smaller body is checked faster than its task is moved to another thread.
const INLINE_BYTES_MAX: usize = 8 << 10;
/// The memory of parsed JSON, as a multiple of its text.
const JSON_EXPANSION: usize = 32;
/// GitHub names the kind of event only in a header.
const EVENT_COLUMN: &str = "event";

/// The options of a source, checked.
pub(crate) struct WebhookOptions {
    scheme: Scheme,
    /// The OIDs of the secrets that may sign.
    secrets: Vec<u32>,
    header: String,
    id_header: Option<String>,
    bytes_max: usize,
}

fn refuse_option(key: &str, problem: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("option \"{key}\" of a webhook source {problem}"))
}

pub(crate) fn check_option(key: &str) -> Result<()> {
    if OPTIONS.contains(&key) {
        return Ok(());
    }
    Err(refuse_option(key, "is not recognized").hint(format!("The options are {} and retention.", OPTIONS.join(", "))))
}

impl WebhookOptions {
    /// # Errors
    /// 22023.
    pub(crate) fn parse(source: &Source) -> Result<WebhookOptions> {
        source.options.keys().try_for_each(|key| check_option(key))?;
        let read_text = |key| match source.options.get(key) {
            Some(Setting::Secret(_)) => Err(refuse_option(key, "cannot be a secret")),
            Some(Setting::Text(text)) => Ok(Some(text.as_str())),
            None => Ok(None),
        };
        let read_secret = |key| match source.options.get(key) {
            Some(Setting::Secret(oid)) => Ok(Some(*oid)),
            Some(Setting::Text(_)) => {
                Err(refuse_option(key, "must be a secret").hint(format!("Use CREATE SECRET, and {key} = SECRET name.")))
            }
            None => Ok(None),
        };
        let scheme = read_text("signature")?.and_then(Scheme::parse);
        let scheme = scheme.ok_or_else(|| refuse_option("signature", "must be standard, github, stripe or hmac"))?;
        let read_header = |key| match read_text(key)? {
            Some(_) if scheme != Scheme::Hmac => Err(refuse_option(key, "needs signature = 'hmac'")),
            Some(name) if !is_header_name(name) => Err(refuse_option(key, "is not the name of a header")),
            name => Ok(name.map(str::to_ascii_lowercase)),
        };
        let secret = read_secret("secret")?.ok_or_else(|| refuse_option("secret", "is required"))?;
        let default_max = if scheme == Scheme::Github { GITHUB_BYTES_MAX } else { DEFAULT_BYTES_MAX };
        let bytes_max = read_text("max_bytes")?.map_or(Some(default_max), |text| text.parse().ok());
        Ok(WebhookOptions {
            scheme,
            secrets: [secret].into_iter().chain(read_secret("previous_secret")?).collect(),
            header: read_header("header")?.unwrap_or_else(|| "x-signature".to_string()),
            id_header: read_header("id_header")?,
            bytes_max: bytes_max
                .filter(|bytes| (1..=BODY_BYTES_MAX).contains(bytes))
                .ok_or_else(|| refuse_option("max_bytes", &format!("must be between 1 and {BODY_BYTES_MAX}")))?,
        })
    }

    /// Warns of options with which deliveries would be lost.
    pub(crate) fn list_warnings(&self, ctx: &QueryContext) -> Vec<Notice> {
        let secrets = self.secrets.iter().filter_map(|oid| ctx.snapshot.catalog.object(ObjectId(*oid)));
        let values =
            secrets.filter_map(|secret| ctx.database.options.secret_key.open(ctx.identity.tenant, secret).ok());
        let warn = |error: Error| {
            Notice::warning(SqlState::new("01000"), format!("{}, so every delivery fails", error.message()))
                .hint(error.get_hint().unwrap_or_default())
        };
        let mut warnings = Vec::from_iter(values.filter_map(|value| self.scheme.derive_key(&value).err()).map(warn));
        if self.scheme == Scheme::Hmac && self.id_header.is_none() {
            let warning = Notice::warning(SqlState::new("01000"), "deliveries with the same body are stored only once");
            warnings.push(warning.hint("If different events can have the same body, set id_header."));
        }
        warnings
    }

    /// The columns that a new table gets besides those of every webhook source.
    pub(crate) fn list_added_columns(&self) -> Vec<(&'static str, &'static SqlType)> {
        static TEXT: SqlType = SqlType::Text;
        (self.scheme == Scheme::Github).then_some((EVENT_COLUMN, &TEXT)).into_iter().collect()
    }
}

fn is_header_name(name: &str) -> bool {
    (1..=100).contains(&name.len()) && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

/// # Errors
/// 55000 if the table cannot hold deliveries.
pub(crate) fn check_table(table: &TableDef) -> Result<()> {
    let has = |name, ty| table.column(name).is_some_and(|column| column.ty == ty);
    let has_columns = has("received_at", SqlType::TimestampTz) && has("body", SqlType::Jsonb);
    if has_columns && table.kind == TableKind::Ordinary && DELIVERIES.find_key(table).is_some() {
        return Ok(());
    }
    Err(Error::new(
        SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
        format!("table \"{}\" cannot hold webhooks", table.name),
    )
    .hint("It needs the columns id text PRIMARY KEY, received_at timestamptz and body jsonb."))
}

/// The URL path of a source.
pub(crate) fn build_path(tenant: &str, schema: &str, name: &str) -> String {
    let encode = |text: &str| -> String {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        text.bytes().map(|byte| if is_plain(byte) { char::from(byte).into() } else { format!("%{byte:02X}") }).collect()
    };
    let is_short = schema == DEFAULT_SCHEMA && !name.contains('.');
    let name = if is_short { name.to_string() } else { format!("{schema}.{name}") };
    format!("/hooks/{}/{}", encode(tenant), encode(&name))
}

/// A source that is about to receive a request.
pub struct Webhook {
    database: Arc<Database>,
    tenant: TenantId,
    schema: String,
    table: Arc<TableDef>,
    owner: String,
    options: WebhookOptions,
    keys: Vec<Key>,
}

impl Webhook {
    /// `name` is `schema.source`, or a source in `public`.
    ///
    /// # Errors
    /// 42704, also for an unknown tenant; 55000 if a secret or the table is not usable.
    pub fn find(database: &Arc<Database>, tenant: &str, name: &str) -> Result<Webhook> {
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, "the webhook source does not exist");
        let meta = database.engine.meta();
        let tenant = find_tenant(&meta, tenant).ok_or_else(missing)?.id;
        let snapshot = database.engine.snapshot(tenant)?;
        let catalog = &snapshot.catalog;
        let (schema, name) = name.split_once('.').unwrap_or((DEFAULT_SCHEMA, name));
        let schema = catalog.schemas.get(schema).ok_or_else(missing)?;
        let table = catalog.tables.get(&(schema.id, name.to_string())).ok_or_else(missing)?.clone();
        let options = WebhookOptions::parse(&Source::of_table(catalog, &table)?.ok_or_else(missing)?)?;
        check_table(&table)?;
        let derive_key = |oid: &u32| {
            // The sender is not authenticated, so it does not learn the secret's name.
            let secret =
                catalog.object(ObjectId(*oid)).and_then(|secret| database.options.secret_key.open(tenant, secret).ok());
            let unusable =
                || Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the secret of the source has no value");
            options.scheme.derive_key(&secret.ok_or_else(unusable)?)
        };
        let keys = options.secrets.iter().map(derive_key).collect::<Result<_>>()?;
        let owner = identity_of(&meta, &snapshot, table.owner)?.role_name;
        Ok(Webhook { database: database.clone(), tenant, schema: schema.name.clone(), table, owner, options, keys })
    }

    /// The role that deliveries run as.
    pub fn owner(&self) -> &str {
        &self.owner
    }

    /// An empty body with the source's limit, which counts against the tenant's memory.
    pub fn create_payload(&self) -> Payload {
        let owner = Owner::statement(0, self.tenant, &self.database.engine.meta(), &Settings::default());
        Payload::new(self.database.memory.statement(owner).loads(), self.options.bytes_max)
    }

    /// Verifies a request and commits its row. Returns its id, and false if that was known. `headers` takes lower-case names.
    ///
    /// # Errors
    /// 28000 for the signature; class 22 for the body or the id; those of an INSERT.
    #[boxed]
    pub async fn deliver(
        &self,
        headers: &(dyn Fn(&str) -> Option<String> + Sync),
        payload: Payload,
        address: IpAddr,
    ) -> Result<(String, bool)> {
        let (body, mut memory) = (payload.bytes(), Allowance::new(payload.pool()));
        let now_us = self.database.engine.clock().now_us();
        let claim = self.options.scheme.read_claim(headers, &self.options.header, now_us)?;
        let (id, json) = run_blocking(body.len() > INLINE_BYTES_MAX, || -> Result<_> {
            claim.verify(&self.keys, body)?;
            memory.add(body.len() * JSON_EXPANSION)?;
            let not_text = |_| Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, "the body is not valid UTF-8");
            let text = std::str::from_utf8(body).map_err(not_text)?;
            let json = normalize(text).or_else(|_| normalize(&replace_unstorable(text)))?;
            let id = match (claim.id, &self.options.id_header) {
                (Some(id), _) => id,
                (None, Some(name)) => require_header(headers, name)?,
                (None, None) if self.options.scheme == Scheme::Stripe => read_event_id(body)?,
                (None, None) => hash_body(body),
            };
            Ok((id, json))
        })?;
        if id.is_empty() || id.len() > ID_BYTES_MAX || id.contains('\0') {
            let message = format!("the id of a delivery must have 1 to {ID_BYTES_MAX} bytes");
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
        }
        let batch = self.build_batch(&id, &json, headers("x-github-event"), now_us);
        // The scope keeps defaults and checks from reading or changing anything as the owner.
        let login = Arc::new(Login { scope: Scope::Ingest, address: Some(address), ..Login::default() });
        let mut session = Session::open_nested(&self.database, self.tenant, self.table.owner, Vec::new(), login)?;
        let outcome =
            execute(&mut session, &self.schema, Format::Delivery(batch), (payload, Compression::None)).await?;
        Ok((id, outcome.stored > 0))
    }

    fn build_batch(&self, id: &str, json: &str, event: Option<String>, now_us: i64) -> Batch {
        let time = TimestampMicrosecondArray::from(vec![now_us]).with_data_type(SqlType::TimestampTz.arrow());
        let mut columns = vec![
            Column::new("id", SqlType::Text, StringViewArray::from(vec![id])),
            Column::new("received_at", SqlType::TimestampTz, time),
            Column::new("body", SqlType::Jsonb, StringViewArray::from(vec![json])),
        ];
        if self.options.scheme == Scheme::Github && self.table.column(EVENT_COLUMN).is_some() {
            columns.extend(
                event.map(|event| Column::new(EVENT_COLUMN, SqlType::Text, StringViewArray::from(vec![event]))),
            );
        }
        Batch {
            table: self.table.name.clone(),
            layout: &DELIVERIES,
            columns,
            origins: Arc::new(vec![Origin::default()]),
        }
    }
}

/// Stripe's id is a member of the body.
fn read_event_id(body: &[u8]) -> Result<String> {
    #[derive(Deserialize)]
    struct Event {
        id: String,
    }
    let missing = |_| Error::new(SqlState::INVALID_PARAMETER_VALUE, "the body has no member \"id\" that is a string");
    Ok(serde_json::from_slice::<Event>(body).map_err(missing)?.id)
}
