//! Where a backup is stored: a folder below `file_root`, or a prefix of a bucket in `s3_files`. Files are read and written whole.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;

use bytes::Bytes;
use futures::TryStreamExt;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutMode};
use sightline_context::database::Database;
use sightline_context::s3_files::SCHEME;
use sightline_files::{Folder, Root};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::foreign::s3_failure::{Fault, Kind};

const NAME_BYTES_MAX: usize = 1024;

/// The sizes of a location's files, by name.
pub(crate) type Listing = BTreeMap<String, u64>;

#[derive(Clone, Debug)]
pub(crate) struct Location {
    pub(crate) name: String,
    store: Store,
}

#[derive(Clone, Debug)]
enum Store {
    Folder(Folder),
    Bucket(Arc<dyn ObjectStore>, Path),
}

/// The canonical spelling of a location.
///
/// # Errors
/// 22023 if it names no folder, 42501 if it is not allowed, 55000 if the server allows no files.
pub(crate) fn normalize_name(database: &Database, name: &str) -> Result<String> {
    if name.len() > NAME_BYTES_MAX {
        let message = format!("a backup location cannot be longer than {NAME_BYTES_MAX} bytes");
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
    }
    if name.starts_with(SCHEME) {
        let name = name.trim_end_matches('/');
        return find_bucket(database, name).map(|_| name.to_string());
    }
    let path = Root::new(database.options.file_root.as_deref()).normalize_path(name)?;
    if matches!(path.as_str(), "" | ".") || name.contains("://") {
        return Err(invalid_name(name));
    }
    Ok(path)
}

fn find_bucket(database: &Database, name: &str) -> Result<Store> {
    let (objects, key) = database.options.s3_files.find(&format!("{name}/"))?;
    Ok(Store::Bucket(objects, Path::parse(key).map_err(|_| invalid_name(name))?))
}

fn invalid_name(name: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid backup location \"{name}\""))
        .hint("Name a folder below file_root, or s3://bucket/prefix.")
}

/// Runs work that waits for the disk or takes a while off the async threads.
pub(crate) async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(|e| Error::internal("a backup task failed").source(e))?
}

impl Location {
    /// Returns none for a missing folder, unless `create` is set.
    pub(crate) async fn open(database: &Database, name: &str, create: bool) -> Result<Option<Location>> {
        let store = if name.starts_with(SCHEME) {
            Some(find_bucket(database, name)?)
        } else {
            let (root, name) = (Root::new(database.options.file_root.as_deref()), name.to_string());
            run_blocking(move || root.open_folder(&name, create)).await?.map(Store::Folder)
        };
        Ok(store.map(|store| Location { name: name.to_string(), store }))
    }

    /// Lists the files, without those of subfolders.
    pub(crate) async fn list(&self) -> Result<Listing> {
        match self.store.clone() {
            Store::Folder(folder) => Ok(run_blocking(move || folder.list_files()).await?.into_iter().collect()),
            Store::Bucket(objects, prefix) => {
                let listed = objects.list_with_delimiter(Some(&prefix)).await;
                let listed = listed.map_err(|e| self.describe_error("list", "", &e))?.objects;
                let depth = prefix.parts().count() + 1;
                let direct = listed.iter().filter(|object| object.location.parts().count() == depth);
                Ok(direct.filter_map(|object| Some((object.location.filename()?.to_string(), object.size))).collect())
            }
        }
    }

    /// Reads a file if it exists. A longer one than `bytes_max` is cut shortly after that length.
    pub(crate) async fn read(&self, file: &str, bytes_max: u64) -> Result<Option<Vec<u8>>> {
        let mut bytes = Vec::new();
        match self.store.clone() {
            Store::Folder(folder) => {
                let file = file.to_string();
                run_blocking(move || {
                    let Some(file) = folder.open_file(&file)? else { return Ok(None) };
                    file.take(bytes_max + 1).read_to_end(&mut bytes)?;
                    Ok(Some(bytes))
                })
                .await
            }
            Store::Bucket(objects, prefix) => {
                let fail = |e: object_store::Error| self.describe_error("read", file, &e);
                let mut chunks = match objects.get(&prefix.join(file)).await {
                    Err(object_store::Error::NotFound { .. }) => return Ok(None),
                    found => found.map_err(fail)?.into_stream(),
                };
                while bytes.len() as u64 <= bytes_max
                    && let Some(chunk) = chunks.try_next().await.map_err(fail)?
                {
                    bytes.extend_from_slice(&chunk);
                }
                Ok(Some(bytes))
            }
        }
    }

    /// Writes a file durably. Unless `replace` is set, a file with other contents is left alone, and false is returned.
    pub(crate) async fn write(&self, file: &str, bytes: Bytes, replace: bool) -> Result<bool> {
        match self.store.clone() {
            Store::Folder(folder) => {
                let file = file.to_string();
                run_blocking(move || {
                    let mut file = folder.create_file(&file)?;
                    file.write(&bytes)?;
                    file.finish(replace)
                })
                .await
            }
            Store::Bucket(objects, prefix) => {
                let mode = if replace { PutMode::Overwrite } else { PutMode::Create };
                match objects.put_opts(&prefix.join(file), bytes.clone().into(), mode.into()).await {
                    Ok(_) => Ok(true),
                    // A request that is repeated after a lost response finds its own file.
                    Err(object_store::Error::AlreadyExists { .. }) => {
                        Ok(self.read(file, bytes.len() as u64).await?.is_some_and(|found| found == bytes))
                    }
                    Err(e) => Err(self.describe_error("write", file, &e)),
                }
            }
        }
    }

    pub(crate) async fn remove(&self, file: String) -> Result<()> {
        match self.store.clone() {
            Store::Folder(folder) => run_blocking(move || folder.remove_file(&file)).await,
            Store::Bucket(objects, prefix) => match objects.delete(&prefix.join(file.as_str())).await {
                Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
                Err(e) => Err(self.describe_error("remove", &file, &e)),
            },
        }
    }

    fn describe_error(&self, verb: &str, file: &str, error: &object_store::Error) -> Error {
        let (code, reason) = match Fault::of(error) {
            Some(fault) => match fault.kind {
                Kind::Missing | Kind::NoBucket => (SqlState::new("58P01"), fault.reason),
                Kind::Denied => (SqlState::INSUFFICIENT_PRIVILEGE, fault.reason),
                Kind::Away | Kind::Other => (SqlState::IO_ERROR, fault.reason),
            },
            None => (SqlState::IO_ERROR, error.to_string()),
        };
        Error::new(code, format!("could not {verb} \"{}/{file}\": {reason}", self.name))
    }
}
