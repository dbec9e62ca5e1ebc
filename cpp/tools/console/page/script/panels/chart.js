// Draws throughput and latency over time, with marks for faults and failovers.
import {atMost, h} from "../elements.js";
import {format, formatMs, formatShort} from "../words.js";

const HISTORY_MS = 120_000;   // what the chart can show

const CHART = {top: 36, bottom: 20, margin: 52};       // room for the labels of marks, time and scales
const WINDOWS = {30_000: "30 s", [HISTORY_MS]: "2 min"};
const FAILOVER_WIDTH_MIN = 16;                         // pixels; after a kill it takes some milliseconds
const PEAK_MS_MIN = 100;                               // the slowest write is named from here on

export class ChartPanel {
  #samples = [];
  #marks = [];
  #workloadStart = Infinity;
  #cursor = null;
  #rate = h("b");
  #latency = h("b");
  #note = h("span");
  #window = h("select", {"aria-label": "Time shown", onchange: () => this.#draw()},
              ...Object.entries(WINDOWS).map(([value, name]) => h("option", {value}, name)));
  #svg = h("svg", {role: "img", "aria-label": "Throughput and latency",
                   onpointermove: event => this.#point(event.offsetX), onpointerleave: () => this.#point(null)});
  view = h("section", {class: "chart"}, this.#window, this.#svg,
           h("p", {}, this.#rate, "writes/s"), h("p", {}, this.#latency, this.#note));

  workload({on, time}) { this.#workloadStart = on ? time : Infinity; }
  mark(event) { this.#marks.push(event); this.#update(); }
  sample(event) {
    this.#samples.push({...event, isOutage: !event.writes && event.time > this.#workloadStart + 2000});
    for (const list of [this.#samples, this.#marks]) while (list[0]?.time < event.time - HISTORY_MS) list.shift();
    this.#update();
  }

  #update = atMost(200, () => this.#draw());
  #point(x) { this.#cursor = x; this.#draw(); }

  #draw() {
    if (!this.#samples.length) return;
    const span = Number(this.#window.value), now = Math.max(this.#samples.at(-1).time, this.#marks.at(-1)?.time ?? 0);
    const samples = this.#samples.filter(({time}) => time >= now - span), cursor = this.#cursor;
    if (!samples.length) return;
    const width = this.#svg.clientWidth - CHART.margin, height = this.#svg.clientHeight - CHART.bottom;
    const half = (height - CHART.top) / 2, x = time => width * (1 - (now - time) / span);
    const most = niceCeiling(Math.max(10, ...samples.map(({writes}) => writes)));
    const rateY = value => CHART.top + half - (half - 16) * value / most;
    const latencyY = ms => height - (half - 16) * Math.log10(Math.min(Math.max(ms, 1), 10_000)) / 4;
    const label = (at, y, text, anchor = "start") => h("text", {x: at, y, "text-anchor": anchor}, text);
    const grid = (y, text) =>
      [h("line", {class: "grid", x1: 0, x2: width, y1: y, y2: y}), label(width + 8, y + 4, text)];
    const line = (name, y) => h("path", {class: name, d: samples.map((sample, i) => {
      const pen = samples[i - 1]?.[name] == null ? "M" : "L";                              // a null leaves a gap
      return sample[name] === null ? "" : `${pen}${x(sample.time).toFixed(1)} ${y(sample[name]).toFixed(1)}`;
    }).join("")});
    const outages = samples.map(({time, isOutage}, i) => !isOutage || !i ? ""
      : `M${Math.round(x(samples[i - 1].time))} ${CHART.top}V${height}H${Math.round(x(time))}V${CHART.top}Z`).join("");
    const shown = cursor === null ? samples.at(-1) : samples.findLast(({time}) => x(time) <= cursor) ?? samples[0];
    const at = x(shown.time), ago = `${Math.round((now - shown.time) / 1000)} s ago`;
    this.#svg.replaceChildren(
      h("path", {class: "outage", d: outages}), ...grid(rateY(0), "0"), ...grid(rateY(most), `${formatShort(most)}/s`),
      ...grid(latencyY(1), "1 ms"), ...grid(latencyY(100), "100 ms"), ...grid(latencyY(10_000), "10 s"),
      ...this.#drawMarks(x, width, height), line("writes", rateY), line("max_ms", latencyY), line("p50_ms", latencyY),
      ...this.#drawPeak(samples, x, latencyY, width),
      ...cursor === null ? [label(0, height + 16, `${WINDOWS[span]} ago`), label(width, height + 16, "now", "end")]
        : [h("line", {class: "cursor", x1: at, x2: at, y1: CHART.top, y2: height}),
           label(at, height + 16, ago, cursor < width / 2 ? "start" : "end")]);
    this.#describe(shown);
  }

  #describe({writes, p50_ms, failed}) {
    this.#rate.textContent = format(Math.round(writes));
    this.#latency.textContent = p50_ms === null ? "–" : formatMs(p50_ms);
    this.#note.textContent = failed ? `${format(failed)} failed`
      : p50_ms !== null || this.#workloadStart < Infinity ? "latency" : "latency: workload is off";
  }

  #drawPeak(samples, x, y, width) {
    const {time, max_ms} = samples.reduce((a, b) => b.max_ms > a.max_ms ? b : a), flip = x(time) > width / 2;
    if (!(max_ms >= PEAK_MS_MIN)) return [];
    return [h("circle", {cx: x(time), cy: y(max_ms), r: 3}),
            h("text", {class: "peak", x: x(time) + (flip ? -8 : 8), y: y(max_ms) - 2,
                       "text-anchor": flip ? "end" : "start"}, `slowest write ${formatMs(max_ms)}`)];
  }

  // A thin line for each fault and each new leader, a band for each failover; a label where there is room for it.
  #drawMarks(x, width, height) {
    const free = [Infinity, Infinity], lines = [], labels = [];           // where the labels of each row begin
    for (const {time, label, leader, since} of this.#marks.filter(mark => x(mark.time) >= 0).reverse()) {
      const at = x(time), length = 6.5 * label.length + 12, kind = `mark ${since ? "failover" : leader ? "" : "fault"}`;
      if (since) {
        const begin = Math.max(0, x(since)), wide = Math.max(at - begin, FAILOVER_WIDTH_MIN);
        lines.unshift(h("rect", {class: kind, x: (begin + at - wide) / 2, width: wide, y: CHART.top,
                                 height: height - CHART.top}));
      }
      const flip = at + length > width + CHART.margin, left = flip ? at - length : at;
      const row = free.findIndex(end => left + length <= end);
      lines.push(h("line", {class: kind, x1: at, x2: at, y1: row < 0 ? CHART.top : 2 + 16 * row, y2: height}));
      if (row < 0) continue;
      free[row] = left;
      labels.push(h("text", {class: kind, x: at + (flip ? -5 : 5), y: 12 + 16 * row,
                             "text-anchor": flip ? "end" : "start"}, label));
    }
    return [...lines, ...labels];
  }
}

const niceCeiling = value => {
  const unit = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 3, 4, 6, 8, 10].map(step => step * unit).find(top => top >= value);
};
