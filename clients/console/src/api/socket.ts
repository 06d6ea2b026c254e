// One WebSocket to the tenant. docs/live.md describes the messages.

import { getTimeZone } from "../preferences.ts";
import { type ErrorFields, SqlError, createConnectionError } from "./error.ts";
import { credential, getTenant, isLoginNeeded } from "./http.ts";
import { parseExactly } from "./json.ts";

export interface Message {
  type: string;
  id?: number;
  error?: ErrorFields;
  [field: string]: unknown;
}

export interface SocketHandlers {
  onMessage: (message: Message) => void;
  /** Not called after `close`. */
  onClose: (error: SqlError) => void;
}

/** A page cannot see the server's pings, so it sends its own to notice a connection that has silently broken. */
const PING_INTERVAL_MS = 30_000;

export class Socket {
  /** The time zone in which its session began. */
  readonly timeZone = getTimeZone();
  private readonly socket: WebSocket;
  private readonly pingTimer: number;
  private readonly waiting: string[] = [];
  private isPongDue = false;

  constructor({ onMessage, onClose }: SocketHandlers) {
    let cause = createConnectionError();
    const end = (): void => {
      this.close();
      if (cause.code.startsWith("28")) isLoginNeeded.set(true);
      onClose(cause);
    };
    this.socket = new WebSocket(`${location.origin.replace(/^http/, "ws")}/ws/${encodeURIComponent(getTenant())}`);
    this.socket.onopen = () => this.waiting.splice(0).forEach((text) => this.socket.send(text));
    this.socket.onclose = end;
    this.socket.onmessage = (event: MessageEvent<string>) => {
      const message = parseExactly<Message>(event.data);
      this.isPongDue = false;
      if (message.error && message.id === undefined) cause = new SqlError(message.error);
      else onMessage(message);
    };
    this.pingTimer = setInterval(() => {
      if (this.isPongDue) return end();
      this.isPongDue = true;
      this.send({ type: "ping" });
    }, PING_INTERVAL_MS);
    const settings = { TimeZone: this.timeZone, application_name: "Sightline console" };
    this.send({ type: "auth", token: credential.accessToken, settings });
  }

  send(message: Message): void {
    if (this.socket.readyState === WebSocket.CONNECTING) this.waiting.push(JSON.stringify(message));
    else if (this.socket.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(message));
  }

  close(): void {
    clearInterval(this.pingTimer);
    this.socket.onclose = this.socket.onmessage = null;
    // Closing during the handshake makes browsers log an error.
    if (this.socket.readyState === WebSocket.CONNECTING) this.socket.onopen = () => this.socket.close();
    else this.socket.close();
  }
}
