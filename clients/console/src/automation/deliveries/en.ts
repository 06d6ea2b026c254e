export const en = {
  subscribe: "Subscribe", title: "Subscriptions", channel: "Channel", address: "Send to", subscriber: "Subscriber", when: "When",
  subscriberHint: "The message shows what this role may see.", format: "File", filtered: "It keeps the filters that are set now.",
  sendNow: "Send now", sent: "The message is on its way", unsubscribe: "Unsubscribe", subscribed: "Subscribed", onAlert: "When it notifies",
  noChannel: "Your role can use no channel. Ask an administrator to grant you USAGE on a mail channel that has delivery_domains.", newChannel: "New channel",
};
