// Live results. All subscriptions share one socket, which reconnects and subscribes again by itself.

import { getTimeZone, preferences } from "../preferences.ts";
import { Store } from "../store.ts";
import { SqlError } from "./error.ts";
import { isLoginNeeded } from "./http.ts";
import { type Message, Socket } from "./socket.ts";

/** The fields of a `subscribe` message, such as `{ chart: "shop.daily", params: { p_region: "华北" } }`. */
export type Target = Record<string, unknown>;

interface Subscription {
  target: Target;
  onMessage: (message: Message) => void;
  onError: (error: SqlError) => void;
}

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 3000;
/** The socket outlives its last subscription by this long, because the next view often subscribes at once. */
const LINGER_MS = 5000;

export const connectionState = new Store<"idle" | "open" | "lost">("idle");

const subscriptions = new Map<number, Subscription>();
let socket: Socket | undefined;
let lastId = 0;
let retryMs = RETRY_MS_MIN;
let retryTimer: number | undefined;
let lingerTimer: number | undefined;

function receive(message: Message): void {
  if (message.type === "authenticated") connectionState.set("open");
  const subscription = subscriptions.get(message.id ?? 0);
  if (!subscription) return;
  retryMs = RETRY_MS_MIN;
  if (!message.error) return subscription.onMessage(message);
  if (!message.paused) subscriptions.delete(message.id!);
  subscription.onError(new SqlError(message.error));
}

function connect(): void {
  clearTimeout(retryTimer);
  if (socket || isLoginNeeded.value) return;
  if (subscriptions.size === 0) return connectionState.set("idle");
  socket = new Socket({
    onMessage: receive,
    onClose: () => {
      socket = undefined;
      connectionState.set("lost");
      // The jitter spreads the viewers of a restarted server.
      retryTimer = setTimeout(connect, retryMs * (0.5 + Math.random() / 2));
      retryMs = Math.min(retryMs * 2, RETRY_MS_MAX);
    },
  });
  for (const [id, { target }] of subscriptions) socket.send({ ...target, type: "subscribe", id });
}

function closeIfUnused(): void {
  if (subscriptions.size > 0) return;
  socket?.close();
  socket = undefined;
  connectionState.set("idle");
}

/** Returns the function that unsubscribes. After a reconnect, `onMessage` gets a whole result again. */
export function subscribe(target: Target, onMessage: Subscription["onMessage"], onError: Subscription["onError"]): () => void {
  const id = ++lastId;
  subscriptions.set(id, { target, onMessage, onError });
  if (socket) socket.send({ ...target, type: "subscribe", id });
  else connect();
  return () => {
    if (subscriptions.delete(id)) socket?.send({ type: "unsubscribe", id });
    clearTimeout(lingerTimer);
    lingerTimer = setTimeout(closeIfUnused, LINGER_MS);
  };
}

isLoginNeeded.subscribe(connect);
preferences.subscribe(() => {
  if (!socket || socket.timeZone === getTimeZone()) return;
  socket.close();
  socket = undefined;
  connect();
});
