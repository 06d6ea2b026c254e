import type { JSX } from "preact";

/** Strokes on a grid of 24 by 24. */
const PATHS = {
  home: "M4 11l8-7 8 7v9h-5v-6H9v6H4z",
  sql: "M3 5h18v14H3zM7 10l3 2.5L7 15M13 15h4",
  tables: "M3 5h18v14H3zM3 10h18M3 14.5h18M9 10v9",
  sources: "M9 3v5M15 3v5M6 8h12v4a6 6 0 01-12 0zM12 18v3",
  explore: "M12 21a9 9 0 100-18 9 9 0 000 18zM15.5 8.5l-2 5-5 2 2-5z",
  dashboards: "M4 4h7v9H4zM14 4h6v5h-6zM14 12h6v8h-6zM4 16h7v4H4z",
  reports: "M6 3h8l5 5v13H6zM14 3v5h5M9.5 13h6M9.5 17h6",
  segments: "M9 11a3.5 3.5 0 100-7 3.5 3.5 0 000 7zM3 20a6 6 0 0112 0M16 4.5a3.5 3.5 0 010 6M18 15a6 6 0 013 5",
  campaigns: "M21 3L3 10.5l7 3.5 3.5 7zM21 3L10 14",
  models: "M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9",
  alerts: "M6 10a6 6 0 0112 0v4l2 3H4l2-3zM10 20.5h4",
  schedules: "M12 21a9 9 0 100-18 9 9 0 000 18zM12 7v5l3.5 2",
  admin: "M12 3l8 3v6c0 4.5-3.5 7.5-8 9-4.5-1.5-8-4.5-8-9V6zM9 12l2 2 4-4",
  account: "M12 12a4 4 0 100-8 4 4 0 000 8zM5 21a7 6 0 0114 0",
  chart: "M4 4v16h16M9 16v-4M13.5 16V8M18 16v-6",
  settings: "M4 7h9M17 7h3M4 17h3M11 17h9M15 9a2 2 0 100-4 2 2 0 000 4zM9 19a2 2 0 100-4 2 2 0 000 4z",
  search: "M11 18a7 7 0 100-14 7 7 0 000 14zM16 16l5 5",
  menu: "M4 6h16M4 12h16M4 18h16",
  more: "M5 11.5v1M12 11.5v1M19 11.5v1",
  close: "M6 6l12 12M18 6L6 18",
  plus: "M12 5v14M5 12h14",
  check: "M5 12.5l4.5 4.5L19 7",
  play: "M7 4.5v15l12-7.5z",
  pause: "M8 5v14M16 5v14",
  stop: "M6 6h12v12H6z",
  edit: "M4 20l1-4L16 5l3 3L8 19zM14 7l3 3",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  download: "M12 4v11M7 11l5 5 5-5M4 20h16",
  upload: "M12 16V5M7 9l5-5 5 5M4 20h16",
  refresh: "M20 12a8 8 0 11-2.5-5.8L20 8.5M20 4v4.5h-4.5",
  share: "M14 4h6v6M20 4l-9 9M18 14v6H4V6h6",
  filter: "M4 5h16l-6 8v6l-4-2v-4z",
  mail: "M3 5h18v14H3zM3 7l9 6 9-6",
  warning: "M12 4l9.5 16h-19zM12 10v4M12 17v.1",
  info: "M12 21a9 9 0 100-18 9 9 0 000 18zM12 11v5M12 8v.1",
  shop: "M5 8h14l1 12H4zM9 11V7a3 3 0 016 0v4",
  star: "M12 3l3 6 6 1-4.5 4.5L17.5 21 12 18l-5.5 3 1-6.5L3 10l6-1z",
  folder: "M3 5h6l2 3h10v11H3z",
  up: "M6 15l6-6 6 6",
  down: "M6 9l6 6 6-6",
  left: "M15 6l-6 6 6 6",
  right: "M9 6l6 6-6 6",
  logo: "M4 17l5-6 4 3.5L20 6",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): JSX.Element {
  return (
    <svg class={`icon icon-${name}`} viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
