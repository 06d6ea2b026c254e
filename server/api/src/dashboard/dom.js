// Helpers for building the page. Text from users only ever becomes text nodes and attribute values.

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {(Node | string)[]} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function createElement(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/**
 * @param {string} text
 * @param {() => void} onclick
 * @returns {HTMLButtonElement}
 */
export function createButton(text, onclick) {
  return createElement("button", { type: "button", className: "board-button", onclick }, text);
}

/**
 * An empty figure that reserves the room of a picture.
 * @param {number} height
 * @returns {HTMLElement}
 */
export function createPlaceholder(height) {
  const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
  svg.style.height = `${height}px`;
  svg.ariaHidden = "true";
  return createElement("figure", { className: "board-placeholder" }, svg);
}

/**
 * Finds an element in a page that the server has returned. No script of that page runs.
 * @param {string} html
 * @param {string} selector
 * @returns {HTMLElement}
 */
export function extractElement(html, selector) {
  // Under a strict policy, merely parsing the page's style sheet would be reported as a violation.
  const body = html.slice(Math.max(0, html.indexOf("<body>")));
  const found = new DOMParser().parseFromString(body.replace(/<section style="[^"]*">/, "<section>"), "text/html").querySelector(selector);
  if (!(found instanceof HTMLElement)) throw new Error(`the response has no ${selector}`);
  return found;
}
