const list = (items: string[]): string => new Intl.ListFormat("en-GB").format(items);

export const en = {
  description: "Choose metrics or a table, and ask questions without SQL.", noSources: "Nothing to explore yet", upload: "Upload a file",
  measures: "Measures", measure: (n: number) => `Measure ${n}`, addMeasure: "Add a measure", rowCount: "Number of rows",
  functions: {
    sum: (field: string) => `Sum of ${field}`, avg: (field: string) => `Average of ${field}`, min: (field: string) => `Lowest ${field}`,
    max: (field: string) => `Highest ${field}`, distinct: (field: string) => `Distinct values of ${field}`,
  },
  groups: "Group by", group: (n: number) => `Group ${n}`, addGroup: "Add a group",
  top: "Values to keep", allValues: (field: string) => `All values of ${field}`, topOf: (count: number, field: string) => `Top ${count} of ${field}`,
  time: "Time", timeOf: (field: string) => `Time: ${field}`, timeField: "Time field", range: "Time range", allTime: "All time",
  ranges: {
    today: "Today", yesterday: "Yesterday", days7: "Last 7 days", days30: "Last 30 days", days90: "Last 90 days", month: "This month",
    lastMonth: "Last month", months12: "Last 12 months", year: "This year", lastYear: "Last year", custom: "Between dates",
  },
  grain: "Time grain", noGrain: "In total", byGrain: (grain: string) => `By ${grain.toLowerCase()}`,
  grains: { hour: "Hour", day: "Day", week: "Week", month: "Month", quarter: "Quarter", year: "Year" },
  compare: "Compare with the previous period", previousOf: (measure: string) => `Previous: ${measure}`,
  filters: "Filters", addFilter: "Add a filter", removeFilter: "Remove this filter",
  noRows: "This table has no rows", emptiedBy: (filter: string) => `No rows are left after the filter “${filter}”`,
  rowsBefore: (count: string) => `Rows before it: ${count}`,

  answer: "Answer", unknown: "Unknown", mark: "Chart type", title: "Title", format: "Number format", goalLine: "Goal line", goal: "Goal",
  marks: { line: "Line", bar: "Bar", area: "Area", donut: "Donut", heatmap: "Heatmap", kpi: "Big number", table: "Table" },
  formats: {
    "": "Automatic", number: "1,234", percent: "Percent", cny: "¥ CNY", usd: "$ USD", eur: "€ EUR", gbp: "£ GBP", bytes: "Bytes",
    duration: "Seconds",
  },
  describe: (measures: string[], keys: string[], top: number) => list(measures) + (keys.length > 0 ? ` by ${list(keys)}` : "") + (top ? ` (top ${top})` : ""),
  notes: (count: number) => `Notes on this chart (${count})`,
  onlyFirst: (measure: string) => `The chart shows only “${measure}”. The table has all columns.`,
  showRows: "Show its rows", rowsBehind: "Rows", allRows: "All rows", breakDown: "Break down by",
  rows: (count: string) => `Rows: ${count}`, currentRows: (count: string) => `Rows in the current period: ${count}`,

  copyLink: "Copy link", saveTitle: "Save as chart", saved: (name: string) => `Saved ${name}`, savedAs: "Saved chart:",
  replaces: "This replaces the chart. Another name saves a copy.",
  replacesEdited: "The SQL of this chart was edited. Saving under this name discards those edits.",
  addToDashboard: "Add to a dashboard", newDashboard: "New dashboard", openChart: "Open the chart",
  edited: "This chart's SQL was written or edited outside this page, so it cannot be shown as a question.",
  damaged: "This link is incomplete or damaged", startAgain: "Start again",
  missing: (name: string) => `The question uses “${name}”, which does not exist or which your role may not read`,
};
