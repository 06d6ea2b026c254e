export const en = {
  description: "Statements that run by themselves, with the privileges of their owner.",
  newSchedule: "New schedule", none: "No schedules yet", noneText: "A schedule runs statements at fixed times, or after another schedule.",
  recentRuns: "Recent runs", recentSummary: (failed: number, all: number) => `${failed} of the last ${all} runs failed`,
  successRate: "Succeeded", totalRuns: "Runs", failures: (count: string) => `${count} failed`, averageDuration: "Average duration",
  slowDuration: (duration: string) => `95% within ${duration}`, pausedBecause: "Paused automatically",
  command: "Statements", commandHint: "They run in one transaction. Use scheduled_at() instead of now(), so that a late run writes the same rows.",
  chain: "Chain of schedules", stage: (number: number) => `Stage ${number}`, onlyIf: "Only if",
  whatToRun: "What to run", whenToRun: "When to run it", onFailure: "If it fails",
  retries: "Retries", timeout: "Time limit", pauseAfter: "Pause after failures", overlap: "If runs overlap",
  overlaps: { skip: "Skip the new run", queue: "Queue the new run", allow: "Run both", cancel: "Cancel the old run" },
  catchUp: "Runs missed during downtime", catchUps: { latest: "Run the latest", none: "Run none", all: "Run all" },
  showTimes: "Show next runs",
};
