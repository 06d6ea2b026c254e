//! Errors of the libraries that hold data, as ours. Not in [`crate::error`], which `fuzz/` compiles without them.

use crate::error::{Error, SqlState};

impl From<parquet::errors::ParquetError> for Error {
    fn from(e: parquet::errors::ParquetError) -> Error {
        Error::new(SqlState::DATA_CORRUPTED, format!("parquet: {e}")).source(e)
    }
}

impl From<rocksdb::Error> for Error {
    fn from(e: rocksdb::Error) -> Error {
        let text = e.to_string();
        let code = if text.contains("No space left") { SqlState::DISK_FULL } else { SqlState::IO_ERROR };
        Error::new(code, format!("storage: {text}")).source(e)
    }
}

impl From<object_store::Error> for Error {
    fn from(e: object_store::Error) -> Error {
        if let Some(fault) = crate::objects::fault::Fault::of(&e) {
            return fault.error().source(e);
        }
        let text = e.to_string();
        let code = if text.contains("No space left") { SqlState::DISK_FULL } else { SqlState::IO_ERROR };
        Error::new(code, format!("object storage: {text}")).source(e)
    }
}
