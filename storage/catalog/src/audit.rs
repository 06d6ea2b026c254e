//! An event of the audit log. The meta catalog holds recent ones; `storage` chains them into a tenant's log.

use prost::Message;

/// The columns between `at` and `rows`. Their order is part of the hash.
pub const TEXT_COLUMNS: [&str; 17] = [
    "event_type",
    "result",
    "tenant",
    "user_name",
    "role_name",
    "session_id",
    "client_addr",
    "application",
    "user_agent",
    "device",
    "command_tag",
    "object",
    "statement",
    "sqlstate",
    "masked_columns",
    "policies_applied",
    "detail",
];

/// One event. An empty text is NULL in the log. This is also its stored form, so tags are never reused.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct AuditEvent {
    /// Microseconds since 1970.
    #[prost(sint64, tag = "1")]
    pub at: i64,
    #[prost(string, tag = "2")]
    pub event_type: String,
    #[prost(string, tag = "3")]
    pub result: String,
    #[prost(string, tag = "4")]
    pub tenant: String,
    #[prost(string, tag = "5")]
    pub user_name: String,
    #[prost(string, tag = "6")]
    pub role_name: String,
    #[prost(string, tag = "7")]
    pub session_id: String,
    #[prost(string, tag = "8")]
    pub client_addr: String,
    #[prost(string, tag = "9")]
    pub application: String,
    #[prost(string, tag = "10")]
    pub user_agent: String,
    #[prost(string, tag = "11")]
    pub device: String,
    #[prost(string, tag = "12")]
    pub command_tag: String,
    #[prost(string, tag = "13")]
    pub object: String,
    #[prost(string, tag = "14")]
    pub statement: String,
    #[prost(string, tag = "15")]
    pub sqlstate: String,
    #[prost(string, tag = "16")]
    pub masked_columns: String,
    #[prost(string, tag = "17")]
    pub policies_applied: String,
    #[prost(string, tag = "18")]
    pub detail: String,
    #[prost(int64, optional, tag = "19")]
    pub rows: Option<i64>,
}

impl AuditEvent {
    /// The values of [`TEXT_COLUMNS`].
    pub fn list_texts(&self) -> [Option<&str>; TEXT_COLUMNS.len()] {
        [
            &self.event_type,
            &self.result,
            &self.tenant,
            &self.user_name,
            &self.role_name,
            &self.session_id,
            &self.client_addr,
            &self.application,
            &self.user_agent,
            &self.device,
            &self.command_tag,
            &self.object,
            &self.statement,
            &self.sqlstate,
            &self.masked_columns,
            &self.policies_applied,
            &self.detail,
        ]
        .map(|text| Some(text.as_str()).filter(|text| !text.is_empty()))
    }

    /// The memory that it holds.
    pub fn count_bytes(&self) -> usize {
        size_of::<AuditEvent>() + self.list_texts().into_iter().flatten().map(str::len).sum::<usize>()
    }
}
