// The control of a column filter: a button that sums up the value, and a popover in which to choose values or a range.
import { word } from "../../../../functions/chart/src/write/page.js";
import { createButton, createElement } from "./dom.js";
import { describeRange, describeValue, findLabel, readList, readRange, writeList } from "./filter_values.js";

/** @import { Control } from "./address.js" */

/**
 * @typedef {object} FilterOwner
 * @property {{timezone: string}} description
 * @property {(values: Map<string, string | null>) => void} setValues Null restores the default.
 * @property {(name: string, text: string) => Promise<Control | undefined>} searchOptions
 */

const SEARCH_DELAY_MS = 200;
const PRESETS = ["today", "yesterday", "last 7 days", "last 30 days", "last 90 days", "last 12 months", "this week", "this month", "this quarter", "this year", "last week", "last month", "last quarter", "last year"];

/**
 * The values and labels of a control's options, in the order in which to show them.
 * @param {Control} control
 * @returns {[string | null, string][]}
 */
export function sortOptions(control) {
  const options = [...new Map(control.options?.map(([value = null, label]) => [value, label ?? value ?? ""]))];
  const collator = new Intl.Collator(document.documentElement.lang, { numeric: true });
  return control.ordered ? options : options.sort((a, b) => collator.compare(a[1], b[1]));
}

/** It is updated in place, so that its popover stays open while the address changes. */
export class FilterField {
  value = "";

  /**
   * @param {FilterOwner} owner
   * @param {Control} control
   */
  constructor(owner, control) {
    this.owner = owner;
    this.control = control;
    this.popover = createElement("div", { className: "board-popover", popover: "auto", role: "dialog", ariaLabel: control.label });
    this.popover.addEventListener("beforetoggle", (event) => event.newState === "open" && this.fill());
    this.popover.addEventListener("focusout", ({ relatedTarget }) => {
      const isElsewhere = relatedTarget instanceof HTMLElement && relatedTarget.tabIndex >= 0 && !this.element.contains(relatedTarget);
      if (isElsewhere) this.popover.hidePopover();
    });
    this.button = createElement("button", { type: "button", className: "board-summary", ariaHasPopup: "dialog", popoverTargetElement: this.popover });
    this.clear = createButton(word("Clear", "清除"), () => this.finish(""));
    this.error = createElement("small");
    this.element = createElement("div", { className: "board-field" }, createElement("span", {}, control.label), this.button, this.popover, this.error);
  }

  /**
   * @param {Control} control
   * @param {string} value
   */
  update(control, value) {
    [this.control, this.value] = [control, value];
    const [first = null, ...others] = control.binding === "values" ? readList(value) : [];
    const whole = describeValue(control, value) || word("All", "全部");
    const parts = others.length ? [findLabel(control, first), ` +${others.length}`] : [whole];
    this.button.replaceChildren(...parts.map((text) => createElement("span", {}, text)));
    Object.assign(this.button, { title: whole, ariaLabel: `${control.label}: ${parts.join("")}` });
    this.error.textContent = control.error ?? "";
  }

  /** Prepares the popover before it opens. */
  fill() {}

  /** @param {string} value */
  choose(value) {
    this.owner.setValues(new Map([[this.control.name, value === (this.control.default ?? "") ? null : value]]));
  }

  /** @param {string} value */
  finish(value) {
    this.popover.hidePopover();
    this.choose(value);
  }
}

export class ValuesField extends FilterField {
  /** @type {Map<string | null, HTMLInputElement>} */
  boxes = new Map();
  list = createElement("div", { className: "board-options" });
  hint = createElement("p", { role: "status" });
  search = createElement("input", { autofocus: true, autocomplete: "off", oninput: () => this.find() });
  add = createButton(word("Add", "添加"), () => this.addValues([this.search.value]));
  searchTurn = 0;

  fill() {
    const name = this.control.options ? word("Search", "搜索") : word("Type or paste values", "输入或粘贴值");
    Object.assign(this.search, { value: "", placeholder: name, ariaLabel: name });
    this.search.onpaste = (event) => {
      const values = event.clipboardData?.getData("text").trim().split(/[\t\r\n]+/) ?? [];
      if (values.length < 2) return;
      event.preventDefault();
      this.addValues(values);
    };
    this.popover.onkeydown = (event) => this.handleKey(event);
    this.add.hidden = !!this.control.options;
    this.popover.replaceChildren(this.search, this.list, this.hint, createElement("footer", {}, this.clear, this.add));
    this.find();
  }

  /**
   * @param {Control} control
   * @param {string} value
   */
  update(control, value) {
    super.update(control, value);
    const chosen = readList(value);
    for (const [own, box] of this.boxes) box.checked = chosen.includes(own);
  }

  find() {
    const [text, turn] = [this.search.value.trim(), ++this.searchTurn];
    const asksServer = !!text && !!this.control.options && this.control.complete === false;
    this.renderOptions(this.control);
    this.list.ariaBusy = String(asksServer);
    if (!asksServer) return;
    this.hint.textContent = word("Searching…", "正在搜索…");
    setTimeout(async () => {
      if (turn !== this.searchTurn) return;
      const found = await this.owner.searchOptions(this.control.name, text).catch((/** @type {Error} */ error) => ({ ...this.control, error: error.message }));
      if (turn !== this.searchTurn) return;
      this.list.ariaBusy = "false";
      this.renderOptions(found ?? this.control);
    }, SEARCH_DELAY_MS);
  }

  /**
   * The chosen values come first. They move only here, so that none jumps away from the pointer.
   * @param {Control} source
   */
  renderOptions(source) {
    const [chosen, text] = [readList(this.value), source.options ? this.search.value.trim().toLowerCase() : ""];
    const focused = [...this.boxes].find(([, box]) => box === document.activeElement);
    this.boxes.clear();
    this.list.replaceChildren();
    for (const value of new Set([...chosen, ...sortOptions(source).map(([own]) => own)])) {
      const label = findLabel(source, value);
      if (![label, value].some((own) => own?.toLowerCase().includes(text))) continue;
      const box = createElement("input", { type: "checkbox", checked: chosen.includes(value), tabIndex: this.boxes.size ? -1 : 0 });
      box.onchange = () => this.choose(writeList(box.checked ? [...readList(this.value), value] : readList(this.value).filter((own) => own !== value)));
      this.boxes.set(value, box);
      this.list.append(createElement("label", {}, box, label));
    }
    if (focused) (this.boxes.get(focused[0]) ?? this.search).focus();
    const hint = source.complete === false ? word("Type to find more.", "输入以查找更多。") : this.boxes.size ? "" : word("Nothing matches.", "没有匹配项。");
    this.hint.textContent = source.error ?? (source.options ? hint : "");
  }

  /** @param {string[]} values */
  addValues(values) {
    this.choose(writeList([...new Set([...readList(this.value), ...values.map((value) => value.trim()).filter(Boolean)])]));
    this.search.value = "";
    this.search.focus();
    this.find();
  }

  /** @param {KeyboardEvent} event */
  handleKey(event) {
    const stops = [this.search, ...this.boxes.values()];
    const [at, step] = [stops.findIndex((stop) => stop === event.target), { ArrowDown: 1, ArrowUp: -1 }[event.key]];
    if (at < 0 || event.isComposing) return;
    if (step) stops[at + step]?.focus();
    else if (event.key !== "Enter") return;
    else if (at) stops[at]?.click();
    else if (!this.control.options) this.add.click();
    else if (this.search.value && this.list.ariaBusy !== "true") stops[1]?.click();
    event.preventDefault();
  }
}

export class RangeField extends FilterField {
  fill() {
    const { type } = this.control;
    const createEnd = (/** @type {string} */ value) => createElement("input", { type, step: "any", value: type === "date" ? value.slice(0, 10) : value });
    const ends = readRange(this.value, this.owner.description.timezone);
    const [from, to] = [createEnd(ends[0]), createEnd(ends[1])];
    const createPreset = (/** @type {string} */ text) =>
      Object.assign(createButton(describeRange(text), () => this.finish(text)), { ariaPressed: String(text === this.value) });
    const form = createElement(
      "form",
      { className: "board-range" },
      ...(type === "date" ? PRESETS.map(createPreset) : []),
      createElement("label", {}, word("From", "从"), from),
      createElement("label", {}, word("To", "到"), to),
      createElement("footer", {}, this.clear, createElement("button", { className: "board-button" }, word("Apply", "应用"))),
    );
    from.oninput = () => (to.min = from.value);
    to.min = from.value;
    form.onsubmit = (event) => {
      event.preventDefault();
      // In "1...5" the server could not tell which end has the decimal point.
      this.finish(from.value === to.value ? from.value : `${from.value}..${to.value.replace(/^\./, "0.")}`);
    };
    /** @type {HTMLElement} */ (form.querySelector("[aria-pressed=true]") ?? form.elements[0]).autofocus = true;
    this.popover.replaceChildren(form);
  }
}
