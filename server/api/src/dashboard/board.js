// A dashboard in a page: it lays out controls and panels from the server's description, and derives their state from the address.
import { word } from "../../../../functions/chart/src/write/page.js";
import { TAB_ARGUMENT, listTabs, readDrill, readTable, readValue, removeDrills, removeView, writeDrill, writeTable, writeValues } from "./address.js";
import { ControlBar, TabBar } from "./controls.js";
import { createElement, extractElement } from "./dom.js";
import { Feed } from "./feed.js";
import { describeValue, readSelection, writeList } from "./filter_values.js";
import { Panel } from "./panel.js";

/** @import { Description, Step } from "./address.js" */
/** @import { PanelState } from "./panel.js" */

// On a phone, a row of several low panels, which are usually single numbers, has two of them side by side.
const TILE_HEIGHT_MAX = 160;
const TILES_MIN = 3;

/**
 * @typedef {object} Host The page around a dashboard.
 * @property {string} path The dashboard's URL without a query string.
 * @property {string} socketPath
 * @property {Record<string, string>} options Arguments of every request that are not part of the address, such as the theme.
 * @property {(url: string) => Promise<Response>} fetch
 * @property {() => object} describeCredential The fields of the socket's `auth` message.
 * @property {(address: URLSearchParams, replace?: boolean) => void} navigate Adds a history entry or replaces the current one, and calls `setAddress`.
 * @property {(name: string, address: URLSearchParams) => void} openDashboard
 */

/**
 * @param {Pick<Host, "path" | "fetch">} host
 * @param {URLSearchParams} request
 * @returns {Promise<string>}
 * @throws {TypeError} If the server is unreachable, as `fetch` does.
 */
export async function fetchHtml(host, request) {
  const response = await host.fetch(`${host.path}?${request}`);
  const text = await response.text();
  if (response.ok) return text;
  const isJson = response.headers.get("content-type")?.includes("json");
  /** @type {{code?: string, message: string}} */
  const error = isJson ? JSON.parse(text).error : { message: response.statusText };
  // A proxy responds for a server that is down, and a server that starts or stops has class 57P.
  const isDown = response.status >= 502 && response.status <= 504 && /^(57P|08)/.test(error.code ?? "08");
  throw Object.assign(isDown ? new TypeError(error.message) : new Error(error.message), { code: error.code });
}

/**
 * @param {Host} host
 * @param {URLSearchParams} address
 * @returns {Promise<Description>}
 */
export async function fetchDescription(host, address) {
  const request = new URLSearchParams([...removeView(removeDrills(address)), ...Object.entries(host.options), ["panel", "none"]]);
  return JSON.parse(extractElement(await fetchHtml(host, request), "[data-dashboard]").dataset.dashboard ?? "");
}

/**
 * @param {string} html The server has made it from Markdown, and has escaped all other markup.
 * @param {number} height
 * @returns {HTMLElement}
 */
function createTextTile(html, height) {
  const tile = createElement("div", { className: "board-card board-text", tabIndex: 0, innerHTML: html });
  // It stretches with its row, but its text does not stretch the row.
  Object.assign(tile.style, { contain: "size", minHeight: `${height}px` });
  // A signed address must not reach the other site.
  for (const link of tile.querySelectorAll("a")) Object.assign(link, { target: "_blank", rel: "noreferrer" });
  return tile;
}

export class Board {
  /** @type {Panel[]} */
  panels = [];
  /** @type {Step[][]} The charts that each panel can show. */
  steps = [];
  /** @type {HTMLElement[]} */
  texts = [];
  /** @type {{tab: string | null, element: HTMLElement}[]} */
  rowElements = [];
  describedAt = Date.now();
  descriptionTurn = 0;

  /**
   * @param {HTMLElement} root
   * @param {Host} host
   * @param {Description} description
   * @param {URLSearchParams} address
   * @param {HTMLElement[]} figures The pictures that came with the page, if any, by the number of their panel.
   */
  constructor(root, host, description, address, figures = []) {
    this.host = host;
    this.description = description;
    this.address = address;
    this.controls = new ControlBar(this, () => this.navigate(this.resetFilters()));
    this.feed = new Feed(this);
    this.rows = createElement("div", { className: "board-rows" });
    this.tabs = new TabBar(this.rows, (name) => this.selectTab(name));
    const zone = createElement("span", { className: "board-zone", title: word("Time zone", "时区") }, description.timezone);
    const facts = createElement("div", { className: "board-facts" }, this.feed.status, zone);
    this.logo = createElement("img", { className: "board-logo", alt: word("Logo", "标志") });
    this.bar = createElement("div", { className: "board-bar" }, this.controls.element, facts);
    this.element = createElement("div", { className: "board" }, this.bar, this.tabs.element, this.rows);
    root.append(this.element);
    this.buildRows(figures);
    this.render();
    this.feed.tick();
  }

  /** @param {HTMLElement[]} figures */
  buildRows(figures) {
    for (const panel of this.panels) {
      this.feed.unsubscribe(panel);
      panel.destroy();
    }
    [this.panels, this.steps, this.texts] = [[], [], []];
    this.rowElements = this.description.rows.map(({ tab, height, panels }) => {
      const cards = panels.map(({ share, steps, html = "" }) => {
        const card = steps ? this.addPanel(steps, height, figures[this.panels.length]) : createTextTile(html, height);
        if (!steps) this.texts.push(card);
        card.style.flexGrow = String(share * 12);
        return card;
      });
      const isTiled = height <= TILE_HEIGHT_MAX && panels.length >= TILES_MIN;
      return { tab, element: createElement("div", { className: isTiled ? "board-row board-tiles" : "board-row" }, ...cards) };
    });
    this.rows.replaceChildren(...this.rowElements.map(({ element }) => element));
  }

  /**
   * @param {Step[]} steps
   * @param {number} height
   * @param {HTMLElement | undefined} figure
   */
  addPanel(steps, height, figure) {
    const panel = new Panel(this, this.panels.length, height, figure);
    this.panels.push(panel);
    this.steps.push(steps);
    return panel.card;
  }

  /** @param {URLSearchParams} address */
  setAddress(address) {
    const sources = this.description.controls.flatMap((control) => control.depends_on ?? []);
    const changesOptions = sources.some((name) => address.get(name) !== this.address.get(name));
    this.address = address;
    this.render();
    // The subscriptions follow the tab at once.
    this.feed.tick();
    if (changesOptions) void this.reloadDescription(0);
  }

  render() {
    this.renderBrand();
    this.controls.render(this.description.controls, this.address, String(this.resetFilters()) !== String(this.address));
    const selected = this.findTab();
    this.tabs.render(listTabs(this.description.rows), selected);
    // A hidden panel neither loads nor subscribes.
    for (const { tab, element } of this.rowElements) element.hidden = !!tab && tab !== selected;
    const opened = this.panels.find((panel) => !panel.card.parentElement?.hidden && this.isOpened(panel));
    for (const text of this.texts) text.hidden = !!opened;
    for (const panel of this.panels) {
      panel.card.hidden = !!opened && panel !== opened;
      panel.setState(this.describePanel(panel));
    }
    for (const panel of this.panels) panel.loadIfChanged();
  }

  renderBrand() {
    const { logo, accent } = this.description;
    if (!logo) this.logo.remove();
    else if (!this.logo.parentNode || this.logo.src !== logo) this.bar.prepend(Object.assign(this.logo, { src: logo }));
    this.element.classList.toggle("board-branded", !!accent);
    this.element.style.setProperty("--brand", accent);
  }

  /** An unknown name, as after a tab was renamed, selects the first. */
  findTab() {
    const names = listTabs(this.description.rows);
    return names.find((name) => name === this.address.get(TAB_ARGUMENT)) ?? names[0];
  }

  /** @param {string} name */
  selectTab(name) {
    const address = new URLSearchParams(this.address);
    address.set(TAB_ARGUMENT, name);
    if (name !== this.findTab()) this.navigate(address);
  }

  /** @param {string} name */
  findControl(name) {
    return this.description.controls.find((control) => control.name === name);
  }

  /**
   * The control with the options that contain a text.
   * @param {string} name
   * @param {string} text
   */
  async searchOptions(name, text) {
    const { controls } = await fetchDescription(this.host, new URLSearchParams([...this.address, [`search.${name}`, text]]));
    return controls.find((control) => control.name === name);
  }

  /** @param {number} ageMs */
  async reloadDescription(ageMs) {
    if (Date.now() - this.describedAt < ageMs) return;
    const turn = ++this.descriptionTurn;
    this.describedAt = Date.now();
    // The panels report what is wrong.
    const description = await fetchDescription(this.host, this.address).catch(() => undefined);
    if (!description || turn !== this.descriptionTurn) return;
    const hasNewLayout = JSON.stringify(description.rows) !== JSON.stringify(this.description.rows);
    this.description = description;
    if (hasNewLayout) this.buildRows([]);
    this.render();
  }

  /**
   * The clicks that a panel has followed, and the chart that it shows now.
   * @param {Panel} panel
   * @param {URLSearchParams} address
   * @returns {{steps: Step[], clicks: string[][], step: Step}}
   */
  followDrill(panel, address = this.address) {
    const steps = this.steps[panel.number] ?? [];
    const clicks = readDrill(address, panel.number, steps);
    return { steps, clicks, step: steps[clicks.length] ?? { chart: "", parameters: [], reads: [], click: null } };
  }

  /** @param {Panel} panel */
  isOpened(panel) {
    const { steps, clicks } = this.followDrill(panel);
    return clicks.some((_, depth) => steps[depth]?.click?.action === "OPEN CHART");
  }

  /**
   * @param {Panel} panel
   * @returns {PanelState}
   */
  describePanel(panel) {
    const { steps, clicks, step } = this.followDrill(panel);
    const crumbs = clicks.map((values, depth) => values.map(String).join(", ") || (steps[depth + 1]?.chart ?? ""));
    const root = this.isOpened(panel) ? this.description.title : word("All", "全部");
    const read = (/** @type {[string, string]} */ [name]) => {
      const control = this.findControl(name);
      return control && readSelection(control, readValue(this.address, control), this.description.timezone);
    };
    const values = step.click?.action === "SET" ? step.click.arguments.map(read) : [undefined];
    // The panel that sets a filter highlights the chosen mark, unless the viewer cannot click.
    const isSource = (/** @type {string} */ name) => step.click?.action === "SET" && step.click.arguments.some(([own]) => own === name);
    const skipped = this.description.controls
      .filter((control) => describeValue(control, readValue(this.address, control)) && !isSource(control.name))
      .flatMap(({ name, label }) => (step.partly?.includes(name) ? word(`${label} (in part)`, `${label}（部分数据）`) : step.reads.includes(name) ? [] : label));
    const selection = values.every((value) => !!value) ? values : null;
    return { chart: step.chart, click: step.click, selection, trail: crumbs.length ? [root, ...crumbs] : [], skipped, table: readTable(this.address, panel.number) };
  }

  /** The address without the viewer's filters and drills. */
  resetFilters() {
    const free = this.description.controls.filter((control) => !control.fixed);
    return writeValues(removeDrills(this.address), [], new Map(free.map((control) => [control.name, null])));
  }

  /** The address without anything that the viewer has chosen. */
  writeInitialAddress() {
    return removeView(this.resetFilters());
  }

  /**
   * It omits the filters that the chart ignores, so that the panel stays as it is and more viewers share its drawing.
   * @param {Panel} panel
   * @param {URLSearchParams} address
   * @returns {URLSearchParams}
   */
  writeRequest(panel, address = this.address) {
    const { clicks, step } = this.followDrill(panel, address);
    const request = writeDrill(this.writeInitialAddress(), panel.number, clicks);
    for (const { name, fixed } of this.description.controls) {
      const value = address.get(name);
      if (!fixed && value !== null && step.parameters.includes(name)) request.set(name, value);
    }
    request.delete("width");
    const own = { ...this.host.options, panel: panel.number, w: Math.max(100, panel.section.clientWidth), x0: panel.range?.[0], x1: panel.range?.[1] };
    for (const [name, value] of Object.entries(own)) if (value !== undefined) request.set(name, String(value));
    return request;
  }

  /** @param {URLSearchParams} request */
  fetchPage(request) {
    return fetchHtml(this.host, request);
  }

  describeSocket() {
    const url = new URL(this.host.socketPath, location.href.replace(/^http/, "ws")).href;
    const signature = this.address.get("signature");
    const params = Object.fromEntries([...this.writeInitialAddress()].filter(([name]) => name !== "signature"));
    return { url, auth: signature ? { signature, dashboard: this.description.name, params } : this.host.describeCredential() };
  }

  /** @param {Panel} panel */
  handleLoad(panel) {
    this.feed.handleLoad(panel);
  }

  /**
   * @param {Panel} panel
   * @param {string[]} values
   */
  handleClick(panel, values) {
    const { clicks, step } = this.followDrill(panel);
    const names = step.click?.arguments.map(([name]) => name) ?? [];
    const target = step.click?.dashboard;
    if (step.click?.action === "SET") {
      const isRepeated = panel.isRepeated(values);
      // Clearing a default takes an explicit NULL.
      const clear = (/** @type {string} */ name) => (this.address.has(name) ? null : "");
      const write = (/** @type {string} */ name, value = "") => (this.findControl(name)?.binding === "values" ? writeList([value]) : value);
      this.setValues(new Map(names.map((name, n) => [name, isRepeated ? clear(name) : write(name, values[n])])));
    } else if (target) {
      const address = new URLSearchParams([...this.address].filter(([name]) => target.parameters.includes(name)));
      names.forEach((name, n) => address.set(name, values[n] ?? ""));
      this.host.openDashboard(target.name, address);
    } else {
      // A signature may fix a value, and then the server ignores the clicked one.
      const { free } = this.description;
      const shown = values.map((value, n) => (free && !free.includes(names[n] ?? "") && this.address.get(names[n] ?? "")) || value);
      this.navigate(writeDrill(this.address, panel.number, [...clicks, shown]));
      panel.card.scrollIntoView({ block: "nearest" });
    }
  }

  /**
   * @param {Panel} panel
   * @param {number} depth
   */
  leaveDrill(panel, depth) {
    this.navigate(writeDrill(this.address, panel.number, this.followDrill(panel).clicks.slice(0, depth)));
    panel.card.scrollIntoView({ block: "nearest" });
  }

  /** @param {Map<string, string | null>} values */
  setValues(values) {
    this.navigate(writeValues(this.address, this.description.controls, values));
  }

  /**
   * It adds no history entry, so that Back does not leaf through the table.
   * @param {Panel} panel
   */
  saveTable(panel) {
    const address = writeTable(this.address, panel.number, panel.table.options);
    if (String(address) !== String(this.address)) this.host.navigate(address, true);
  }

  /**
   * A table that gets other rows starts at its first page, and another chart starts afresh.
   * @param {URLSearchParams} target
   */
  navigate(target) {
    let address = target;
    for (const panel of this.panels) {
      const [rows, oldRows] = [target, this.address].map((own) => panel.table.identifyRows(this.writeRequest(panel, own)));
      if (!panel.table.options.size || rows === oldRows) continue;
      const isSameChart = this.followDrill(panel, target).step === this.followDrill(panel).step;
      address = writeTable(address, panel.number, isSameChart ? panel.table.carryOptions() : new Map());
    }
    if (String(address) !== String(this.address)) this.host.navigate(address);
  }

  destroy() {
    this.descriptionTurn++;
    this.feed.destroy();
    for (const panel of this.panels) panel.destroy();
    this.element.remove();
  }
}
