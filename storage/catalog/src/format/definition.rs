//! The persisted form of the definitions of features.

use crate::Definition;

#[derive(Clone, PartialEq, prost::Message)]
#[prost(skip_debug)]
pub struct DefinitionMessage {
    #[prost(uint32, tag = "1")]
    id: u32,
    #[prost(string, tag = "2")]
    kind: String,
    #[prost(uint32, tag = "3")]
    subject: u32,
    #[prost(string, tag = "4")]
    name: String,
    #[prost(uint64, tag = "5")]
    version: u64,
    /// Copied when it is read: a slice would keep its whole entry in memory.
    #[prost(bytes = "vec", tag = "6")]
    value: Vec<u8>,
}

/// Omits the value, which may hold a secret.
impl std::fmt::Debug for DefinitionMessage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Definition::from(self.clone()).fmt(f)
    }
}

impl From<&Definition> for DefinitionMessage {
    fn from(definition: &Definition) -> DefinitionMessage {
        let Definition { id, kind, subject, name, version, value } = definition.clone();
        DefinitionMessage { id, kind, subject, name, version, value: value.into() }
    }
}

impl From<DefinitionMessage> for Definition {
    fn from(DefinitionMessage { id, kind, subject, name, version, value }: DefinitionMessage) -> Definition {
        Definition { id, kind, subject, name, version, value: value.into() }
    }
}
