//! Checks the framing of an ONNX file before it is decoded.
//!
//! rten-onnx allocates whatever a length field claims, and recurses into nested messages without a limit. Either would abort the
//! process for a damaged file.

const MAX_DEPTH: usize = 24;
/// The decoded size of the largest message, of a string's header and allocation, and of a number, in a growing list.
const MESSAGE_BYTES: usize = 1024;
const STRING_BYTES: usize = 80;
const NUMBER_BYTES: usize = 16;
/// The field of a tensor whose bytes are copied as they are. Other packed fields may expand.
const RAW_DATA: u64 = 9;

/// The messages that rten-onnx decodes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Message {
    Model,
    Graph,
    Node,
    Attribute,
    Tensor,
    ValueInfo,
    Type,
    TensorType,
    SequenceType,
    Shape,
    /// One without nested messages.
    Flat,
}

impl Message {
    fn find_nested(self, field: u64) -> Option<Message> {
        Some(match (self, field) {
            (Message::Model, 7) | (Message::Attribute, 6) => Message::Graph,
            (Message::Graph, 1) => Message::Node,
            (Message::Graph | Message::Attribute, 5) => Message::Tensor,
            (Message::Graph, 11..=13) => Message::ValueInfo,
            (Message::Node, 5) => Message::Attribute,
            (Message::ValueInfo, 2) | (Message::SequenceType, 1) => Message::Type,
            (Message::Type, 1) => Message::TensorType,
            (Message::Type, 4) => Message::SequenceType,
            (Message::TensorType, 2) => Message::Shape,
            (Message::Model, 8 | 14) | (Message::Tensor, 13) | (Message::Shape, 1) => Message::Flat,
            _ => return None,
        })
    }
}

/// Returns a bound for the size of the decoded file; none if its framing is invalid.
pub(super) fn measure_file(file: &[u8]) -> Option<usize> {
    measure_message(file, Message::Model, MAX_DEPTH)
}

fn measure_message(mut bytes: &[u8], message: Message, depth: usize) -> Option<usize> {
    let mut size = MESSAGE_BYTES;
    while !bytes.is_empty() {
        let tag = read_varint(&mut bytes)?;
        let field = tag >> 3;
        size += match tag & 7 {
            0 => read_varint(&mut bytes).map(|_| NUMBER_BYTES)?,
            1 => bytes.split_off(..8).map(|_| NUMBER_BYTES)?,
            5 => bytes.split_off(..4).map(|_| NUMBER_BYTES)?,
            2 => {
                let length = usize::try_from(read_varint(&mut bytes)?).ok()?;
                let value = bytes.split_off(..length)?;
                match message.find_nested(field) {
                    Some(nested) => measure_message(value, nested, depth.checked_sub(1)?)?,
                    None if message == Message::Tensor && field != RAW_DATA => STRING_BYTES + length * 8,
                    None => STRING_BYTES + length * 2,
                }
            }
            _ => return None,
        };
    }
    Some(size)
}

fn read_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}
