// The state of a dashboard is its query string: one argument for each parameter, and `drill.N` for the clicks on panel N.
// Arguments that start with `view.` are the page's own: its tab, and the views of its tables. No request has them.

/**
 * @typedef {object} Control
 * @property {string} name
 * @property {string} label
 * @property {string} type
 * @property {"values" | "range"} [binding] Set for a column filter.
 * @property {string | null} default
 * @property {boolean} fixed The signature does not let the viewer change it.
 * @property {(string | null)[][]} [options] Each is a value and perhaps a label.
 * @property {boolean} [complete] The options are not cut off.
 * @property {boolean} [ordered]
 * @property {string[]} [depends_on] The parameters that its options depend on.
 * @property {string} [error]
 *
 * @typedef {object} Click
 * @property {"SET" | "OPEN CHART" | "OPEN DASHBOARD" | "REPLACE WITH"} action
 * @property {[string, string][]} arguments Each is a parameter and the source of its value.
 * @property {{name: string, parameters: string[]}} [dashboard]
 *
 * @typedef {{chart: string, parameters: string[], reads: string[], partly?: string[], click: Click | null}} Step `reads` has the parameters that its query uses, and `partly` those of them that miss some of its rows.
 *
 * @typedef {object} Description What the server reports about a dashboard.
 * @property {string} name
 * @property {string} title
 * @property {string} role
 * @property {string} timezone
 * @property {boolean} live
 * @property {number} refresh_seconds
 * @property {string[] | null} free Null unless the address is signed.
 * @property {string | null} logo A data URI.
 * @property {string | null} accent
 * @property {Control[]} controls
 * @property {{tab: string | null, height: number, panels: {share: number, steps?: Step[], html?: string}[]}[]} rows A text tile has `html` instead of `steps`.
 */

const DRILL_PREFIX = "drill.";
const VIEW_PREFIX = "view.";
export const TAB_ARGUMENT = "view.tab";
/** `view.sort.N` becomes `table_sort` in the requests of panel N, and so on. */
const TABLE_CHOICES = ["sort", "offset", "pivot"];

/**
 * @param {URLSearchParams} address
 * @returns {URLSearchParams}
 */
export function removeView(address) {
  return new URLSearchParams([...address].filter(([name]) => !name.startsWith(VIEW_PREFIX)));
}

/**
 * @param {{tab?: string | null}[]} rows
 * @returns {string[]} Empty for a dashboard without tabs.
 */
export function listTabs(rows) {
  return [...new Set(rows.flatMap(({ tab }) => tab ?? []))];
}

/**
 * The arguments that the viewer's choices add to the requests of a table.
 * @param {URLSearchParams} address
 * @param {number} panel
 * @returns {Map<string, string | number>}
 */
export function readTable(address, panel) {
  const options = new Map();
  for (const choice of TABLE_CHOICES) {
    const value = address.get(`${VIEW_PREFIX}${choice}.${panel}`);
    if (value === null) continue;
    if (choice === "pivot") options.set("table_pivot", value);
    else if (/^-?\d+$/.test(value)) options.set(`table_${choice}`, Number(value));
  }
  return options;
}

/**
 * @param {URLSearchParams} address
 * @param {number} panel
 * @param {Map<string, string | number>} options
 * @returns {URLSearchParams}
 */
export function writeTable(address, panel, options) {
  const changed = new URLSearchParams(address);
  for (const choice of TABLE_CHOICES) {
    const [name, value] = [`${VIEW_PREFIX}${choice}.${panel}`, options.get(`table_${choice}`)];
    if (value === undefined) changed.delete(name);
    else changed.set(name, String(value));
  }
  return changed;
}

/**
 * The values of each click that has led to the chart that a panel shows.
 * @param {URLSearchParams} address
 * @param {number} panel
 * @param {Step[]} steps
 * @returns {string[][]}
 */
export function readDrill(address, panel, steps) {
  try {
    /** @type {string[][]} */
    const clicks = JSON.parse(address.get(DRILL_PREFIX + panel) ?? "[]");
    const isValid = clicks.length < steps.length && clicks.every((values) => Array.isArray(values));
    return isValid ? clicks : [];
  } catch {
    return [];
  }
}

/**
 * @param {URLSearchParams} address
 * @param {number} panel
 * @param {string[][]} clicks
 * @returns {URLSearchParams}
 */
export function writeDrill(address, panel, clicks) {
  const changed = new URLSearchParams(address);
  if (clicks.length) changed.set(DRILL_PREFIX + panel, JSON.stringify(clicks));
  else changed.delete(DRILL_PREFIX + panel);
  return changed;
}

/**
 * @param {URLSearchParams} address
 * @returns {URLSearchParams}
 */
export function removeDrills(address) {
  return new URLSearchParams([...address].filter(([name]) => !name.startsWith(DRILL_PREFIX)));
}

/**
 * The value of a parameter; empty for NULL.
 * @param {URLSearchParams} address
 * @param {Control} control
 * @returns {string}
 */
export function readValue(address, control) {
  return address.get(control.name) ?? control.default ?? "";
}

/**
 * Sets parameters; null restores the default. A parameter whose options depend on a changed one is reset.
 * @param {URLSearchParams} address
 * @param {Control[]} controls
 * @param {Map<string, string | null>} values
 * @returns {URLSearchParams}
 */
export function writeValues(address, controls, values) {
  const [changed, pending] = [new URLSearchParams(address), new Map(values)];
  for (const [name, value] of pending) {
    if (value === null) changed.delete(name);
    else changed.set(name, value);
    for (const control of controls) {
      if (control.depends_on?.includes(name) && !pending.has(control.name)) pending.set(control.name, null);
    }
  }
  return changed;
}
