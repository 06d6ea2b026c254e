// Starts the page at /dashboards/{tenant}/{name}.
import { View } from "../../../../functions/chart/src/write/page.js";
import { Board } from "./board.js";

/** @import { Host } from "./board.js" */

function startPage() {
  const main = document.querySelector("main");
  const description = document.querySelector("template")?.dataset.dashboard;
  const place = /^(.*)\/dashboards\/([^/]+)\/[^/]+$/.exec(location.pathname);
  if (!main || !description || !place || !/^https?:$/.test(location.protocol)) {
    // A saved file still has its tooltips.
    for (const section of document.querySelectorAll("section")) if (section.querySelector("figure")) new View(section).adopt();
    return;
  }
  const [, prefix, tenant] = place;
  const readAddress = () => new URLSearchParams(location.search);
  /** @type {Host} */
  const host = {
    path: location.pathname,
    socketPath: `${prefix}/ws/${tenant}`,
    options: {},
    // A relative URL would inherit a password from the page's own, which fetch refuses.
    fetch: (url) => fetch(location.origin + url, { cache: "no-cache" }),
    describeCredential: () => ({}),
    navigate(address, replace) {
      history[replace ? "replaceState" : "pushState"](null, "", String(address) ? `?${address}` : location.pathname);
      board.setAddress(address);
    },
    openDashboard: (name, address) => location.assign(`./${encodeURIComponent(name)}.html?${address}`),
  };
  /** @type {HTMLElement[]} Only those of the selected tab. */
  const figures = [];
  for (const figure of main.querySelectorAll("figure")) figures[Number(figure.closest("section")?.dataset.panel)] = figure;
  for (const part of main.querySelectorAll(":scope > :not(h1)")) part.remove();
  const board = new Board(main, host, JSON.parse(description), readAddress(), figures);
  addEventListener("popstate", () => board.setAddress(readAddress()));
}

startPage();
