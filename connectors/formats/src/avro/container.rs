//! Avro's object container files: a header with the schema, then compressed blocks of records.

use apache_avro::Codec;
use sightline_connectors::memory::MESSAGE_BYTES_MAX;
use sightline_types::codec::scalar::text_of;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::datum::{Input, is_truncation, refuse_data};
use super::schema::WriterSchema;
use crate::refuse_message;

const MAGIC: &[u8] = b"Obj\x01";
/// A record may take no bytes, so a block's size does not bound their number.
const BLOCK_RECORDS_MAX: u64 = 1 << 24;

/// The header of a file.
pub struct AvroContainer {
    pub(crate) schema: WriterSchema,
    codec: Codec,
    marker: [u8; 16],
}

/// A decompressed block.
pub struct AvroBlock {
    bytes: Vec<u8>,
    read_bytes: usize,
    records_left: u64,
}

impl AvroContainer {
    /// Reads the header at the start of `data`, and returns its length. None if more input is needed.
    ///
    /// # Errors
    /// 22P04.
    pub fn read_header(data: &[u8]) -> Result<Option<(AvroContainer, usize)>> {
        read_prefix(data, |input| {
            if input.take(MAGIC.len())? != MAGIC {
                return Err(refuse_message("the file is not an Avro container file"));
            }
            let (mut schema, mut codec) = ("", "null");
            input.read_items(|input, _| {
                match (input.read_string()?, input.read_bytes()?) {
                    ("avro.schema", value) => schema = text_of(value)?,
                    ("avro.codec", value) => codec = text_of(value)?,
                    _ => {}
                }
                Ok(())
            })?;
            let marker = input.take_array()?;
            let codec = codec.parse().map_err(|_| {
                refuse_message(format!("Avro codec \"{codec}\" is not supported"))
                    .hint("Write the file with deflate, snappy or zstandard, or without a codec.")
            })?;
            Ok(AvroContainer { schema: WriterSchema::parse(schema, &[])?, codec, marker })
        })
    }

    /// The names and types of the fields, if the file's values are records.
    pub fn list_fields(&self) -> Option<Vec<(String, SqlType)>> {
        self.schema.list_fields()
    }

    /// The type of a whole value.
    pub fn choose_type(&self) -> SqlType {
        self.schema.choose_type(&self.schema.root)
    }

    /// Reads the block at the start of `data`, and returns its length. None if more input is needed.
    ///
    /// # Errors
    /// 22P04.
    pub fn read_block(&self, data: &[u8]) -> Result<Option<(AvroBlock, usize)>> {
        // The library's limit on decompressed bytes is set for the whole process.
        apache_avro::util::max_allocation_bytes(MESSAGE_BYTES_MAX);
        read_prefix(data, |input| {
            let count = u64::try_from(input.read_long()?).ok().filter(|count| *count <= BLOCK_RECORDS_MAX);
            let records_left = count.ok_or_else(|| refuse_data("invalid number of records in a block"))?;
            let compressed = input.read_bytes()?;
            if input.take_array::<16>()? != self.marker {
                return Err(refuse_data("a block does not end with the file's marker"));
            }
            let mut bytes = compressed.to_vec();
            self.codec.decompress(&mut bytes).map_err(|error| refuse_data(&error.to_string()))?;
            Ok(AvroBlock { bytes, read_bytes: 0, records_left })
        })
    }

    /// Replaces `out` with the block's next record as JSON. Returns false at the end of the block.
    ///
    /// # Errors
    /// 22P04. The rest of the block cannot be read then.
    pub fn read_record(&self, block: &mut AvroBlock, out: &mut String) -> Result<bool> {
        if block.records_left == 0 {
            return match block.get_unread() {
                [] => Ok(false),
                _ => Err(refuse_data("bytes remain after the last record of a block")),
            };
        }
        out.clear();
        let mut input = Input(&block.bytes[block.read_bytes..]);
        self.schema.write_json(&mut input, out)?;
        block.read_bytes = block.bytes.len() - input.0.len();
        block.records_left -= 1;
        Ok(true)
    }
}

impl AvroBlock {
    /// The bytes of the records that have not been read.
    pub fn get_unread(&self) -> &[u8] {
        &self.bytes[self.read_bytes..]
    }

    pub fn count_bytes(&self) -> usize {
        self.bytes.len()
    }
}

fn read_prefix<'a, T>(data: &'a [u8], read: impl FnOnce(&mut Input<'a>) -> Result<T>) -> Result<Option<(T, usize)>> {
    let mut input = Input(data);
    match read(&mut input) {
        Ok(value) => Ok(Some((value, data.len() - input.0.len()))),
        Err(error) if is_truncation(&error) => Ok(None),
        Err(error) => Err(error),
    }
}
