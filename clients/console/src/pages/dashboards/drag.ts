// Follows a mouse, a finger or a pen while it drags, and finds where a tile would land.

import type { RowInfo } from "./catalog.ts";
import { type Place, hasRoom } from "./tiles.ts";

/** A shorter movement is a click. */
const THRESHOLD_PX = 4;
/** The page scrolls while the pointer is this near to the top or bottom of the window. */
const SCROLL_ZONE_PX = 56;
/** This near to the top or bottom of a row, a tile starts a new one. */
const ROW_EDGE_PX = 20;

export interface Pointer {
  /** In the window. */
  x: number;
  y: number;
  /** From the start, on the page. */
  right: number;
  down: number;
}

/** `finish` gets the last result of `move`, or nothing after a click, Escape or an interruption. */
export function trackDrag<T>(start: PointerEvent, move: (pointer: Pointer) => T, finish: (result?: T) => void): void {
  if (start.button !== 0 || !start.isPrimary) return;
  const controller = new AbortController();
  const { signal } = controller;
  const handle = start.currentTarget as HTMLElement;
  const startY = start.clientY + scrollY;
  let last: PointerEvent | undefined;
  let result: T | undefined;
  const report = (event: PointerEvent): void => {
    const [x, y] = [event.clientX, event.clientY];
    const [right, down] = [x - start.clientX, y + scrollY - startY];
    if (!last && Math.hypot(right, down) < THRESHOLD_PX) return;
    last = event;
    result = move({ x, y, right, down });
  };
  const end = (kept?: T): void => {
    controller.abort();
    clearInterval(timer);
    finish(kept);
  };
  const timer = setInterval(() => {
    if (!handle.isConnected) return end();
    const excess = last && Math.min(0, last.clientY - SCROLL_ZONE_PX) + Math.max(0, last.clientY - innerHeight + SCROLL_ZONE_PX);
    if (!excess) return;
    scrollBy(0, excess / 3);
    report(last!);
  }, 16);
  handle.setPointerCapture(start.pointerId);
  handle.addEventListener("pointermove", report, { signal });
  handle.addEventListener("pointerup", () => end(result), { signal });
  handle.addEventListener("pointercancel", () => end(), { signal });
  addEventListener("keydown", ({ key }) => key === "Escape" && end(), { signal });
}

export interface Drop extends Place {
  /** The line that marks it, in the window. */
  line: Record<"left" | "top" | "width" | "height", number>;
}

function markDrop(place: Place, { left, top, right, bottom, width, height }: DOMRect, isAcross: boolean, isAfter: boolean): Drop {
  const line = isAcross ? { left, width, top: isAfter ? bottom + 5 : top - 9, height: 4 } : { top, height, left: isAfter ? right + 5 : left - 9, width: 4 };
  return { ...place, line };
}

export function findDrop(layout: HTMLElement, rows: RowInfo[], originRow: number, { x, y }: Pointer): Drop {
  const elements = [...layout.querySelectorAll(".dashboards-row")];
  const boxes = elements.map((element) => element.getBoundingClientRect());
  const row = boxes.findIndex(({ bottom }) => y < bottom - ROW_EDGE_PX);
  if (row < 0) return markDrop({ row: rows.length, position: null }, boxes.at(-1)!, true, true);
  if (y < boxes[row].top + (row === originRow ? 0 : ROW_EDGE_PX) || (row !== originRow && !hasRoom(rows[row]))) {
    return markDrop({ row, position: null }, boxes[row], true, false);
  }
  const isStacked = getComputedStyle(elements[row]).flexDirection === "column";
  const tiles = [...elements[row].querySelectorAll(".dashboards-tile")].map((element) => element.getBoundingClientRect());
  const position = tiles.filter((tile) => (isStacked ? tile.top + tile.height / 2 < y : tile.left + tile.width / 2 < x)).length;
  return markDrop({ row, position }, tiles[position] ?? tiles.at(-1), isStacked, position === tiles.length);
}

const ARROWS: Record<string, number[] | undefined> = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

/** The keyboard's way to drag: `step` gets the direction to the right and downwards. */
export function handleArrow(event: KeyboardEvent, step: (direction: number[]) => void): void {
  const direction = ARROWS[event.key];
  if (!direction || event.altKey || event.metaKey) return;
  event.preventDefault();
  step(direction);
}
