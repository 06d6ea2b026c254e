export const en = {
  statuses: {
    ok: "Normal", pending: "Pending", firing: "Firing", recovering: "Recovering", resolved: "Resolved", nodata: "No data",
    error: "Error", unknown: "Unknown", paused: "Paused", active: "Active", failing: "Failing", untrained: "Not trained",
    queued: "Queued", running: "Running", succeeded: "Succeeded", failed: "Failed", timed_out: "Timed out", cancelled: "Cancelled",
    lost: "Lost", skipped: "Skipped", missed: "Missed", retrying: "Retrying", delivered: "Delivered", suppressed: "Suppressed",
    superseded: "Superseded", pending_confirmation: "Needs confirmation", completed: "Completed", converted: "Converted",
    exited: "Exited", sending: "Sending", sent: "Sent", done: "Done", dead: "Failed", idle: "Idle", copying: "Copying",
    info: "Info", warning: "Warning", critical: "Critical", p0: "P0",
  },
  units: { second: "seconds", minute: "minutes", hour: "hours", day: "days", week: "weeks", month: "months" },
  unitOf: (label: string) => `Unit of “${label}”`,

  trigger: "Trigger",
  triggerKinds: {
    every: "At an interval", daily: "Every day", weekly: "Every week", monthly: "Every month", cron: "By a cron expression",
    after: "After another one", change: "When the data changes", manual: "Only on request", custom: "As written in SQL",
  },
  interval: "Interval", timeOfDay: "Time of day", weekday: "Day of the week", dayOfMonth: "Day of the month", cron: "Cron expression",
  cronHint: "Minute, hour, day, month, weekday", parent: "After the success of", triggerSql: "Trigger in SQL",
  every: (duration: string) => `Every ${duration.replace(/^1 /, "")}`,
  daily: (time: string) => `Daily at ${time}`,
  weekly: (day: string, time: string) => `${day}s at ${time}`,
  monthly: (day: string, time: string) => `Monthly on day ${day} at ${time}`,
  after: (name: string) => `After ${name}`,

  runs: "Runs", noRuns: "It has not run yet", scheduledFor: "Scheduled for", cause: "Cause", duration: "Duration", rows: "Rows",
  message: "Message", attempt: (number: number) => `Attempt ${number}`, onlyProblems: "Only runs that did not succeed",
  causes: { schedule: "On time", catch_up: "Catch-up", after: "After another", change: "Data changed", manual: "On request" },
  nextRun: "Next run", lastRun: "Last run", nextRuns: "Next runs", noNextRuns: "No run is planned at a fixed time.", lastError: "Last error",

  runNow: "Run now", pause: "Pause", resume: "Resume", started: "The run is queued", saved: "Saved",
  created: (name: string) => `Created ${name}`,
  confirm: (action: string, name: string) => `${action}: ${name}`,
  editTitle: (name: string) => `Edit ${name}`,
  unchanged: "-- Nothing has changed",
  dryRun: "Dry run", dryRunNote: "Nothing is saved or sent.", query: "Query", optional: "Optional", none: "None", add: "Add…",
  removeItem: (name: string) => `Remove ${name}`, notify: "Notify", advanced: "More options",
};
