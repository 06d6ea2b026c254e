export const en = {
  description: "Charts side by side, with filters, drill-down and live updates.",
  charts: "Charts", newDashboard: "New dashboard", newChart: "New chart", live: "Live", parameters: "Parameters", usedBy: "Used by",
  countCharts: (count: number) => (count === 1 ? "1 chart" : `${count} charts`),
  noDashboards: "No dashboards yet", noDashboardsText: "A dashboard arranges saved charts in rows.",
  noCharts: "No charts yet", noChartsText: "Run a query in the SQL editor and save it as a chart.",

  share: "Share", fullScreen: "Full screen", downloadAs: (format: string) => `Download as ${format}`, resetFilters: "Reset filters",
  shareTitle: "Share this dashboard", validFor: "Valid for",
  shareText: "Anyone with the link sees this dashboard as you do, without logging in. It stops working when it expires, is revoked, or your password changes.",
  durations: { "1 hour": "1 hour", "1 day": "1 day", "7 days": "7 days", "30 days": "30 days", "365 days": "1 year" },
  freeFilters: "Filters that viewers can change", freeFiltersHint: "The others stay as they are now.",
  createLink: "Create link", link: "Link", embedCode: "Code for embedding", copyLink: "Copy link", grantInstead: "Grant access to a role instead",
  activeLinks: "Active links", noLinks: "None are listed.", created: "Created", expires: "Expires", revoked: "The link no longer works",
  fixedTo: (filters: string[]) => `Fixed: ${filters.join(", ")}`,
  revokePasted: "Revoke by address", revokePastedHint: "Paste the whole link. It need not be listed.", revokeThis: "Revoke this address",

  editTitle: (name: string) => `Edit ${name}`, settings: "Settings", title: "Title", updates: "Updates",
  refreshes: {
    "on change": "Live, after each change", "10 seconds": "Every 10 seconds", "1 minute": "Every minute",
    "5 minutes": "Every 5 minutes", "1 hour": "Every hour",
  },
  saved: "Dashboard saved", preview: "Preview",
  emptyPreview: "Add a chart to see it here", layout: "Layout", row: (number: number) => `Row ${number}`, height: "Height",
  addRow: "Add row", addChart: "Add chart", pickChart: "Choose a chart", moveRowUp: "Move row up", moveRowDown: "Move row down",
  width: "Width", automatic: "Auto", moveEarlier: "Move left, or to the previous row", moveLater: "Move right, or to the next row",
  tooWide: "The widths in a row can add up to 12, and each chart needs at least 2.",

  filters: "Filters", noFilters: "A filter sets the chart parameter of the same name.", addFilter: "Add filter", filter: "Filter",
  parameter: "Parameter", label: "Label", defaultValue: "Default", defaultHint: "An SQL expression. NULL means all.",
  options: "Choices", optionsHint: "A query that returns the values, and optionally their labels.",
  skipsCharts: (filter: string, charts: string[]) => `“${filter}” does not filter ${charts.join(", ")}.`,
  unreadFilter: (filter: string, name: string) => `No chart reads “${filter}”. Edit a chart to use the parameter ${name}, or remove the filter.`,
  cannotSaveUnread: "A filter that no chart reads would look applied, so the dashboard cannot be saved with it.",

  onClick: "On click", source: "Value from", target: "Target", clause: "Clause",
  sourceHint: "x, y, color, facet, or a column of the chart.",
  clickActions: {
    none: "Nothing", SET: "Set a filter", "REPLACE WITH": "Drill down", "OPEN CHART": "Open a chart",
    "OPEN DASHBOARD": "Open a dashboard", custom: "Write the clause",
  },
  noParameter: "None", needsFilter: "Add a filter first.",
};
