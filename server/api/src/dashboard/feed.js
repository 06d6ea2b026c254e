// Keeps panels current: through a WebSocket for REFRESH ON CHANGE, and by polling otherwise or while there is no socket.
import { word } from "../../../../functions/chart/src/write/page.js";
import { createElement } from "./dom.js";

/** @import { Description } from "./address.js" */
/** @import { Panel } from "./panel.js" */

/**
 * @typedef {object} FeedOwner
 * @property {Description} description
 * @property {Panel[]} panels
 * @property {() => {url: string, auth: object}} describeSocket
 * @property {(ageMs: number) => Promise<void>} reloadDescription Reloads it if it is older.
 */

const TICK_MS = 500;
/** The polling interval of a panel whose last request has failed. */
const RETRY_MS = 3000;
/** The pause before a reconnect: at first, after many attempts, and after a refused login. */
const RECONNECT_MS = { soon: 1500, late: 15_000, refused: 60_000 };
const QUICK_ATTEMPTS = 60;
/** A silent socket gets a ping after this time, and is given up after twice as long. */
const SILENCE_MS = 10_000;
/** Defaults and options follow the data no faster than this. */
const DESCRIPTION_AGE_MS = 60_000;
const POLICY_VIOLATION = 1008;

/**
 * @param {number} seconds
 * @returns {[number, "second" | "minute" | "hour"]}
 */
function scaleSeconds(seconds) {
  if (seconds < 60) return [Math.floor(seconds), "second"];
  return seconds < 3600 ? [Math.floor(seconds / 60), "minute"] : [Math.floor(seconds / 3600), "hour"];
}

export class Feed {
  /** @type {WebSocket | undefined} */
  socket = undefined;
  isAuthenticated = false;
  /** @type {Map<number, Panel>} */
  subscriptions = new Map();
  lastId = 0;
  attempts = 0;
  connectAt = 0;
  heardAt = 0;
  isPinged = false;
  wasOffline = false;

  /** @param {FeedOwner} owner */
  constructor(owner) {
    this.owner = owner;
    this.status = createElement("span", { className: "board-status", role: "status" });
    this.timer = window.setInterval(() => this.tick(), TICK_MS);
    this.listener = () => this.tick();
    document.addEventListener("visibilitychange", this.listener);
  }

  tick() {
    const { description, panels } = this.owner;
    if (document.hidden || !description.live) this.disconnect(0);
    if (document.hidden) return;
    const now = Date.now();
    if (this.socket) this.checkSilence(now);
    else if (description.live && now >= this.connectAt) this.connect();
    const subscribed = new Set(this.subscriptions.values());
    for (const panel of panels) {
      if (subscribed.has(panel)) panel.currentAt = Math.max(panel.currentAt, this.heardAt);
      const interval = Math.min(description.refresh_seconds * 1000, panel.failure ? RETRY_MS : Infinity);
      const isDue = !subscribed.has(panel) && now - panel.checkedAt >= interval;
      if (!panel.isVisible) this.unsubscribe(panel);
      else if (isDue && !panel.isLoading && !panel.brush) void panel.load();
      else if (!subscribed.has(panel)) this.subscribe(panel);
    }
    this.renderStatus();
  }

  /** @param {number} now */
  checkSilence(now) {
    if (now - this.heardAt > 2 * SILENCE_MS) this.disconnect(RECONNECT_MS.soon);
    else if (now - this.heardAt > SILENCE_MS && this.isAuthenticated && !this.isPinged) {
      this.isPinged = true;
      this.send({ type: "ping" });
    }
  }

  connect() {
    const { url, auth } = this.owner.describeSocket();
    this.socket = new WebSocket(url);
    this.heardAt = Date.now();
    this.socket.onopen = () => this.send({ type: "auth", ...auth });
    this.socket.onmessage = (event) => this.receive(JSON.parse(event.data));
    this.socket.onclose = ({ code }) => {
      const pause = ++this.attempts < QUICK_ATTEMPTS ? RECONNECT_MS.soon : RECONNECT_MS.late;
      // The random part spreads the viewers of a server that restarts.
      this.disconnect(code === POLICY_VIOLATION ? RECONNECT_MS.refused : pause * (0.5 + Math.random()));
      this.renderStatus();
    };
  }

  /** @param {number} pauseMs */
  disconnect(pauseMs) {
    if (!this.socket) return;
    this.socket.onopen = this.socket.onmessage = this.socket.onclose = null;
    this.socket.close();
    // The next tick polls them, which also shows whether the server is gone.
    for (const panel of this.subscriptions.values()) panel.checkedAt = 0;
    this.subscriptions.clear();
    [this.socket, this.isAuthenticated, this.connectAt] = [undefined, false, Date.now() + pauseMs];
  }

  /** @param {object} message */
  send(message) {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify(message));
  }

  /** @param {{type: string, id: number, user: string, text: string, paused?: boolean, error: {message: string}}} message */
  receive(message) {
    [this.heardAt, this.isPinged] = [Date.now(), false];
    const panel = this.subscriptions.get(message.id);
    if (message.type === "authenticated") {
      // A browser does not send a page's basic authentication with a handshake, so trust may have chosen another role.
      if (message.user !== this.owner.description.role) return this.disconnect(RECONNECT_MS.refused);
      [this.isAuthenticated, this.attempts] = [true, 0];
      this.tick();
    } else if (panel && message.type === "picture") {
      panel.showPicture(message.text);
      void this.owner.reloadDescription(DESCRIPTION_AGE_MS);
    } else if (panel && message.type === "error") {
      if (!message.paused) this.subscriptions.delete(message.id);
      panel.checkedAt = Date.now();
      panel.showFailure("refused", message.error.message);
    }
  }

  /**
   * A subscription belongs to one request, so it ends when the panel starts another one.
   * @param {Panel} panel
   */
  handleLoad(panel) {
    this.unsubscribe(panel);
    if (panel.isLoading) return;
    if (!panel.failure) {
      if (this.wasOffline) this.connectAt = 0;
      void this.owner.reloadDescription(this.wasOffline ? 0 : DESCRIPTION_AGE_MS);
    }
    this.wasOffline = panel.failure === "unreachable";
    this.subscribe(panel);
    this.renderStatus();
  }

  /** @param {Panel} panel */
  subscribe(panel) {
    if (!this.isAuthenticated || !panel.isVisible || panel.isLoading || !panel.requested || panel.failure === "refused") return;
    const params = Object.fromEntries([...new URLSearchParams(panel.requested)].filter(([name]) => name !== "signature"));
    this.subscriptions.set(++this.lastId, panel);
    this.send({ type: "subscribe", id: this.lastId, dashboard: this.owner.description.name, format: "html", shared: true, params });
  }

  /** @param {Panel} panel */
  unsubscribe(panel) {
    for (const [id, subscriber] of this.subscriptions) {
      if (subscriber === panel && this.subscriptions.delete(id)) this.send({ type: "unsubscribe", id });
    }
  }

  renderStatus() {
    const offline = this.owner.panels.filter((panel) => panel.isVisible && panel.failure === "unreachable");
    const language = document.documentElement.lang;
    let [state, text] = ["live", word("Live", "实时")];
    if (offline.length && !this.isAuthenticated) {
      const [age, unit] = scaleSeconds((Date.now() - Math.min(...offline.map((panel) => panel.currentAt))) / 1000);
      const ago = new Intl.RelativeTimeFormat(language).format(-age, unit);
      [state, text] = ["offline", word(`Offline · data from ${ago}`, `连接已断开 · 数据更新于${ago}`)];
    } else if (!this.isAuthenticated) {
      const [count, unit] = scaleSeconds(this.owner.description.refresh_seconds);
      const interval = new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "long" }).format(count);
      [state, text] = ["polling", word(`Updates every ${interval}`, `每${interval}更新`)];
    }
    this.status.dataset.state = state;
    if (this.status.textContent !== text) this.status.textContent = text;
  }

  destroy() {
    clearInterval(this.timer);
    document.removeEventListener("visibilitychange", this.listener);
    this.disconnect(0);
  }
}
