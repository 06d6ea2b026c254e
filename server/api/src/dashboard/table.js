// A chart that is a table, as an HTML table. The server sorts, pages and pivots it; this keeps what the viewer has asked for.
import { word } from "../../../../functions/chart/src/write/page.js";
import { createButton, createElement } from "./dom.js";

/** @import { TableData, Values } from "../../../../functions/chart/src/write/page.js" */

/**
 * Gives a parent so many children. Those that it has stay, and with them the focus.
 * @param {HTMLElement} parent
 * @param {number} count
 * @param {(index: number) => HTMLElement} create
 */
function resizeChildren(parent, count, create) {
  while (parent.children.length > count) parent.lastElementChild?.remove();
  while (parent.children.length < count) parent.append(create(parent.children.length));
}

/**
 * @param {string} text
 * @param {boolean} isNumeric
 * @param {number[] | null | undefined} shares Of the whole column.
 * @param {number} row
 * @returns {HTMLElement}
 */
function createCell(text, isNumeric, shares, row) {
  const cell = createElement("td", { className: isNumeric ? "board-number" : "", title: text.length > 30 ? text : "" }, text);
  if (!shares) return cell;
  const [share, below] = [shares[row] ?? 0, -Math.min(0, ...shares)];
  const unit = 100 / Math.max(1, below + Math.max(0, ...shares));
  const bar = cell.appendChild(createElement("i", { className: share < 0 ? "board-negative" : "" }));
  bar.style.clipPath = `inset(0 ${100 - (below + Math.max(0, share)) * unit}% 0 ${(below + Math.min(0, share)) * unit}%)`;
  return cell;
}

export class Table {
  /** @type {TableData | undefined} None while the panel shows something else. */
  data = undefined;
  /** @type {Map<string, string | number>} The arguments that the viewer's choices add to a request. */
  options = new Map();
  /** @type {string | undefined} The rows of the last request, without these arguments. None if the choices are meant for the next one. */
  filters = undefined;
  /** Identifies the rows that are shown. */
  shown = "";
  /** @type {string[]} The parameters that a click on a row sets. They highlight rows, and remove none. */
  highlighted = [];

  /** @param {() => void} load */
  constructor(load) {
    this.load = load;
    this.title = createElement("header");
    this.head = createElement("tr");
    this.body = createElement("tbody", { onkeydown: (event) => this.moveFocus(event) });
    this.table = createElement("table", {}, createElement("thead", {}, this.head), this.body);
    this.scroller = createElement("div", { tabIndex: 0 }, this.table);
    this.pivot = createElement("select", { ariaLabel: word("Pivot", "透视"), onchange: () => this.choose({ table_pivot: this.pivot.value, table_sort: null }) });
    this.count = createElement("span", { ariaLive: "polite" });
    this.previous = Object.assign(createButton("‹", () => this.turnPage(-1)), { ariaLabel: word("Previous page", "上一页") });
    this.next = Object.assign(createButton("›", () => this.turnPage(1)), { ariaLabel: word("Next page", "下一页") });
    const footer = createElement("footer", {}, this.pivot, this.count, this.previous, this.next);
    this.element = createElement("div", { className: "board-table", hidden: true }, this.title, this.scroller, footer);
  }

  /**
   * Adds the viewer's choices to a request. Other filters start at the first page.
   * @param {URLSearchParams} request
   */
  extendRequest(request) {
    const filters = this.identifyRows(request);
    if (filters !== (this.filters ?? filters)) this.options = this.carryOptions();
    this.filters = filters;
    for (const [name, value] of this.options) request.set(name, String(value));
    return request;
  }

  /**
   * A request without the arguments that leave its rows as they are.
   * @param {URLSearchParams | string} request
   */
  identifyRows(request) {
    const rest = new URLSearchParams(request);
    for (const name of ["w", ...this.highlighted]) rest.delete(name);
    return String(rest);
  }

  /** The choices that still apply to other rows. */
  carryOptions() {
    // Other rows make other columns.
    const isPivoted = this.options.get("table_pivot") ?? this.data?.pivot;
    return new Map([...this.options].filter(([name]) => name !== "table_offset" && !(isPivoted && name === "table_sort")));
  }

  /** @param {Map<string, string | number>} options */
  restore(options) {
    [this.options, this.filters] = [options, undefined];
  }

  /** @param {Record<string, string | number | null>} options Null restores the chart's own. */
  choose(options) {
    for (const [name, value] of Object.entries({ table_offset: null, ...options })) {
      if (value === null) this.options.delete(name);
      else this.options.set(name, value);
    }
    this.load();
  }

  /** @param {number} step */
  turnPage(step) {
    if (!this.data) return;
    const { offset, page_rows, total } = this.data;
    const target = Number(this.options.get("table_offset") ?? offset) + step * page_rows;
    if (target > -page_rows && target < total) this.choose({ table_offset: Math.max(0, target) });
  }

  /**
   * Ascending, then descending, then the chart's own order.
   * @param {number} column
   */
  sortBy(column) {
    const sort = this.options.get("table_sort");
    this.choose({ table_sort: sort === -column ? null : (sort ?? this.data?.sort) === column ? -column : column });
  }

  /**
   * @param {TableData} data
   * @param {string} title
   * @param {string} request The one that the data answers.
   */
  render(data, title, request) {
    const { columns, rows, shares, offset, page_rows, total } = data;
    this.title.textContent = this.title.title = this.table.ariaLabel = title;
    if (JSON.stringify(data) !== JSON.stringify(this.data)) {
      this.renderHead(data);
      const hadFocus = this.body.contains(document.activeElement);
      resizeChildren(this.body, rows.length, () => createElement("tr"));
      rows.forEach((cells, row) => this.body.rows[row]?.replaceChildren(...cells.map((text, n) => createCell(text, !!columns[n]?.numeric, shares[n], row))));
      if (hadFocus && !this.body.contains(document.activeElement)) this.scroller.focus({ preventScroll: true });
      this.renderFooter(data);
    }
    this.data = data;
    const shown = this.identifyRows(request);
    if (shown !== this.shown) this.scroller.scrollTop = 0;
    this.shown = shown;
    // The rows of this page were deleted.
    if (offset && offset >= total) this.choose({ table_offset: Math.max(0, Math.ceil(total / page_rows) - 1) * page_rows });
  }

  /** @param {TableData} data */
  renderHead({ columns, shares, sort }) {
    resizeChildren(this.head, columns.length, (n) => createElement("th", { scope: "col" }, createButton("", () => this.sortBy(n + 1))));
    columns.forEach(({ name, numeric }, n) => {
      const cell = /** @type {HTMLElement} */ (this.head.cells[n]);
      cell.className = shares[n] ? "board-number board-barred" : numeric ? "board-number" : "";
      cell.ariaSort = Math.abs(sort) === n + 1 ? (sort > 0 ? "ascending" : "descending") : null;
      /** @type {Element} */ (cell.firstChild).textContent = name;
    });
  }

  /** @param {TableData} data */
  renderFooter({ rows, offset, total, pivot, pivots }) {
    const names = [...new Set(["", ...pivots, pivot ?? ""])];
    // Replacing the options would close the list.
    if (String(names) !== String([...this.pivot.options].map(({ value }) => value))) {
      this.pivot.replaceChildren(...names.map((name) => new Option(name ? word(`Pivot by ${name}`, `按 ${name} 透视`) : word("No pivot", "不透视"), name)));
    }
    Object.assign(this.pivot, { value: pivot ?? "", hidden: names.length < 2 });
    const [first, last, all] = [offset + 1, offset + rows.length, total].map((count) => count.toLocaleString("en"));
    const text = rows.length ? word(`${first}–${last} of ${all}`, `第 ${first}–${last} 行，共 ${all} 行`) : word("No rows", "没有数据");
    if (this.count.textContent !== text) this.count.textContent = text;
    this.previous.hidden = this.next.hidden = rows.length === total;
    // A disabled button would lose the focus.
    this.previous.ariaDisabled = String(!offset);
    this.next.ariaDisabled = String(offset + rows.length >= total);
  }

  /**
   * One of the rows that can be clicked is a tab stop.
   * @param {(values: Values | undefined) => boolean} isClickable
   * @param {(values: Values | undefined) => boolean} isSelected
   */
  markRows(isClickable, isSelected) {
    const rows = [...this.body.rows];
    const stop = rows.find((row) => row === document.activeElement) ?? rows.find((row) => isClickable(this.readRow(row)));
    for (const row of rows) {
      const values = this.readRow(row);
      row.classList.toggle("board-clickable", isClickable(values));
      row.ariaCurrent = isSelected(values) ? "true" : null;
      if (stop) row.tabIndex = row === stop ? 0 : -1;
      else row.removeAttribute("tabindex");
    }
  }

  /**
   * The raw values of the row that contains an element.
   * @param {EventTarget | null} target
   */
  readRow(target) {
    const row = target instanceof Element ? target.closest("tr") : null;
    return row?.parentNode === this.body ? this.data?.raw[row.sectionRowIndex] : undefined;
  }

  /** @param {KeyboardEvent} event */
  moveFocus(event) {
    const row = /** @type {HTMLTableRowElement} */ (event.target);
    const index = { ArrowUp: row.sectionRowIndex - 1, ArrowDown: row.sectionRowIndex + 1, Home: 0, End: this.body.rows.length - 1 }[event.key];
    const next = this.body.rows[index ?? -1];
    if (!next) return;
    event.preventDefault();
    [row.tabIndex, next.tabIndex] = [-1, 0];
    next.focus({ preventScroll: true });
    next.scrollIntoView({ block: "nearest" });
  }
}
