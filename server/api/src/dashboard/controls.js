// The controls above a dashboard: one field for each parameter, chosen by its type and its OPTIONS, and the tabs.
import { word } from "../../../../functions/chart/src/write/page.js";
import { readValue } from "./address.js";
import { createButton, createElement } from "./dom.js";
import { RangeField, ValuesField, sortOptions } from "./filter_fields.js";
import { describeValue } from "./filter_values.js";

/** @import { Control } from "./address.js" */
/** @import { FilterField, FilterOwner } from "./filter_fields.js" */

/** A date field reports every typed digit of the year as a change. */
const TYPING_DELAY_MS = 400;

/** @type {[RegExp, string][]} */
const INPUT_TYPES = [
  [/[[\]]|\barray\b/, "text"],
  [/^date\b/, "date"],
  [/^timestamp/, "datetime-local"],
  [/^time\b/, "time"],
  [/^(smallint|integer|bigint|int[248]?|numeric|decimal|real|double|float[48]?)\b/, "number"],
];

/**
 * The choices of a control as values and labels; none if any value can be typed.
 * @param {Control} control
 * @returns {[string, string][] | undefined}
 */
function listChoices(control) {
  if (/^bool(ean)?$/i.test(control.type)) {
    return [
      ["true", word("Yes", "是")],
      ["false", word("No", "否")],
    ];
  }
  return control.options && sortOptions(control).map(([value, label]) => [value ?? "", label]);
}

/**
 * @param {Control} control
 * @param {[string, string][]} choices
 * @param {string} value
 * @returns {HTMLSelectElement}
 */
function createSelect(control, choices, value) {
  const options = choices.map(([choice, label]) => new Option(label, choice));
  if (control.default === null || !value) options.unshift(new Option(word("All", "全部"), ""));
  if (!options.some((option) => option.value === value)) options.push(new Option(value, value));
  return Object.assign(createElement("select", {}, ...options), { value });
}

/**
 * @param {Control} control
 * @param {string} value
 * @returns {HTMLInputElement}
 */
function createInput(control, value) {
  const type = INPUT_TYPES.find(([pattern]) => pattern.test(control.type.toLowerCase()))?.[1] ?? "text";
  const input = createElement("input", { type, placeholder: control.default === null ? word("All", "全部") : "" });
  if (type === "number") input.step = "any";
  if (type === "date") input.value = value.slice(0, 10);
  else if (type === "datetime-local") input.value = value.length === 10 ? `${value}T00:00` : value.replace(" ", "T").slice(0, 16);
  else input.value = value;
  // A field of a special type would hide a value that it cannot represent.
  if (value && !input.value) Object.assign(input, { type: "text", value });
  return input;
}

export class ControlBar {
  /** @type {Map<string, {element: HTMLElement, state: string, filter?: FilterField}>} */
  fields = new Map();

  /**
   * @param {FilterOwner} owner
   * @param {() => void} reset
   */
  constructor(owner, reset) {
    this.owner = owner;
    this.list = createElement("div", { className: "board-fields" });
    this.reset = createButton(word("Reset", "重置"), reset);
    this.reset.classList.add("board-reset");
    this.element = createElement("div", { className: "board-controls", role: "group", ariaLabel: word("Filters", "筛选") }, this.list, this.reset);
  }

  /**
   * Replaces only the fields that differ, so that the others keep their focus and what is being typed.
   * @param {Control[]} controls
   * @param {URLSearchParams} address
   * @param {boolean} canReset
   */
  render(controls, address, canReset) {
    const shown = controls.filter((control) => !control.fixed || readValue(address, control));
    if (shown.map((control) => control.name).join() !== [...this.fields.keys()].join()) {
      this.fields.clear();
      this.list.replaceChildren();
    }
    for (const control of shown) {
      const [value, old] = [readValue(address, control), this.fields.get(control.name)];
      const state = JSON.stringify([control, value]);
      if (control.binding && !control.fixed) this.placeFilter(control, value);
      else if (old?.state !== state) this.placeField(control, value, state, old?.element);
      this.fields.get(control.name)?.element.classList.toggle("board-active", !control.fixed && address.has(control.name));
    }
    this.reset.hidden = !canReset;
    this.element.hidden = !shown.length;
  }

  /**
   * @param {Control} control
   * @param {string} value
   */
  placeFilter(control, value) {
    const [old, state] = [this.fields.get(control.name), JSON.stringify([control.binding, control.label])];
    const filter = (old?.state === state && old.filter) || new (control.binding === "values" ? ValuesField : RangeField)(this.owner, control);
    filter.update(control, value);
    if (filter === old?.filter) return;
    this.fields.set(control.name, { element: filter.element, state, filter });
    if (old) old.element.replaceWith(filter.element);
    else this.list.append(filter.element);
  }

  /**
   * @param {Control} control
   * @param {string} value
   * @param {string} state
   * @param {HTMLElement | undefined} old
   */
  placeField(control, value, state, old) {
    const focused = old?.contains(document.activeElement) ? document.activeElement : null;
    const isInUse = (focused instanceof HTMLInputElement || focused instanceof HTMLSelectElement) && focused.value === value;
    const element = old && isInUse ? old : this.createField(control, value);
    this.fields.set(control.name, { element, state: element === old ? "" : state });
    if (element === old) return;
    if (old) old.replaceWith(element);
    else this.list.append(element);
    if (focused) /** @type {HTMLElement | null} */ (element.querySelector("input, select"))?.focus();
  }

  /**
   * @param {Control} control
   * @param {string} value
   * @returns {HTMLElement}
   */
  createField(control, value) {
    const field = createElement("label", { className: "board-field" }, createElement("span", {}, control.label));
    if (control.fixed) {
      const text = describeValue(control, value);
      field.append(createElement("input", { value: text, title: text, readOnly: true, ariaLabel: control.label }));
      return field;
    }
    const choices = listChoices(control);
    const input = choices && control.complete !== false ? createSelect(control, choices, value) : createInput(control, value);
    input.ariaLabel = control.label;
    field.append(input);
    if (choices && input instanceof HTMLInputElement) {
      const id = `board-options-${encodeURIComponent(control.name)}`;
      input.setAttribute("list", id);
      field.append(createElement("datalist", { id }, ...choices.map(([choice, label]) => new Option(label, choice))));
    }
    if (control.error) field.append(createElement("small", {}, control.error));
    let timer = 0;
    input.onchange = () => {
      clearTimeout(timer);
      const delay = input.type.startsWith("date") ? TYPING_DELAY_MS : 0;
      if (input instanceof HTMLInputElement && input.validity.badInput) return;
      timer = window.setTimeout(() => this.owner.setValues(new Map([[control.name, input.value || null]])), delay);
    };
    return field;
  }
}

export class TabBar {
  /** @type {string[]} */
  names = [];
  /** @type {HTMLButtonElement[]} */
  buttons = [];

  /**
   * @param {HTMLElement} content What the selected tab shows.
   * @param {(name: string) => void} select
   */
  constructor(content, select) {
    this.content = content;
    this.select = select;
    const onkeydown = (/** @type {KeyboardEvent} */ event) => this.moveFocus(event);
    this.element = createElement("div", { className: "board-tabs", role: "tablist", ariaLabel: word("Tabs of the dashboard", "仪表板的标签页"), onkeydown });
  }

  /**
   * @param {string[]} names
   * @param {string | undefined} selected
   */
  render(names, selected) {
    const hadFocus = this.element.contains(document.activeElement);
    if (JSON.stringify(names) !== JSON.stringify(this.names)) {
      this.names = names;
      this.buttons = names.map((name) => Object.assign(createButton(name, () => this.select(name)), { role: "tab", ariaControlsElements: [this.content] }));
      this.element.replaceChildren(...this.buttons);
    }
    this.buttons.forEach((button, n) => {
      const isSelected = names[n] === selected;
      Object.assign(button, { ariaSelected: String(isSelected), tabIndex: isSelected ? 0 : -1 });
      if (isSelected && hadFocus) button.focus({ preventScroll: true });
    });
    this.element.hidden = !names.length;
    Object.assign(this.content, { role: names.length ? "tabpanel" : null, ariaLabel: selected ?? null });
  }

  /** @param {KeyboardEvent} event */
  moveFocus(event) {
    const from = this.buttons.findIndex((button) => button === event.target);
    const to = { ArrowLeft: from - 1, ArrowRight: (from + 1) % this.names.length, Home: 0, End: -1 }[event.key];
    // Alt and an arrow key move through the browser's history.
    if (to === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    this.select(this.names.at(to) ?? "");
  }
}
