//! `PUT /api/v1/tables/{tenant}/{table}`: a file becomes rows of a table, all of them or none.
//!
//! The body goes to a file in the data directory as it comes, up to a limit, and only when it is whole the table is touched.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arrow::array::RecordBatch;
use axum::body::{Body, Bytes};
use axum::extract::{ConnectInfo, Path as Segments, Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use serde_json::{Value as Json, json};
use sightline_macros::boxed;
use sightline_sql::answer::{Column, Notice};
use sightline_sql::meter::{Meter, Size};
use sightline_sql::session::Session;
use sightline_sql::statement::load::Load;
use sightline_storage::cluster::run_blocking;
use sightline_storage::encryption::{EncryptedFile, Encryption};
use sightline_storage::error::{Error, Result, SqlState};
use tokio::io::AsyncWriteExt;

use crate::caller::Caller;
use crate::envelope::Failure;
use crate::error;
use crate::error::answer;
use crate::route::Route;
use crate::router::Shared;
use crate::schema::{boolean, choice, string};

/// What uploads need.
#[derive(Debug)]
pub struct Uploads {
    /// Where files lie until they are rows.
    folder: PathBuf,
    bytes_max: AtomicU64,
    count: AtomicU64,
    encryption: Option<Arc<Encryption>>,
}

impl Uploads {
    /// Files of at most `bytes_max`, in a folder of the data directory that is emptied now.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn new(data_dir: &Path, bytes_max: u64) -> Result<Uploads> {
        let folder = data_dir.join("uploads");
        if folder.exists() {
            std::fs::remove_dir_all(&folder)?;
        }
        std::fs::create_dir_all(&folder)?;
        Ok(Uploads { folder, bytes_max: bytes_max.into(), count: AtomicU64::new(0), encryption: None })
    }

    #[must_use]
    pub fn with_encryption(self, encryption: Option<Arc<Encryption>>) -> Uploads {
        Uploads { encryption, ..self }
    }

    pub fn bytes_max(&self) -> u64 {
        self.bytes_max.load(Ordering::Relaxed)
    }

    pub fn set_bytes_max(&self, bytes_max: u64) {
        self.bytes_max.store(bytes_max, Ordering::Relaxed);
    }
}

/// What a body is called: errors name it.
const BODY: &str = "upload";
const AVRO: &str = "application/avro";
const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/// A folder for one body, which is removed with this.
struct Spooled(PathBuf);

/// The file of a body. The key of an encrypted one is lost with this.
enum BodyFile {
    Plain(tokio::fs::File),
    Encrypted(Arc<EncryptedFile>),
}

impl BodyFile {
    async fn create(path: PathBuf, encryption: Option<Arc<Encryption>>) -> Result<BodyFile> {
        Ok(match encryption {
            Some(encryption) => BodyFile::Encrypted(run_blocking(move || encryption.create_shared_file(path)).await?),
            None => BodyFile::Plain(tokio::fs::File::create_new(path).await?),
        })
    }

    async fn append(&mut self, bytes: Bytes) -> Result<()> {
        match self {
            BodyFile::Plain(file) => Ok(file.write_all(&bytes).await?),
            BodyFile::Encrypted(file) => {
                let file = Arc::clone(file);
                run_blocking(move || Ok(file.append(&bytes)?)).await
            }
        }
    }
}

impl Drop for Spooled {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.0) {
            tracing::warn!(folder = %self.0.display(), %error, "an uploaded file could not be removed");
        }
    }
}

/// Why a request is refused.
pub enum Refusal {
    TooLarge(u64),
    /// The body has no format that is known.
    Format(String),
    /// Nobody listens, or the body broke off.
    Broken(String),
    Sql(Error),
}

impl From<Error> for Refusal {
    fn from(e: Error) -> Refusal {
        Refusal::Sql(e)
    }
}

/// The endpoint.
#[boxed]
pub async fn put(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Segments((tenant, table)): Segments<(String, String)>,
    Query(options): Query<HashMap<String, String>>,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let mut notices = Vec::new();
    let loading = async {
        let caller = Caller::new(&shared, peer, &tenant, &headers)?;
        let user = caller.authenticate().await?;
        if user.login.scope.is_read_only() {
            return Err(Refusal::Sql(user.login.scope.refuse("uploading")));
        }
        let (uploads, table) = (&caller.open.uploads, table.split('.').map(str::to_string).collect());
        let upload = Upload::new(uploads, table, options, caller.header(header::CONTENT_TYPE))?;
        let length = caller.header(header::CONTENT_LENGTH).and_then(|n| n.parse::<u64>().ok());
        if length.is_some_and(|n| n > uploads.bytes_max()) {
            return Err(Refusal::TooLarge(uploads.bytes_max()));
        }
        let mut session = caller.session(user).await?;
        session.meter().check_size(Size::Request, &|| length.unwrap_or_default())?;
        upload.load(&mut session, body, &mut notices).await
    };
    let loaded = Box::pin(loading).await;
    match loaded {
        Ok(rows) => {
            let warnings = notices.iter().map(|notice| json!({"message": notice.message, "hint": notice.hint}));
            let warnings = Json::from_iter(warnings);
            let warnings = if notices.is_empty() { String::new() } else { format!(",\"warnings\":{warnings}") };
            let body = format!("{{\"rows\":{rows}{warnings}}}\n");
            (StatusCode::OK, [(header::CONTENT_TYPE, "application/json")], body).into_response()
        }
        Err(refusal) => refused(refusal),
    }
}

/// Describes the request of an upload.
pub fn describe(route: Route) -> Route {
    let route = route
        .describe("All rows are stored, or none. Other query parameters are options of the format's read function.")
        .query("format", choice(&["csv", "ndjson", "json", "parquet", "avro", "xlsx"]), "Overrides the content type.")
        .query("create", boolean(), "Creates the table if it does not exist.")
        .query("replace", boolean(), "Removes the table's rows in the same commit, as TRUNCATE does.")
        .query("on_error", choice(&["stop", "ignore"]), "With ignore, rows with invalid values are skipped.")
        .query("reject_table", string(), "Skips rows with invalid values, and stores them in this table.")
        .query("ignore_unknown_columns", boolean(), "Skips the columns that the table lacks.");
    let types = ["text/csv", "application/x-ndjson", "application/json", "application/vnd.apache.parquet", AVRO, XLSX];
    types
        .into_iter()
        .fold(route, |route, media_type| route.body(media_type, json!({"type": "string", "format": "binary"})))
}

/// Appends the warnings to an error's hint, because a wrong guess about the file is a likely cause.
fn add_warnings(e: Error, notices: &[Notice]) -> Error {
    let warnings = notices.iter().map(|n| format!("Warning: {}. {}", n.message, n.hint.as_deref().unwrap_or_default()));
    let hint = e.get_hint().map(str::to_string).into_iter().chain(warnings).collect::<Vec<_>>().join(" ");
    e.hint(hint)
}

/// A file that is about to arrive.
pub struct Upload<'a> {
    uploads: &'a Uploads,
    table: Vec<String>,
    format: String,
    options: Vec<(String, String)>,
}

impl<'a> Upload<'a> {
    pub fn new(
        uploads: &'a Uploads,
        table: Vec<String>,
        mut options: HashMap<String, String>,
        content_type: Option<&str>,
    ) -> Result<Upload<'a>, Refusal> {
        let (format, charset) = Upload::find_format(options.remove("format"), content_type)?;
        if let Some(charset) = charset {
            options.entry("encoding".to_string()).or_insert(charset);
        }
        let mut options = options.into_iter().collect::<Vec<_>>();
        options.sort();
        Ok(Upload { uploads, table, format, options })
    }

    /// Receives the file and loads it. Returns the number of rows.
    #[boxed('a)]
    pub async fn load(self, session: &mut Session, body: Body, notices: &mut Vec<Notice>) -> Result<u64, Refusal> {
        let (load, spooled) = self.receive(session, body).await?;
        let rows = session.load(load).await;
        match &rows {
            Ok(rows) => session.count_statement(&format!("COPY {rows}")),
            Err(e) => session.count_error(e),
        }
        *notices = session.take_notices();
        drop(spooled);
        Ok(rows.map_err(|e| if notices.is_empty() { e } else { add_warnings(e, notices) })?)
    }

    /// Receives the file, and returns its detected columns and its first rows.
    #[boxed('a)]
    pub async fn preview(
        self,
        session: &mut Session,
        body: Body,
        notices: &mut Vec<Notice>,
    ) -> Result<(Arc<[Column]>, Option<RecordBatch>), Refusal> {
        let (load, _spooled) = self.receive(session, body).await?;
        let preview = session.preview_load(load).await;
        *notices = session.take_notices();
        Ok(preview.map_err(|e| if notices.is_empty() { e } else { add_warnings(e, notices) })?)
    }

    async fn receive(self, session: &mut Session, body: Body) -> Result<(Load, (BodyFile, Spooled)), Refusal> {
        let (ended, meter) = (session.end_token().clone(), session.meter().clone());
        let (file, spooled) =
            ended.run_until_cancelled(self.spool(body, &meter)).await.ok_or_else(|| session.end_error())??;
        let Upload { table, format, options, .. } = self;
        // Notices of the login are not about the file.
        session.take_notices();
        Ok((Load { table, folder: spooled.0.clone(), file: BODY.to_string(), format, options }, (file, spooled)))
    }

    /// The format of the body, and the encoding that it is said to have.
    fn find_format(named: Option<String>, content_type: Option<&str>) -> Result<(String, Option<String>), Refusal> {
        let content = content_type.unwrap_or_default().to_ascii_lowercase();
        let mut parts = content.split(';').map(str::trim);
        let kind = parts.next().unwrap_or_default();
        let charset = parts.find_map(|p| p.strip_prefix("charset=")).map(|c| c.trim_matches('"').to_string());
        let format = match named.as_deref().unwrap_or(kind) {
            "csv" | "tsv" | "text/csv" | "text/tab-separated-values" | "application/csv" => "csv",
            "json"
            | "ndjson"
            | "jsonl"
            | "application/json"
            | "application/x-ndjson"
            | "application/ndjson"
            | "application/jsonl"
            | "application/x-jsonlines" => "json",
            "parquet" | "application/vnd.apache.parquet" | "application/x-parquet" => "parquet",
            "avro" | AVRO | "application/x-avro" | "avro/binary" => "avro",
            "xlsx" | XLSX => "xlsx",
            other => return Err(Refusal::Format(other.to_string())),
        };
        Ok((format.to_string(), charset))
    }

    /// Writes the body to a file as it comes.
    async fn spool(&self, body: Body, meter: &Meter) -> std::result::Result<(BodyFile, Spooled), Refusal> {
        let name = format!("{}", self.uploads.count.fetch_add(1, Ordering::Relaxed));
        let folder = self.uploads.folder.join(&name);
        tokio::fs::create_dir(&folder).await.map_err(Error::from)?;
        let spooled = Spooled(folder);
        let mut file = BodyFile::create(spooled.0.join(BODY), self.uploads.encryption.clone()).await?;
        let mut chunks = body.into_data_stream();
        let mut written = 0;
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|e| Refusal::Broken(e.to_string()))?;
            written += chunk.len() as u64;
            if written > self.uploads.bytes_max() {
                return Err(Refusal::TooLarge(self.uploads.bytes_max()));
            }
            meter.check_size(Size::Request, &|| written)?;
            file.append(chunk).await?;
        }
        if let BodyFile::Plain(file) = &mut file {
            file.flush().await.map_err(Error::from)?;
        }
        Ok((file, spooled))
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Failure {
        match refusal {
            Refusal::TooLarge(most) => {
                let text = format!("the body is larger than http_upload_max, {most} bytes");
                Failure::new(StatusCode::PAYLOAD_TOO_LARGE, SqlState::PROGRAM_LIMIT_EXCEEDED, text)
            }
            Refusal::Format(kind) => {
                let text = format!("content type \"{kind}\" is no format of a table");
                Failure::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, SqlState::INVALID_PARAMETER_VALUE, text)
                    .with_hint("Formats are csv, ndjson, json, parquet, avro and xlsx, by content type or ?format=.")
            }
            Refusal::Broken(why) => Failure::new(
                StatusCode::BAD_REQUEST,
                SqlState::CONNECTION_FAILURE,
                format!("the body broke off: {why}"),
            ),
            Refusal::Sql(e) => e.into(),
        }
    }
}

fn refused(refusal: Refusal) -> Response {
    if let Refusal::Sql(e) = &refusal {
        return error::refused(e);
    }
    let failure = Failure::from(refusal);
    answer(failure.status(), failure.error.code().as_str(), failure.error.message(), failure.error.get_hint())
}
