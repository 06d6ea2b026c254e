//! Converts the errors of the libraries that hold data.

pub mod s3_failure;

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
        if let Some(fault) = s3_failure::Fault::of(&e) {
            return fault.error().source(e);
        }
        let text = e.to_string();
        let code = if text.contains("No space left") { SqlState::DISK_FULL } else { SqlState::IO_ERROR };
        Error::new(code, format!("object storage: {text}")).source(e)
    }
}
