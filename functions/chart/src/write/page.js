// Each section holds a picture that the server has drawn. Nothing is drawn here: for another width, another range or newer
// rows the page's own address is asked again, and the picture is exchanged.
const served = /^https?:$/.test(location.protocol) && /\/(charts|dashboards)\//.test(location.pathname);
export const word = (en, zh) => (document.documentElement.lang.startsWith("zh") ? zh : en);
const add = (parent, tag, properties) => parent.appendChild(Object.assign(document.createElement(tag), properties));

export class View {
  served = served; // it can be drawn again
  hidden = new Set(); // series that were switched off
  range = null; // of x, while it is zoomed
  brush = null; // where a drag has begun
  at = -1; // the stop that the arrow keys are at
  asked = 0;

  constructor(section) {
    this.section = Object.assign(section, { tabIndex: 0 });
    this.cursor = add(section, "div", { className: "cursor", hidden: true });
    this.tip = add(section, "div", { className: "tip", hidden: true, role: "status" });
    this.note = add(section, "p", { className: "note" });
    const nav = add(section, "nav");
    const button = (textContent, onclick) => add(nav, "button", { textContent, onclick });
    this.reset = button(word("Reset zoom", "还原"), () => this.zoom(null));
    button(word("Copy PNG", "复制图片"), () => this.copy("image/png", "png", this.png()));
    button(word("Copy CSV", "复制数据"), () => this.copy("text/plain", "csv", new Blob([this.chart.csv], { type: "text/plain" })));
    section.onpointermove = (event) => this.move(event);
    section.onpointerdown = (event) => this.press(event);
    section.onpointerup = (event) => this.release(event);
    section.onpointerleave = (event) => event.pointerType === "mouse" && this.clear();
    section.onpointercancel = section.onblur = () => this.clear();
    section.ondblclick = () => this.zoom(null);
    section.onkeydown = (event) => this.key(event);
  }

  watch() {
    const section = this.section;
    this.adopt();
    if (!this.served) return;
    new ResizeObserver(() => {
      clearTimeout(this.resizing);
      if (Math.abs(this.scale() - 1) > 0.05) this.resizing = setTimeout(() => this.load(), 100);
    }).observe(section);
    const seconds = +section.dataset.refresh;
    const again = () => setTimeout(async () => (document.hidden || this.brush || (await this.load()), again()), seconds * 1000);
    if (seconds) again();
  }

  adopt() {
    this.figure = this.section.querySelector("figure");
    this.svg = this.figure.querySelector("svg");
    this.chart = { panels: [], series: [], warnings: [], ...JSON.parse(this.figure.dataset.chart ?? "{}") };
    this.note.textContent = this.chart.warnings.join("\n");
    this.reset.hidden = !this.range;
    this.section.classList.toggle("zoomed", !!this.range);
    for (const item of this.svg.querySelectorAll("[data-series],[data-key]")) {
      item.classList.toggle("off", this.hidden.has(this.chart.series[item.dataset.series ?? item.dataset.key][0]));
    }
  }

  async load() {
    const url = new URL(location.pathname + location.search, location.origin);
    const turn = ++this.asked;
    const wanted = { w: Math.max(100, this.section.clientWidth), panel: this.section.dataset.panel, x0: this.range?.[0], x1: this.range?.[1] };
    url.searchParams.delete("width");
    for (const [name, value] of Object.entries(wanted)) if (value !== undefined) url.searchParams.set(name, value);
    try {
      const response = await fetch(url, { cache: "no-cache" });
      const text = await response.text();
      if (turn !== this.asked) return;
      if (!response.ok) throw new Error(JSON.parse(text).error.message);
      if (text !== this.text) this.figure.replaceWith(new DOMParser().parseFromString(text, "text/html").querySelector("figure"));
      this.text = text;
      this.section.classList.remove("stale");
      this.adopt();
    } catch (error) {
      this.section.classList.add("stale");
      this.note.textContent = word("Not up to date: ", "未能更新：") + error.message;
    }
  }

  scale = () => this.section.clientWidth / this.svg.viewBox.baseVal.width;

  // In the pixels of the picture, and the panel that is there.
  place({ clientX, clientY }) {
    const box = this.svg.getBoundingClientRect();
    const [x, y] = [(clientX - box.left) / this.scale(), (clientY - box.top) / this.scale()];
    return { x, y, panel: this.chart.panels.find(({ area }) => x >= area[0] - 4 && y >= area[1] && x <= area[2] + 4 && y <= area[3]) };
  }

  move(event) {
    const { x, y, panel } = this.place(event);
    if (this.brush) return this.mark(this.brush.panel, this.brush.x, x);
    this.clear();
    if (event.target.dataset.tip) this.tell(x, y, event.target.dataset.tip);
    else if (panel) this.cross(panel, x, y);
  }

  press(event) {
    this.move(event);
    const place = this.place(event);
    if (event.target.dataset.key) this.toggle(event.target.dataset.key);
    else if (this.served && place.panel?.stops && event.button === 0) this.brush = place;
  }

  release(event) {
    const [brush, { x }] = [this.brush, this.place(event)];
    this.brush = null;
    if (brush && Math.abs(x - brush.x) > 6) this.zoom(brush.panel, Math.min(x, brush.x), Math.max(x, brush.x));
  }

  key(event) {
    const panel = this.chart.panels[0];
    const step = { ArrowLeft: -1, ArrowRight: 1, Home: -1e9, End: 1e9 }[event.key];
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (step) this.walk(step * (event.shiftKey ? 10 : 1));
    else if (event.key === "Escape") this.zoom(null);
    else if (this.chart.series[event.key - 1]) this.toggle(event.key - 1);
    else if (event.key === "+" && this.served && panel?.stops) {
      const [quarter, x] = [(panel.area[2] - panel.area[0]) / 4, this.cursor.hidden ? (panel.area[0] + panel.area[2]) / 2 : this.x];
      this.zoom(panel, x - quarter, x + quarter);
    } else return;
    event.preventDefault();
  }

  walk(step) {
    const places = (panel) => [...new Set(panel.spots.map((spot) => spot[0]))].sort((a, b) => a - b);
    const lines = this.chart.panels.flatMap((panel) => places(panel).map((x) => () => this.cross(panel, x, panel.area[1])));
    const marks = [...this.svg.querySelectorAll("[data-tip]:not(.off)")].map((mark) => () => {
      const box = mark.getBBox();
      this.tell(box.x + box.width / 2, box.y + box.height / 2, mark.dataset.tip);
    });
    const stops = lines.concat(marks);
    this.at = Math.max(0, Math.min(stops.length - 1, this.at + step));
    this.clear();
    stops[this.at]?.();
  }

  // The values of all series at the x that is nearest.
  cross(panel, x, y) {
    const spots = panel.spots.filter((spot) => !this.hidden.has(this.chart.series[spot[1]][0]));
    if (!spots.length) return;
    const nearest = spots.reduce((a, b) => (Math.abs(b[0] - x) < Math.abs(a[0] - x) ? b : a));
    this.x = nearest[0];
    this.mark(panel, this.x, this.x);
    this.tell(this.x, y, nearest[2], spots.filter((spot) => spot[0] === this.x).slice(0, 12));
  }

  mark({ area }, from, to) {
    const box = { left: Math.min(from, to), top: area[1], width: Math.abs(to - from), height: area[3] - area[1] };
    for (const side in box) this.cursor.style[side] = box[side] * this.scale() + "px";
    this.cursor.hidden = false;
  }

  tell(x, y, heading, spots = []) {
    Object.assign(this.tip, { textContent: heading.trim(), hidden: false });
    for (const [, series, , value] of spots) {
      const [name, color] = this.chart.series[series];
      add(this.tip, "span", { textContent: "\n● " }).style.color = color;
      this.tip.append(`${name}: ${value}`);
    }
    const [left, width] = [x * this.scale(), this.tip.offsetWidth];
    this.tip.style.left = Math.max(0, left + 12 + width > this.section.clientWidth ? left - 12 - width : left + 12) + "px";
    this.tip.style.top = Math.max(0, y * this.scale() - this.tip.offsetHeight - 8) + "px";
  }

  clear() {
    this.tip.hidden = this.cursor.hidden = true;
    this.brush = null;
  }

  toggle(series) {
    const [name] = this.chart.series[series];
    if (!this.hidden.delete(name)) this.hidden.add(name);
    this.adopt();
  }

  // A panel has the values of x at evenly spaced pixels.
  zoom(panel, ...pixels) {
    const value = (x) => {
      const { area, stops, time } = panel;
      const place = Math.max(0, Math.min(1, (x - area[0]) / (area[2] - area[0]))) * (stops.length - 1);
      const below = Math.min(stops.length - 2, Math.floor(place));
      const between = stops[below] + (stops[below + 1] - stops[below]) * (place - below);
      return time ? new Date(between / 1000).toISOString() : between;
    };
    this.clear();
    if (!panel && !this.range) return;
    this.range = panel && pixels.map(value);
    this.load();
  }

  async png() {
    const shown = this.svg.cloneNode(true);
    shown.querySelectorAll(".off").forEach((item) => item.remove());
    const image = Object.assign(new Image(), { src: "data:image/svg+xml," + encodeURIComponent(new XMLSerializer().serializeToString(shown)) });
    await image.decode();
    const canvas = Object.assign(document.createElement("canvas"), { width: 2 * image.width, height: 2 * image.height });
    canvas.getContext("2d").drawImage(image, 0, 0, canvas.width, canvas.height);
    return new Promise((resolve) => canvas.toBlob(resolve));
  }

  // A page that came without TLS has no clipboard: it is saved as a file then.
  async copy(type, extension, blob) {
    try {
      await navigator.clipboard.write([new ClipboardItem({ [type]: blob })]);
      this.tell(this.svg.viewBox.baseVal.width, 64, word("Copied", "已复制"));
    } catch {
      Object.assign(document.createElement("a"), { href: URL.createObjectURL(await blob), download: `chart.${extension}` }).click();
    }
  }
}
