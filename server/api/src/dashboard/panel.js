// One panel of a dashboard. It adds clicks, highlights and a breadcrumb to the tooltips and the zoom of a chart's page.
import { View, word } from "../../../../functions/chart/src/write/page.js";
import { createButton, createElement, createPlaceholder, extractElement } from "./dom.js";
import { Table } from "./table.js";

/** @import { PlotArea, Spot, Values } from "../../../../functions/chart/src/write/page.js" */
/** @import { Click } from "./address.js" */
/** @import { Selection } from "./filter_values.js" */

/**
 * @typedef {object} PanelState
 * @property {string} chart The name of the chart that it shows.
 * @property {Click | null} click
 * @property {Selection[] | null} selection The current values of the parameters that its click sets.
 * @property {string[]} trail The breadcrumb; empty unless it was drilled into.
 * @property {string[]} skipped The labels of the filters that have a value, and that its chart does not read.
 * @property {Map<string, string | number>} [table] The choices for its table, if the owner stores them.
 *
 * @typedef {object} PanelOwner
 * @property {(panel: Panel) => URLSearchParams} writeRequest
 * @property {(request: URLSearchParams) => Promise<string>} fetchPage Throws a TypeError if the server is unreachable.
 * @property {(panel: Panel, values: string[]) => void} handleClick
 * @property {(panel: Panel, depth: number) => void} leaveDrill
 * @property {(panel: Panel) => void} handleLoad Called when a request starts and when it ends.
 * @property {(panel: Panel) => void} [saveTable] Called when the choices for its table change.
 */

/** A pointer that moves further is dragging. */
const CLICK_DISTANCE_MAX = 6;
const RESIZE_DELAY_MS = 120;
const MARKS = "[data-tip], [data-row]";

/**
 * @param {EventTarget | null} mark
 * @returns {Values | undefined}
 */
function readMark(mark) {
  if (!(mark instanceof SVGElement) || !mark.matches(MARKS)) return undefined;
  const { row, x, y, color, facet, null: nulls } = mark.dataset;
  return row ? JSON.parse(row) : { x, y, color, facet, null: nulls };
}

/**
 * @param {Click["action"]} action
 * @param {boolean} isRepeated
 * @returns {string}
 */
function describeAction(action, isRepeated) {
  if (action === "SET") return isRepeated ? word("Click to clear the filter", "点击取消筛选") : word("Click to filter", "点击筛选");
  return action === "REPLACE WITH" ? word("Click to drill down", "点击下钻") : word("Click to open", "点击查看明细");
}

export class Panel extends View {
  /** @type {PanelState} */
  state = { chart: "", click: null, selection: null, trail: [], skipped: [] };
  /** The query string of the last request, and of the picture that is shown. */
  requested = "";
  shown = "";
  html = "";
  isLoading = false;
  /** @type {"" | "refused" | "unreachable"} */
  failure = "";
  /** When it was last requested, and when it was last known to be current. */
  checkedAt = 0;
  currentAt = Date.now();
  /** @type {Values | undefined} The values under the pointer or the keyboard's cursor. */
  target = undefined;
  /** Which of the lines at the keyboard's cursor is meant; negative while the pointer decides. */
  lineIndex = -1;
  /** @type {{x: number, y: number} | undefined} */
  pressedAt = undefined;
  /** After a drill, the marks are those of the previous chart until the new picture arrives. */
  hasPreviousChart = false;
  /** Whether the marks of NULL and of the empty text can be clicked. */
  takesBlanks = false;

  /**
   * @param {PanelOwner} owner
   * @param {number} number
   * @param {number} height
   * @param {HTMLElement} [figure] A picture that came with the page.
   */
  constructor(owner, number, height, figure) {
    super(createElement("section", { role: "group" }, figure ?? createPlaceholder(height)));
    this.owner = owner;
    this.number = number;
    this.height = height;
    this.served = true;
    this.table = new Table(() => this.applyTable());
    this.section.prepend(this.table.element);
    this.undo = this.section.appendChild(createButton(word("Reset table", "重置表格"), () => this.resetTable()));
    this.pin = this.section.appendChild(createElement("div", { className: "board-pin", hidden: true }));
    this.trail = createElement("div", { className: "board-trail", role: "group", ariaLabel: word("Drill path", "下钻路径") });
    this.skipped = createElement("p", { className: "board-skipped" });
    this.card = createElement("div", { className: "board-card" }, this.trail, this.section, this.skipped);
    // Not `click`, which is lost if a live update replaces the mark while the button is down.
    this.section.addEventListener("pointerup", (event) => this.click(event));
    let timer = 0;
    this.observer = new ResizeObserver(() => {
      clearTimeout(timer);
      timer = window.setTimeout(() => this.loadIfChanged(), RESIZE_DELAY_MS);
    });
    this.observer.observe(this.section);
    this.adopt();
  }

  get isVisible() {
    return this.section.clientWidth > 0;
  }

  /** @param {PanelState} state */
  setState(state) {
    if (state.trail.join("\n") !== this.state.trail.join("\n")) {
      [this.range, this.at, this.target] = [null, -1, undefined];
      this.hasPreviousChart = true;
      this.hidden.clear();
      this.table.options.clear();
      this.clear();
      this.renderTrail(state.trail);
    }
    this.table.highlighted = state.click?.action === "SET" ? state.click.arguments.map(([name]) => name) : [];
    if (state.table) this.table.restore(state.table);
    this.skipped.textContent = state.skipped.length ? word(`Not filtered by ${state.skipped.join(", ")}`, `未按${state.skipped.join("、")}筛选`) : "";
    this.state = state;
    this.adopt();
  }

  /** @param {string[]} trail */
  renderTrail(trail) {
    const hadFocus = this.trail.contains(document.activeElement);
    const createCrumb = (/** @type {string} */ text, /** @type {number} */ depth) =>
      depth === trail.length - 1
        ? createElement("span", { ariaCurrent: "location" }, text)
        : createButton(text, () => this.owner.leaveDrill(this, depth));
    this.trail.replaceChildren(...trail.map(createCrumb));
    if (hadFocus) this.section.focus({ preventScroll: true });
  }

  writeRequest() {
    return this.table.extendRequest(this.owner.writeRequest(this));
  }

  /** The way out of a sort or a pivot that the server refuses. */
  resetTable() {
    this.table.options.clear();
    this.section.focus();
    this.applyTable();
  }

  applyTable() {
    // Before the first request, the owner is still being built.
    if (this.requested) this.owner.saveTable?.(this);
    this.loadIfChanged();
  }

  loadIfChanged() {
    if (this.isVisible && String(this.writeRequest()) !== this.requested) void this.load();
  }

  async load() {
    if (!this.served) return;
    const [request, turn] = [this.writeRequest(), ++this.asked];
    [this.requested, this.isLoading, this.checkedAt] = [String(request), true, Date.now()];
    this.section.ariaBusy = String(this.requested !== this.shown);
    this.owner.handleLoad(this);
    const outcome = await this.owner.fetchPage(request).catch((/** @type {Error} */ error) => error);
    if (turn !== this.asked) return;
    [this.isLoading, this.checkedAt, this.section.ariaBusy] = [false, Date.now(), "false"];
    if (typeof outcome === "string") this.showPicture(outcome);
    else this.showFailure(outcome instanceof TypeError ? "unreachable" : "refused", outcome.message);
    this.owner.handleLoad(this);
  }

  /** @param {string} html */
  showPicture(html) {
    if (html !== this.html) this.figure.replaceWith(extractElement(html, "figure"));
    this.hasPreviousChart = false;
    [this.html, this.shown, this.failure, this.currentAt] = [html, this.requested, "", Date.now()];
    this.adopt();
  }

  /**
   * A picture stays only while the server is unreachable, and only if it belongs to the current filters.
   * @param {"refused" | "unreachable"} failure
   * @param {string} message
   */
  showFailure(failure, message) {
    const isKept = failure === "unreachable" && this.shown === this.requested;
    this.failure = failure;
    if (!isKept) {
      const placeholder = createPlaceholder(this.height);
      const reason = failure === "refused" ? message : word("The server cannot be reached.", "无法连接到服务器。");
      placeholder.append(createElement("figcaption", { role: "alert" }, createElement("strong", {}, this.chart.title || this.state.chart), reason));
      this.figure.replaceWith(placeholder);
      [this.html, this.shown] = ["", ""];
    }
    this.adopt();
  }

  adopt() {
    super.adopt();
    const { click, selection } = this.state;
    this.section.ariaLabel = this.chart.title || this.state.chart;
    this.section.classList.toggle("board-link", click?.arguments.length === 0);
    this.renderTable();
    // Warnings are for the author, so they do not take room from the picture.
    const warnings = this.chart.warnings.filter((text) => !this.table.data || !text.startsWith("the table has room"));
    Object.assign(this.note, { title: warnings.join("\n"), textContent: warnings.length ? "i" : "" });
    for (const mark of this.svg.querySelectorAll(MARKS)) {
      const values = readMark(mark);
      mark.classList.toggle("board-clickable", !!this.resolve(values));
      mark.classList.toggle("board-selected", this.isSelected(values));
      mark.classList.toggle("board-dimmed", !!selection && !this.isSelected(values));
    }
    this.highlightLines();
  }

  /** A panel that cannot ask for other rows keeps the picture. */
  renderTable() {
    const { table, chart } = this;
    const data = this.served ? chart.table : undefined;
    if (!data && table.element.contains(document.activeElement)) this.section.focus({ preventScroll: true });
    [table.element.hidden, this.figure.hidden] = [!data, !!data];
    this.undo.hidden = !!data || this.failure !== "refused" || !table.options.size;
    if (!data) return void (table.data = undefined);
    table.element.style.height = `${this.svg.viewBox.baseVal.height}px`;
    table.render(data, [chart.title || this.state.chart, chart.subtitle].filter(Boolean).join(" · "), this.shown);
    table.markRows((values) => !!this.resolve(values), (values) => this.isSelected(values));
  }

  /** A selected series dims the other lines, and a selected x gets a vertical line. */
  highlightLines() {
    const plot = this.chart.panels.find(({ spots }) => spots.some((spot) => this.isSelected(spot[5])));
    const spots = plot?.spots.filter((spot) => this.isSelected(spot[5])) ?? [];
    for (const line of this.svg.querySelectorAll("[data-series]:not([data-tip])")) {
      const series = Number(line.getAttribute("data-series"));
      line.classList.toggle("board-dimmed", !!plot && spots.every((spot) => spot[1] !== series));
    }
    const x = spots[0]?.[0];
    this.pin.hidden = x === undefined || spots.some((spot) => spot[0] !== x);
    if (!plot || x === undefined) return;
    const [top, bottom] = [plot.area[1] * this.scale(), plot.area[3] * this.scale()];
    Object.assign(this.pin.style, { left: `${x * this.scale()}px`, top: `${top}px`, height: `${bottom - top}px` });
  }

  /**
   * The arguments of a click on these values; none if one is missing, as for "Other". In an address, NULL and the empty text
   * mean "all", so they count only if the owner takes them, and then gets null for NULL.
   * @param {Values | undefined} values
   * @returns {string[] | undefined}
   */
  resolve(values) {
    const nulls = (!this.chart.table && values?.null?.split(" ")) || [];
    const read = (/** @type {string} */ source) => {
      const name = values?.[source] === undefined ? (this.chart.columns?.[source] ?? source) : source;
      return nulls.includes(name) ? null : values?.[name];
    };
    const found = this.state.click?.arguments.map(([, source]) => read(source));
    return found?.every((value) => (this.takesBlanks ? value !== undefined : !!value)) ? /** @type {string[]} */ (found) : undefined;
  }

  /** @param {Values | undefined} values */
  isSelected(values) {
    const { selection } = this.state;
    return !!selection && !!this.resolve(values)?.every((value, n) => selection[n]?.includes(value));
  }

  /**
   * Whether the filters have exactly these arguments of a click.
   * @param {string[]} values
   */
  isRepeated(values) {
    return !!this.state.selection?.every(({ sole }, n) => sole === values[n]);
  }

  /** @param {PointerEvent} event */
  move(event) {
    if (this.table.data) {
      this.target = this.table.readRow(event.target);
      return this.clear();
    }
    if (!this.chart.series.length && !this.svg.viewBox.baseVal?.width) return;
    [this.target, this.lineIndex] = [readMark(event.target), -1];
    const area = event.target instanceof SVGElement ? event.target.dataset.series : undefined;
    super.move(event);
    // A stacked area is not where its own value would be.
    const stacked = this.listSpotsAt(this.x).find((spot) => !readMark(event.target) && this.target && String(spot[1]) === area);
    if (stacked && this.chart.panels.length === 1) this.target = stacked[5];
    this.section.classList.toggle("board-pointing", !!this.resolve(this.target));
  }

  /** @param {PointerEvent} event */
  press(event) {
    this.pressedAt = event.button === 0 ? { x: event.clientX, y: event.clientY } : undefined;
    super.press(event);
  }

  /** @param {PointerEvent} event */
  click(event) {
    const distance = this.pressedAt ? Math.hypot(event.clientX - this.pressedAt.x, event.clientY - this.pressedAt.y) : Infinity;
    this.pressedAt = undefined;
    const isTool = event.target instanceof Element && event.target.closest("nav, button, [data-key]");
    if (distance <= CLICK_DISTANCE_MAX && !isTool && (!this.table.data || this.table.readRow(event.target))) this.activate();
  }

  activate() {
    const values = this.resolve(this.target);
    if (!values || this.hasPreviousChart) return;
    this.clear();
    this.owner.handleClick(this, values);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const row = this.table.readRow(event.target);
    if ((event.target !== this.section && !row) || event.ctrlKey || event.metaKey || event.altKey) return;
    if (this.table.data) this.target = row;
    const lineStep = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Enter" || event.key === " ") this.activate();
    else if (event.key === "Backspace" && this.state.trail.length) this.owner.leaveDrill(this, this.state.trail.length - 2);
    else if (this.table.data) return;
    else if (lineStep && this.at >= 0 && this.listSpotsAt(this.x).length > 1) {
      this.lineIndex = Math.max(0, Math.min(this.listSpotsAt(this.x).length - 1, this.lineIndex + lineStep));
      this.walk(0);
    } else if (lineStep && this.at >= 0) this.walk(lineStep);
    else return super.key(event);
    event.preventDefault();
  }

  /** @param {number} step */
  walk(step) {
    const listPlaces = (/** @type {PlotArea} */ plot) => [...new Set(plot.spots.map((spot) => spot[0]))].sort((a, b) => a - b);
    const lines = this.chart.panels.flatMap((plot) => listPlaces(plot).map((x) => () => this.cross(plot, x, plot.area[1])));
    const marks = [...this.svg.querySelectorAll(MARKS)].filter((mark) => !mark.classList.contains("off"));
    const stops = [...lines, ...marks.map((mark) => () => this.focusMark(mark))];
    this.at = Math.max(0, Math.min(stops.length - 1, this.at + step));
    this.lineIndex = Math.max(0, this.lineIndex);
    this.clear();
    stops[this.at]?.();
  }

  /** @param {Element} mark */
  focusMark(mark) {
    if (!(mark instanceof SVGGraphicsElement)) return;
    const box = mark.getBBox();
    this.target = readMark(mark);
    mark.classList.add("board-focused");
    this.tell(box.x + box.width / 2, box.y + box.height / 2, mark.dataset.tip ?? Object.values(this.target ?? {}).join(" · "));
  }

  /** @param {number} x */
  listSpotsAt(x) {
    const isShown = (/** @type {Spot} */ spot) => !this.hidden.has(this.chart.series[spot[1]]?.[0] ?? "");
    return this.chart.panels.flatMap((plot) => plot.spots.filter((spot) => spot[0] === x && isShown(spot)));
  }

  /**
   * @param {number} x
   * @param {number} y
   * @param {string} heading
   * @param {Spot[]} spots
   */
  tell(x, y, heading, spots = []) {
    const nearest = [...spots].sort((a, b) => Math.abs(a[4] - y) - Math.abs(b[4] - y))[0];
    if (nearest) this.target = (spots[this.lineIndex] ?? nearest)[5];
    super.tell(x, y, heading, spots);
    const [values, click] = [this.resolve(this.target), this.state.click];
    if (!values || !click) return;
    const subject = spots.length > 1 && values.length ? word(`: ${values.join(", ")}`, `：${values.join("、")}`) : "";
    this.tip.append(createElement("small", {}, describeAction(click.action, this.isRepeated(values)) + subject));
    const overflow = this.tip.offsetLeft + this.tip.offsetWidth - this.section.clientWidth;
    if (overflow > 0) this.tip.style.left = `${Math.max(0, this.tip.offsetLeft - overflow)}px`;
  }

  clear() {
    super.clear();
    this.svg.querySelector(".board-focused")?.classList.remove("board-focused");
  }

  destroy() {
    this.served = false;
    this.asked++;
    this.observer.disconnect();
  }
}
