//! The files of one backup: their checksums, encryption and signatures.
//!
//! A *document* is a line of JSON, the [`Header`], followed by a JSON body. A *blob* is any bytes, cut into data files that a
//! document lists with their checksums. With a key, bodies and data files are encrypted, except for the marker.

use std::num::NonZeroU32;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use ring::{digest, pbkdf2};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::secret_key::SecretKey;
use sightline_context::stored::encode_value;
use sightline_storage::catalog::TenantDef;
use sightline_storage::cluster::LEVEL;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::hex::encode_hex;
use sightline_types::secret::Secret;

use crate::location::{Location, run_blocking};

/// The version of the files. Fields may be added to documents without raising it.
const FORMAT: u32 = 1;
/// The document that says whose backup a location holds.
const MARKER: &str = "sightline-backup";
/// The most bytes of a blob in one data file.
pub(crate) const CHUNK_BYTES: u64 = 8 << 20;
/// What encryption adds to a file: the nonce and the tag.
const OVERHEAD_BYTES: u64 = 28;
const DOCUMENT_BYTES_MAX: u64 = 256 << 20;
/// The rounds of PBKDF2 for a new backup. An unoptimised build would need a second for the usual number.
const KEY_ITERATIONS: NonZeroU32 =
    NonZeroU32::new(if cfg!(debug_assertions) { 1000 } else { 600_000 }).expect("it is not zero");
const KEY_ITERATIONS_MAX: u32 = 2_000_000;

#[derive(Serialize, Deserialize)]
pub(crate) struct Header {
    format: u32,
    /// The feature level of the server that wrote it.
    level: u32,
    /// The id of the backup.
    backup: String,
    /// Of the id, the file's name and the stored body.
    sha256: String,
    /// Shows that a server with the same secret key wrote it.
    signature: String,
}

/// What a backup is of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Source {
    /// The time of creation distinguishes tenants of different servers that have the same OID.
    Tenant { oid: u32, created_at: i64 },
    /// The time is that of the default tenant.
    Cluster { created_at: i64 },
}

impl Source {
    pub(crate) fn is_of_tenant(self) -> bool {
        matches!(self, Source::Tenant { .. })
    }

    pub(crate) fn of_tenant(tenant: &TenantDef) -> Source {
        Source::Tenant { oid: tenant.id.0, created_at: tenant.created_at }
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Marker {
    source: Source,
    /// If the backup is encrypted, an empty message that only its key opens.
    key_check: Option<String>,
    key_iterations: NonZeroU32,
}

/// One data file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Chunk {
    pub(crate) file: String,
    /// The size and checksum of the file as it is stored.
    pub(crate) bytes: u64,
    sha256: String,
}

pub(crate) type Blob = Vec<Chunk>;

pub(crate) fn measure_blob(blob: &[Chunk]) -> u64 {
    blob.iter().map(|chunk| chunk.bytes).fold(0, u64::saturating_add)
}

/// A document that was read.
pub(crate) struct Document<T> {
    pub(crate) body: T,
    /// Whether it was written with this server's secret key.
    pub(crate) is_signed: bool,
}

/// An open backup.
#[derive(Clone, Debug)]
pub(crate) struct Repository {
    pub(crate) location: Location,
    pub(crate) source: Source,
    id: String,
    key: Option<Arc<SecretKey>>,
    server_key: Arc<SecretKey>,
}

impl Repository {
    /// Opens an existing backup. `accept` may refuse its source before the key is tried.
    ///
    /// # Errors
    /// 58P01 if there is none, 28000 for a wrong key, 0A000 if it is newer than this server, XX001 if it is damaged.
    pub(crate) async fn open(
        database: &Database,
        name: &str,
        passphrase: Option<&Secret>,
        accept: impl FnOnce(Source) -> Result<()>,
    ) -> Result<Repository> {
        let missing = || {
            Error::new(SqlState::new("58P01"), format!("there is no backup in \"{name}\""))
                .detail(format!("The file \"{MARKER}\" is missing."))
        };
        let location = Location::open(database, name, false).await?.ok_or_else(missing)?;
        let bytes = location.read(MARKER, DOCUMENT_BYTES_MAX).await?.ok_or_else(missing)?;
        let (header, body) = split_document(name, MARKER, &bytes)?;
        let marker: Marker = serde_json::from_slice(body).map_err(|_| damaged(name, MARKER, "cannot be parsed"))?;
        accept(marker.source)?;
        if marker.key_iterations.get() > KEY_ITERATIONS_MAX {
            return Err(damaged(name, MARKER, "asks for too many iterations"));
        }
        let key = derive_key(passphrase, &header.backup, marker.key_iterations).await?;
        let refusal = match (&key, &marker.key_check) {
            (None, None) => None,
            (None, Some(_)) => Some(("is encrypted", "Add WITH (key = SECRET name).")),
            (Some(_), None) => Some(("is not encrypted", "Omit the key, or use another location.")),
            (Some(key), Some(check)) => match open_text(key, MARKER, check) {
                true => None,
                false => Some(("was encrypted with another key", "Use a secret with the value that BACKUP used.")),
            },
        };
        if let Some((problem, hint)) = refusal {
            return Err(Error::new(SqlState::INVALID_AUTHORIZATION, format!("backup \"{name}\" {problem}")).hint(hint));
        }
        let server_key = Arc::new(database.options.secret_key.clone());
        Ok(Repository { location, source: marker.source, id: header.backup, key, server_key })
    }

    /// Opens the backup of `source` for writing, and starts one in an empty location.
    ///
    /// # Errors
    /// 55000 if the location holds anything else; those of [`open`](Repository::open).
    pub(crate) async fn open_or_create(
        database: &Database,
        name: &str,
        passphrase: Option<&Secret>,
        source: Source,
    ) -> Result<Repository> {
        require_key(database, passphrase)?;
        let occupied = |what: &str| {
            Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, format!("location \"{name}\" holds {what}"))
                .hint("Use an empty location.")
        };
        let location = Location::open(database, name, true).await?;
        let location = location.ok_or_else(|| Error::internal("a new folder is missing"))?;
        if location.read(MARKER, 0).await?.is_none() {
            let files = location.list().await?;
            if files.keys().any(|file| !file.starts_with('.') && file != MARKER) {
                return Err(occupied("other files"));
            }
            let id = uuid::Uuid::new_v4().to_string();
            let key = derive_key(passphrase, &id, KEY_ITERATIONS).await?;
            let key_check = key.as_ref().map(|key| seal_text(key, MARKER)).transpose()?;
            let marker = Marker { source, key_check, key_iterations: KEY_ITERATIONS };
            let server_key = Arc::new(database.options.secret_key.clone());
            let plain = Repository { location, source, id, key: None, server_key };
            if plain.write_document(MARKER, &marker, false).await? {
                return Ok(Repository { key, ..plain });
            }
        }
        let accept = |found| match found {
            _ if found == source => Ok(()),
            Source::Tenant { .. } => Err(occupied("the backup of another tenant")),
            Source::Cluster { .. } if matches!(source, Source::Cluster { .. }) => {
                Err(occupied("the backup of another server, or of this one before its restore"))
            }
            Source::Cluster { .. } => Err(occupied("the backup of a whole server")),
        };
        Repository::open(database, name, passphrase, accept).await
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        self.key.is_some()
    }

    /// Returns false if the file exists and `replace` is not set.
    pub(crate) async fn write_document(&self, file: &str, body: &impl Serialize, replace: bool) -> Result<bool> {
        let (this, name, body) = (self.clone(), file.to_string(), encode_value(body));
        let bytes = run_blocking(move || {
            let body = this.encrypt(&name, body.into())?;
            if body.len() as u64 > DOCUMENT_BYTES_MAX - 1024 {
                return Err(Error::new(
                    SqlState::PROGRAM_LIMIT_EXCEEDED,
                    "the manifest of a backup cannot exceed 256 MiB",
                ));
            }
            let sha256 = compute_checksum(&this.id, &name, &body);
            let signature = seal_text(&this.server_key, &describe_signature(&sha256))?;
            let header = Header { format: FORMAT, level: LEVEL, backup: this.id, sha256, signature };
            Ok([&encode_value(&header)[..], b"\n", &body].concat())
        });
        self.location.write(file, bytes.await?.into(), replace).await
    }

    pub(crate) async fn read_document<T: DeserializeOwned + Send + 'static>(&self, file: &str) -> Result<Document<T>> {
        self.find_document(file).await?.ok_or_else(|| self.report_missing(file))
    }

    pub(crate) async fn find_document<T: DeserializeOwned + Send + 'static>(
        &self,
        file: &str,
    ) -> Result<Option<Document<T>>> {
        let Some(bytes) = self.location.read(file, DOCUMENT_BYTES_MAX).await? else { return Ok(None) };
        let (this, file) = (self.clone(), file.to_string());
        run_blocking(move || {
            let (header, body) = split_document(&this.location.name, &file, &bytes)?;
            if header.backup != this.id {
                return Err(this.report_damage(&file, "belongs to another backup"));
            }
            let is_signed = open_text(&this.server_key, &describe_signature(&header.sha256), &header.signature);
            let body = serde_json::from_slice(&this.decrypt(&file, body.to_vec())?);
            Ok(Some(Document { body: body.map_err(|_| this.report_damage(&file, "cannot be parsed"))?, is_signed }))
        })
        .await
    }

    /// Writes at most [`CHUNK_BYTES`] to a new data file whose name starts with `prefix`.
    pub(crate) async fn write_chunk(&self, prefix: &str, bytes: Bytes) -> Result<Chunk> {
        let (this, file) = (self.clone(), format!("{prefix}{}", uuid::Uuid::new_v4().simple()));
        let (chunk, stored) = run_blocking(move || {
            let stored = this.encrypt(&file, bytes.into())?;
            let sha256 = compute_checksum(&this.id, &file, &stored);
            Ok((Chunk { file, bytes: stored.len() as u64, sha256 }, stored))
        })
        .await?;
        match self.location.write(&chunk.file, stored.into(), false).await? {
            true => Ok(chunk),
            false => Err(self.report_damage(&chunk.file, "already exists")),
        }
    }

    pub(crate) async fn read_chunk(&self, chunk: Chunk) -> Result<Bytes> {
        let stored = self.location.read(&chunk.file, CHUNK_BYTES + OVERHEAD_BYTES).await?;
        let (this, stored) = (self.clone(), stored.ok_or_else(|| self.report_missing(&chunk.file))?);
        run_blocking(move || {
            if stored.len() as u64 != chunk.bytes {
                return Err(this.report_damage(&chunk.file, "has the wrong size"));
            }
            if compute_checksum(&this.id, &chunk.file, &stored) != chunk.sha256 {
                return Err(this.report_damage(&chunk.file, "has the wrong checksum"));
            }
            Ok(this.decrypt(&chunk.file, stored)?.into())
        })
        .await
    }

    fn encrypt(&self, file: &str, bytes: Vec<u8>) -> Result<Vec<u8>> {
        match &self.key {
            Some(key) => key.sealed(file.as_bytes(), bytes),
            None => Ok(bytes),
        }
    }

    fn decrypt(&self, file: &str, bytes: Vec<u8>) -> Result<Vec<u8>> {
        let Some(key) = &self.key else { return Ok(bytes) };
        key.opened(file.as_bytes(), bytes).ok_or_else(|| self.report_damage(file, "cannot be decrypted"))
    }

    pub(crate) fn report_damage(&self, file: &str, problem: &str) -> Error {
        damaged(&self.location.name, file, problem)
    }

    pub(crate) fn report_missing(&self, file: &str) -> Error {
        let message = format!("backup \"{}\" is incomplete: file \"{file}\" is missing", self.location.name);
        Error::new(SqlState::DATA_CORRUPTED, message)
    }
}

/// A backup of an encrypted node would otherwise hold its hot rows and the keys of its parts in the clear.
pub(crate) fn require_key(database: &Database, passphrase: Option<&Secret>) -> Result<()> {
    if passphrase.is_some() || database.engine.encryption().is_none() {
        return Ok(());
    }
    Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "a backup of an encrypted server needs a key")
        .hint("Run BACKUP with a new location and WITH (key = SECRET name)."))
}

fn damaged(location: &str, file: &str, problem: &str) -> Error {
    Error::new(SqlState::DATA_CORRUPTED, format!("backup \"{location}\" is damaged: file \"{file}\" {problem}"))
}

/// Checks a document's version and checksum.
pub(crate) fn split_document<'a>(location: &str, file: &str, bytes: &'a [u8]) -> Result<(Header, &'a [u8])> {
    #[derive(Deserialize)]
    struct Version {
        format: u32,
        level: u32,
    }

    let unreadable = || damaged(location, file, "has no valid header");
    let end = bytes.iter().position(|byte| *byte == b'\n').ok_or_else(unreadable)?;
    let (line, body) = (&bytes[..end], &bytes[end + 1..]);
    let Version { format, level } = serde_json::from_slice(line).map_err(|_| unreadable())?;
    if format > FORMAT || level > LEVEL {
        return Err(Error::unsupported(format!("backup \"{location}\" was written by a newer version of Sightline"))
            .detail(format!(
                "File \"{file}\" has format {format} and feature level {level}; this server reads up to {FORMAT} and {LEVEL}."
            ))
            .hint("Upgrade the server."));
    }
    let header: Header = serde_json::from_slice(line).map_err(|_| unreadable())?;
    if compute_checksum(&header.backup, file, body) != header.sha256 {
        return Err(damaged(location, file, "has the wrong checksum"));
    }
    Ok((header, body))
}

fn compute_checksum(id: &str, file: &str, bytes: &[u8]) -> String {
    let mut context = digest::Context::new(&digest::SHA256);
    [id.as_bytes(), b"/", file.as_bytes(), b"\n", bytes].into_iter().for_each(|piece| context.update(piece));
    encode_hex(context.finish().as_ref())
}

/// The backup's random id is the salt, so each backup has a key of its own.
async fn derive_key(passphrase: Option<&Secret>, id: &str, iterations: NonZeroU32) -> Result<Option<Arc<SecretKey>>> {
    let Some(passphrase) = passphrase.cloned() else { return Ok(None) };
    let (salt, mut key) = (id.to_string(), [0; 32]);
    run_blocking(move || {
        let passphrase = passphrase.reveal().as_bytes();
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, salt.as_bytes(), passphrase, &mut key);
        Ok(Some(Arc::new(SecretKey::new(&key))))
    })
    .await
}

fn describe_signature(sha256: &str) -> String {
    format!("backup document {sha256}")
}

/// Authenticates a text: the result encrypts nothing.
fn seal_text(key: &SecretKey, text: &str) -> Result<String> {
    Ok(STANDARD.encode(key.sealed(text.as_bytes(), Vec::new())?))
}

fn open_text(key: &SecretKey, text: &str, sealed: &str) -> bool {
    STANDARD.decode(sealed).is_ok_and(|sealed| key.opened(text.as_bytes(), sealed).is_some())
}
