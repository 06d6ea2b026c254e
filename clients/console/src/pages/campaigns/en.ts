export const en = {
  description: "Messages and other steps for the people in a segment, measured against a holdout.",
  newCampaign: "New campaign", none: "No campaigns yet",
  noneText: "A campaign takes each member of a segment through steps such as “send a mail, wait two days, send a coupon”.",
  needsSegment: "A campaign needs a segment of an entity, such as customers.", openSegments: "Open Segments",
  enrolled: "Enrolled", inProgress: "In progress", sent: "Sent", converted: "Converted", deadLetters: "Dead letters",
  rules: "Rules", steps: "Steps", enrolments: "Enrolments", samples: "Sample messages", templates: "Templates", activity: "Activity",

  audience: "Audience", segment: "Segment", entry: "Enrol",
  entries: { ENTER: "People who enter the segment", EXIT: "People who leave the segment", ALL: "All members, on a schedule" },
  entersSegment: (segment: string) => `Someone enters “${segment}”`, leavesSegment: (segment: string) => `Someone leaves “${segment}”`,
  allMembers: (segment: string) => `All members of “${segment}”`,
  includeExisting: "Also enrol the current members", reentry: "Enrol the same person again",
  reentries: { NEVER: "Never", ALWAYS: "Whenever they qualify", AFTER: "After a while" }, reentryAfter: "At the earliest after",
  exclude: "Leave out members of", cancelOnExit: "Stop for people who no longer qualify", stopWhen: "Stop when",

  kinds: {
    send: "Send a message", wait: "Wait", until: "Wait for a condition", if: "If / else", split: "A/B split", parallel: "In parallel",
    add: "Add to a segment", remove: "Remove from a segment", run: "Run SQL", exit: "End",
  },
  addStep: "Add a step", stepName: "Step name", moveUp: "Move up", moveDown: "Move down", removeStep: "Remove step", noSteps: "No step",
  template: "Template", channel: "Channel", waitFor: "For", atMost: "At most", condition: "Condition", onlyIf: "Only if",
  address: "Send to", addressHint: "A column or expression. By default, the entity's contact.", statements: "Statements",
  yes: "If yes", no: "If not", branch: (number: number) => `Branch ${number}`, share: "Share in %", addBranch: "Add a branch",
  sharesWrong: (sum: number) => `The shares add up to ${sum}%, not 100%.`,
  sendVia: (template: string, channel: string) => `Send “${template}” via “${channel}”`,
  waitDuration: (duration: string) => `Wait ${duration}`, waitUntil: (condition: string) => `Wait until ${condition}`,
  ifCondition: (condition: string) => `If ${condition}`,
  addTo: (segment: string) => `Add to “${segment}”`, removeFrom: (segment: string) => `Remove from “${segment}”`,
  counts: { waiting: "Waiting", sent: "Sent", done: "Done", skipped: "Skipped", dead: "Failed or unconfirmed" },

  conditionKinds: { attribute: "An attribute", activity: "Something they do after enrolment", sql: "An SQL condition" },
  attribute: "Attribute", comparison: "Comparison", value: "Value", table: "A new row in", keyColumn: "Column of the person", timeColumn: "Column of the time",
  rowFilter: "Only rows where", sqlCondition: "Condition in SQL", hasActivity: (table: string) => `a new row in ${table}`,
  operators: { "=": "is", "IS DISTINCT FROM": "is not", ">": "is above", ">=": "is at least", "<": "is below", "<=": "is at most", "IS NULL": "is empty", "IS NOT NULL": "is not empty" },

  goal: "Goal", goalKind: "Count a conversion on", within: "Within", holdout: "Holdout in %",
  holdoutHint: "These people get nothing, which shows what the campaign adds.",
  limits: "Consent and limits", consent: "Send to", consents: { opt_in: "People who have consented", opt_out: "Everyone who has not unsubscribed" },
  purpose: "Purpose of the consent", windowFrom: "Send only from", windowTo: "Until", cap: "Messages per person, at most", capHint: "Counts all campaigns.",
  rate: "Messages in all, at most", capPeriod: "Per person in", ratePeriod: "In all in", startPaused: "Create it paused",
  sendWindow: "Sending hours", perPeriod: (count: string, period: string) => `${count} per ${period.replace(/^1 /, "")}`,

  preview: "Preview", previewNote: "The current members of the segment, taken through all steps without waiting or sending.",
  outcome: "Outcome", people: "People", step: "Step", recipient: "To", noSamples: "Nobody would get a message.",
  outcomes: {
    enrolled: "Enrolled", holdout: "Holdout", reentry: "Enrolled before", converted: "Converted", sent: "Sent", done: "Done", dead: "Failed",
    consent: "No consent", contact: "No valid address", suppressed: "Address suppressed",
    cap: "Over the personal limit", template: "Template failed", condition: "Condition not met",
    excluded: "Left out", exit_when: "Stop condition met", deleted: "Deleted", error: "Error", segment: "No longer qualifies",
  },

  results: "Goal against holdout", arms: { holdout: "Holdout", treatment: "Campaign" }, lift: "Lift",
  points: (points: string) => `${points} points`, noResults: "Nobody is enrolled yet.", noHoldout: "Without a holdout, the effect of the campaign cannot be measured.",
  significant: (points: string, p: string) => `The campaign changes conversion by ${points} points. This is unlikely to be chance (p ${p}).`,
  notSignificant: (p: string) => `The difference from the holdout could still be chance (p ${p}).`,
  convertedWithoutHoldout: "Converted, without the holdout", variant: (letter: string) => `Variant ${letter}`,
  variantLeads: (best: string, second: string, points: string, p: string) => (
    `${best} converts best, ${points} points above ${second}. This is unlikely to be chance (p ${p}).`
  ),
  variantsAlike: (best: string, second: string, p: string) => `The difference between ${best} and ${second} could still be chance (p ${p}).`,
  tooFewToCompare: "There are too few people or conversions to compare the variants yet.",
  pendingText: (count: string) => `${count} people wait to be enrolled. They get nothing until you confirm.`, confirm: "Confirm", enrolNow: "Enrol now",
  restoredText: (count: string) => (
    `${count} people wait to be enrolled. The campaign was restored from a backup, and may have written to them already. `
    + "Messages that you hold back become dead letters, which you can retry."
  ),
  holdBack: "Hold back possible repeats", sendAll: "Send all messages",
  person: "Person", enrolledAt: "Enrolled at", findPerson: "Find by key", newest: (count: number) => `Only the newest ${count} are listed.`,
  noDeadLetters: "No dead letters", noDeadLettersText: "Messages and steps that have failed for good appear here.", attempts: "Attempts",
  retry: "Retry", retryAll: "Retry all failed", retryQueued: "The retry is queued", mayHaveArrived: "May have arrived",
  retryWarning: "This message may have arrived already, so a retry can send a second copy.",

  countClicks: "Count clicks on links", clicks: "Clicks", link: "Link", anyLink: "Any link", clickRate: "Of recipients",
  testMail: "Test mail", send: "Send", testPerson: "As the person with the key", firstMember: "The first member",
  testNote: "Sends each mail of the campaign to this address, and to nobody else.",

  consentTab: "Consent", given: "Consented", withdrawn: "Withdrawn", unasked: "Never asked", give: "Record consent", withdraw: "Withdraw consent",
  giveForSegment: "Record consent for a segment", withdrawalsStay: "People who have withdrawn their consent are left out.", haveAgreed: "All of them have agreed",
  mustHaveAgreed: "Record consent only for people who have really agreed to get these messages. Nobody is asked here.",
  lacksConsent: "People who have not consented get no message.", openConsent: "Manage consent",
  lookUp: "Find a person or an address", keyOrAddress: "Key or address", suppressions: "Suppressed addresses", suppress: "Suppress", release: "Release",
  sources: { bounce: "Bounced", unsubscribe: "Unsubscribed", sql: "Added manually" },

  newChannel: "New channel", newTemplate: "New template", noTemplates: "No templates yet", noTemplatesText: "A template is the text of a message, with fields such as the person's name.",
  subject: "Subject", body: "Text", format: "Format", formats: { text: "Plain text", markdown: "Markdown", html: "HTML", json: "JSON" },
  locale: "Language", anyLocale: "Any", localeHint: "Such as zh-CN. Use the same name for each translation.", insertField: "Insert a field", unsubscribeLink: "Unsubscribe link",
  unsubscribe: "Unsubscribe",
};
