//! Feature levels. A cluster stores something new only once all its nodes can apply it, which lets them be upgraded one by one.

/// The highest feature level that this binary can apply. A new operation, field or rule of apply raises it, and is used only
/// once [`ClusterDef::level`](crate::cluster::ClusterDef::level) has reached it.
pub const LEVEL: u32 = 19;

/// The level of policies, credentials, quotas, the audit log and backups.
pub const DEFINITIONS_LEVEL: u32 = 3;

/// The level of endpoints, tasks, webhook sources and stored settings.
pub const API_LEVEL: u32 = 4;

/// The level of declared partitions, user functions, models, and the types for networks, ranges, text search, vectors and places.
pub const ANALYSIS_LEVEL: u32 = 5;

/// The level of campaigns, consent, reports, segment rules and interactive dashboards.
pub const CONSOLE_LEVEL: u32 = 6;

/// The level of foreign servers, sources, pipelines, subscriptions and expectations.
pub const SOURCES_LEVEL: u32 = 7;

/// The level of encrypted parts and key rotation.
pub const ENCRYPTION_LEVEL: u32 = 8;

/// The level of privacy policies.
pub const PRIVACY_LEVEL: u32 = 9;

/// The level of ERASE.
pub const ERASURE_LEVEL: u32 = 10;

/// The level of WeChat and push channels, and of file sources with workbooks or a size limit.
pub const GATEWAYS_LEVEL: u32 = 11;

/// The level of suppressed addresses, revocable links, `tid` columns, and hash partitions of `citext` and network addresses.
pub const SAFEGUARDS_LEVEL: u32 = 12;

/// The level of reserved OIDs, which let transactions create objects side by side, and of `tid` columns.
pub const CONCURRENT_DDL_LEVEL: u32 = 13;

/// The level of enforced foreign keys, deferrable unique constraints, collations, `hstore` and `money`.
pub const CONSTRAINTS_LEVEL: u32 = 14;

/// The level of parts that store the paths of `jsonb` documents as columns.
pub const SHREDDING_LEVEL: u32 = 15;

/// The level of tenants that move to another group.
pub const MOVES_LEVEL: u32 = 16;

/// The level of metrics.
pub const METRICS_LEVEL: u32 = 17;

/// The level of deliveries, folders and preferences, and the column filters, text tiles and tabs of dashboards.
pub const DELIVERIES_LEVEL: u32 = 18;

/// The level of sinks, vendors' channels, plug-ins and the earlier versions of models.
pub const OUTPUTS_LEVEL: u32 = 19;
