// The types of page.js, for the scripts that extend it.

/** The raw values of a mark, by channel or column. */
export type Values = Record<string, string | undefined>;

/** A point of a line: pixel x, series, x as text, y as text, pixel y, raw values. */
export type Spot = [number, number, string, string, number, Values];

/** The room between the axes of one facet. */
export interface PlotArea {
  area: [number, number, number, number];
  spots: Spot[];
}

/** One page of a chart that is a table. */
export interface TableData {
  columns: { name: string; numeric: boolean; pivotable: boolean }[];
  rows: string[][];
  /** For each column that has bars, their lengths from -1 to 1. */
  shares: (number[] | null)[];
  raw: Values[];
  offset: number;
  page_rows: number;
  total: number;
  /** The number of a column from 1, negative if descending, or 0. */
  sort: number;
  pivot: string | null;
  pivots: string[];
}

/** The attribute `data-chart` of a figure. */
export interface ChartData {
  title?: string;
  subtitle?: string;
  table?: TableData;
  panels: PlotArea[];
  series: [string, string][];
  /** The channel of each column. */
  columns?: Record<string, string>;
  warnings: string[];
}

/** Picks a text by the language of the document. */
export function word(en: string, zh: string): string;

/** Tooltips, hidden series and zoom for the figure in a section. */
export class View {
  constructor(section: HTMLElement);
  served: boolean;
  hidden: Set<string>;
  range: (string | number)[] | null;
  brush: object | null;
  at: number;
  asked: number;
  x: number;
  section: HTMLElement;
  figure: HTMLElement;
  svg: SVGSVGElement;
  tip: HTMLElement;
  note: HTMLElement;
  chart: ChartData;
  scale: () => number;
  adopt(): void;
  load(): Promise<void>;
  move(event: PointerEvent): void;
  press(event: PointerEvent): void;
  key(event: KeyboardEvent): void;
  walk(step: number): void;
  cross(panel: PlotArea, x: number, y: number): void;
  tell(x: number, y: number, heading: string, spots?: Spot[]): void;
  clear(): void;
}
