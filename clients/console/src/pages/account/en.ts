export const en = {
  external: (subject: string, role: string) => `Logged in as ${subject} at an identity provider, with the role ${role}. Your password is managed there.`,
  changePassword: "Change password", newPassword: "New password", repeatPassword: "Repeat the password", mismatch: "The passwords differ.",
  passwordText: "A new password ends all your sessions and the links that you have shared. API keys keep working.",
  passwordChanged: "Your password was changed", logInAgain: "You will be asked to log in again.",

  factor: "Second factor", setUp: "Set up", turnOn: "Turn on", noFactor: "Protect your login with a code from an authenticator app.",
  hasFactor: (count: number) => `Your login needs a code. Recovery codes left: ${count}.`, askAdmin: "Only an administrator can remove it.",
  enterSecret: "Enter this secret in your authenticator app, or open the link on the device that has it.", secret: "Secret", openApp: "Open in the app",
  factorWarning: "Your password alone will no longer work, in other programs either. Give them an API key.", recoveryCodes: "Recovery codes",
  recoveryText: "Each replaces the app for one login. After this dialog, log in with the app’s next code.",
  shownOnce: "Copy this now, and keep it safe. It will not be shown again.",

  sessions: "Sessions", device: "Device", loggedIn: "Logged in", current: "This session", end: "End", endOthers: "End all others", otherSessions: "all other sessions",
  keys: "API keys", newKey: "New API key", key: "API key", scope: "Scope", expires: "Expires", never: "Never", inactive: "Inactive",
  expiryHint: "Leave empty for a key that never expires.",
  scopes: { endpoints: "Charts and endpoints", read: "Read", write: "Read and write", ingest: "Only add rows", all: "Everything that you may do" },
  links: "Shared links", created: "Created", deliveries: "Subscriptions", address: "Sent to", when: "When", onAlert: "When it notifies", unsubscribe: "Unsubscribe",
};
