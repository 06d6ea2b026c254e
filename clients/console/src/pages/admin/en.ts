export const en = {
  roles: "Roles", tenants: "Tenants", quotas: "Quotas", settings: "Settings", queries: "Queries", nodes: "Nodes", audit: "Audit log",

  newRole: "New role", user: "User", group: "Group", superuser: "Superuser", createsRoles: "May create roles", memberOf: "Member of",
  members: "Members", canLogIn: "May log in", validUntil: "Password valid until", expired: "Expired", connectionLimit: "Connection limit",
  unlimited: "Unlimited", keepPassword: "Leave empty to keep the password.", privileges: "Privileges", object: "Object",
  noPrivileges: "No privilege was granted to this role directly.", noMemberships: "It is a member of no role.",
  addToRole: "Add to a role", grantPrivilege: "Grant a privilege", revokeItem: (item: string) => `Revoke ${item}`,
  granted: "Granted", revoked: "Revoked", allTables: "All tables of a schema",
  invite: "Invite", resetPassword: "Reset password", createLink: "Create link", link: "Link",
  resetText: "The current password works until the link is used.",
  linkText: (role: string) => `Send this link only to ${role}. Whoever opens it can choose the password. It works once, within 3 days.`,
  predefined: {
    pg_read_all_data: "Reads all tables", pg_write_all_data: "Writes all tables", pg_monitor: "Monitors the server",
    pg_signal_backend: "Cancels queries", sl_view_charts: "Views all dashboards", sl_manage_tenant: "Manages the tenant",
    sl_read_audit: "Reads the audit log", sl_read_confidential: "Reads confidential columns", sl_read_secret: "Reads secret columns",
  },

  newTenant: "New tenant", defaultRoles: "Create the roles viewer, analyst and tenant_admin", current: "Current", open: "Open",
  created: "Created", endSessions: "End its open sessions", dropTenantWarning: "All its tables, roles and other objects are deleted.",

  newQuota: "New quota", noQuotas: "No quotas", noQuotasText: "A quota limits what a tenant or role may use. It never limits a superuser.",
  appliesTo: "Applies to", limit: "Limit", limits: "Limits", maximum: "Maximum", period: "Period", used: "Used", addLimit: "Add a limit",
  budget: "One budget for", budgets: { "": "Default", tenant: "The whole tenant", role: "Each role", user: "Each user" },
  allTenants: "All tenants", perPeriod: (amount: string, period: string) => `${amount} per ${period.replace(/^1 /, "")}`,
  metrics: {
    requests: "Requests", queries: "Queries", execution_time: "Execution time", read_bytes: "Data read", written_bytes: "Data written",
    result_bytes: "Data returned", notifications: "Notifications", storage: "Storage", concurrent_queries: "Concurrent queries",
    request_bytes: "Size of a request",
  },

  value: "Value", source: "Source", onlyChanged: "Only changed settings", needsRestart: "Restart needed", resetValue: "Remove the stored value instead",
  sources: {
    default: "Default", "alter system": "Stored", "configuration file": "Configuration file", "environment variable": "Environment",
    "command line": "Command line", database: "Tenant", user: "Role", client: "Client", session: "Session", override: "Fixed",
  },
  afterRestart: "The new value takes effect when the nodes are restarted.", defaultValue: (value: string) => `Default: ${value}`,
  versions: "Versions", changes: "Changes", noVersions: "No setting has been stored yet.", restore: "Restore", notStored: "not stored",
  restoreText: "All stored settings return to their values in this version. That creates a new version.",

  runningQueries: "Running queries", session: "Session", runningFor: "Running for", showIdle: "Show idle sessions", noQueries: "No other query is running",
  cancelQuery: "Cancel query", endSession: "End session", endSessionText: "Its open transaction is rolled back.", waiting: "Waiting for a lock",
  states: { active: "Running", idle: "Idle", "idle in transaction": "Idle in transaction", "idle in transaction (aborted)": "Failed transaction" },
  slowQueries: "Slow queries", noSlowQueries: "No statement has taken longer than log_min_duration_statement.",

  node: (id: string) => `Node ${id}`, thisNode: "This node", unreachable: "Unreachable", version: "Version", groupsLed: "Groups led",
  lag: "Lag in entries", missingParts: "Missing parts", clockOffset: "Clock offset", lastContact: "Last contact", address: "Address",
  nodeStates: { active: "Active", draining: "Draining", drained: "Drained", joining: "Joining", removing: "Being removed" },
  drain: "Drain", drainText: "It hands over the groups that it leads, and their sessions end.",
  removeText: "The node leaves the cluster for good.", rebalance: "Rebalance", rebalanceText: "Sessions end on every group that moves.",
  singleNode: "This server runs without a cluster.",

  event: "Event", result: "Result", older: "Older", newest: "Newest", verify: "Verify",
  intact: (count: string) => `The log is intact up to event ${count}.`, damaged: "The log is damaged",
  results: { success: "Succeeded", denied: "Denied", failure: "Failed" },
  events: {
    login: "Login", refresh: "Session refresh", logout: "Logout", register: "Registration", ddl: "Definition", role: "Role", grant: "Privilege",
    credential: "Credential", backup: "Backup", reload: "Reload", export: "Export", refusal: "Refusal", confidential_read: "Confidential read",
    read: "Read", write: "Write", overflow: "Lost events",
  },
};
