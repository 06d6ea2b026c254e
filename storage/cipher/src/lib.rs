//! AES-256-GCM for values and files. Storage decides what is encrypted, and keeps the keys.

pub mod chunks;
pub mod key;
pub mod temporary;
pub mod values;
