export const en = {
  description: "Load data from other databases, Kafka, APIs and files.",
  loaders: "Pipelines and subscriptions", servers: "Databases", streams: "Streams, APIs and files",
  noLoaders: "Nothing is being loaded yet", noLoadersText: "Connect to your data first. Then load it with a pipeline or a subscription.",
  connectDatabase: "Connect a database", connectStream: "Connect Kafka, an API or files",
  lag: "Lag", behind: (duration: string) => `${duration} behind`, rowsLoaded: "Rows loaded", lastBatch: "Last batch", activity: "Activity by minute", position: "Position",
  source: "Source", server: "Server", target: "Target table", pausedBecause: "Paused automatically", restart: "Restart",
  restartTexts: {
    pipeline: "The pipeline forgets its position and starts again. A table without a key may get the same rows twice.",
    subscription: "The subscription copies all its tables again, and replaces their rows.",
  },
  deadLetters: "Dead letters", deadLetterTable: "Dead letter table", noDeadLetters: "No dead letters", reason: "Reason", input: "Input",
  pausesInstead: "There is no dead letter table, so a bad row pauses the loading.",

  test: "Test connection", connected: "Connected.", missing: "Subscriptions also need:", firstError: "The first rejected row:",
  sampled: (rows: string, rejected: string) => `Rows in the first batch: ${rows} valid, ${rejected} rejected.`,
  options: {
    host: "Host", port: "Port", dbname: "Database", user: "User", password: "Password", sslmode: "TLS mode",
    brokers: "Brokers", topic: "Topic", start: "Start at", sasl_mechanism: "SASL mechanism",
    url: "URL", rows: "Path of the rows", token: "Bearer token", paging: "Paging", next: "Path of the next page", page_parameter: "Page parameter",
    path: "Files", delimiter: "Delimiter", header: "Header line", registry_url: "Schema registry", pattern: "Regular expression",
  },
  byDefault: "Default", secretHint: "Stored as a secret.", keepSecret: "Leave it empty to keep the current one.", address: "Address",

  newServer: "New database", noServers: "No databases yet", noServersText: "Query or copy the tables of PostgreSQL, MySQL, MariaDB and MongoDB.",
  serverStates: { unknown: "Not contacted yet", ok: "Reachable", failing: "Failing", open: "Unreachable" },
  tables: "Tables", importTables: "Import tables", remoteSchema: "Remote schema", localSchema: "Local schema",
  importText: "Creates foreign tables, which read the remote rows at each query. A pipeline can copy them.",
  importHint: "Separate names with commas. Leave it empty to import all.",
  subscribe: "Subscribe", subscribeText: "Copies the tables, and then applies each change.", publications: "Publications", listHint: "Separate names with commas.",

  newSource: "New source", noSources: "No sources yet", noSourcesText: "A source describes the messages of a Kafka topic, an API or a set of files.",
  types: { kafka: "Kafka", http: "HTTP API", file: "Folder or bucket", webhook: "Webhook" }, format: "Format", pipelines: "Pipelines", preview: "Preview",
  sample: "Sample message", sampleHint: "Paste one JSON object to fill in the columns.", badSample: "This is not a JSON object with fields.",
  columns: "Columns", column: "Column", dataType: "Data type", fieldPath: "Field", addColumn: "Add column",

  newPipeline: "New pipeline", whatToLoad: "What to load", newTable: "A new table", tableName: "Table name", primaryKey: "Primary key",
  mapping: "Field mapping", mappingHint: "For each column of the table, enter a column of the source or an SQL expression.", notLoaded: "Not loaded",
  howToLoad: "When and how", replaces: "Replace all rows at each run", cursor: "Cursor column",
  cursorHint: "Each run reads from the highest value that it has seen.", conflict: "If the key exists",
  conflicts: { update: "Update the row", skip: "Skip the new row", reject: "Treat it as a bad row" },
  storeDeadLetters: "Store bad rows as dead letters instead of pausing",
};
