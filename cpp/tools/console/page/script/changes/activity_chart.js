// Draws changes over time: writes rise from the axis, and deletions hang below it. Each half has its own scale, so that
// a few deletions stand out among many writes. A click chooses the burst that the bar's changes mostly belong to,
// and a drag chooses a time.
import {h} from "../elements.js";
import {format, formatShort, moment} from "../words.js";

const ACTIVITY_MARGIN = {top: 6, right: 44, bottom: 22};
const BAR_HEIGHT_MIN = 3;
const DRAG_DISTANCE_MIN = 6;
const TICK_DISTANCE_MIN = 110;
const TICK_MINUTES = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880];

export class ActivityChart {
  #svg = h("svg", {role: "img", "aria-label": "Changes and deletions",
                   onpointerdown: event => { this.#drag = {start: event.offsetX}; },
                   onpointermove: event => this.#dragTo(event), onpointerup: () => this.#endDrag()});
  #drag = null;              // {start, times}, while the pointer is down
  #activity = null;
  #marked = null;
  view = h("div", {class: "activity"}, this.#svg);

  constructor(choose, chooseTime) {
    this.chooseTime = chooseTime;
    this.choose = choose;
    new ResizeObserver(() => this.#draw()).observe(this.view);
  }

  show(activity) {
    this.#activity = activity;
    if (!this.#svg.matches(":active")) this.#draw();             // A bar must not go while it is being clicked.
  }

  mark(burst) {
    this.#marked = burst;
    this.#draw();
  }

  get #width() { return this.view.clientWidth - ACTIVITY_MARGIN.right; }
  get #bottom() { return this.view.clientHeight - ACTIVITY_MARGIN.bottom; }
  get #axis() { return (ACTIVITY_MARGIN.top + this.#bottom) / 2; }

  #x(time) {
    const {from, to} = this.#activity;
    return this.#width * Math.min(1, Math.max(0, (time - from) / (to - from)));
  }

  #dragTo({offsetX, buttons, pointerId}) {
    if (!buttons) this.#drag = null;
    if (!this.#drag || !this.#activity || Math.abs(offsetX - this.#drag.start) < DRAG_DISTANCE_MIN) return;
    this.#svg.setPointerCapture(pointerId);
    const {from, step_ms, written: {length: bars}} = this.#activity;
    const ends = [this.#drag.start, offsetX].map(x => Math.min(bars - 1, Math.max(0, Math.floor(bars * x / this.#width))));
    this.#drag.times = {from: from + Math.min(...ends) * step_ms, to: from + (Math.max(...ends) + 1) * step_ms - 1};
    this.mark(this.#drag.times);
  }

  #endDrag() {
    if (this.#drag?.times) this.chooseTime(this.#drag.times);
    this.#drag = null;
  }

  #draw() {
    if (!this.#activity || this.#width <= 0) return;
    const {from, read_from, step_ms, gaps = []} = this.#activity;
    const bands = [this.#band("unread", from, read_from), ...gaps.map(gap => this.#band("unread", gap.from, gap.to))];
    if (this.#marked) {
      const barOf = time => time - (time - from) % step_ms;
      bands.push(this.#band("chosen", barOf(this.#marked.from) - step_ms / 2, barOf(this.#marked.to) + 1.5 * step_ms));
    }
    this.#svg.replaceChildren(...bands, ...this.#ticks(), ...this.#half("written", ACTIVITY_MARGIN.top),
      ...this.#half("deleted", this.#bottom), h("line", {class: "axis", x2: this.#width, y1: this.#axis, y2: this.#axis}));
  }

  #band(name, from, to) {
    return h("rect", {class: name, x: this.#x(from), width: this.#x(to) - this.#x(from), height: this.#bottom + 4});
  }

  // Marks round times of the browser's zone.
  #ticks() {
    const {from, to} = this.#activity;
    const fits = minutes => this.#x(from + minutes * 60_000) >= TICK_DISTANCE_MIN;
    const step = (TICK_MINUTES.find(fits) ?? TICK_MINUTES.at(-1)) * 60_000;
    const zone = new Date(to).getTimezoneOffset() * 60_000;
    const isToday = new Date(from).toDateString() === new Date().toDateString();
    const style = {hour: "2-digit", minute: "2-digit", ...isToday ? {} : {day: "numeric", month: "short"}};
    const shapes = [];
    for (let time = Math.ceil((from - zone) / step) * step + zone; time < to; time += step) {
      const x = this.#x(time);
      shapes.push(h("line", {x1: x, x2: x, y1: ACTIVITY_MARGIN.top, y2: this.#bottom}),
        h("text", {x, y: this.#bottom + 18, "text-anchor": x < 40 ? "start" : "middle"},
          new Date(time).toLocaleString("en-GB", style)));
    }
    return shapes;
  }

  // The bars of one kind. The highest reaches `edge`.
  #half(kind, edge) {
    const counts = this.#activity[kind];
    const most = Math.max(1, ...counts);
    const width = this.#width / counts.length;
    const room = Math.abs(edge - this.#axis);
    const column = height => ({y: edge < this.#axis ? this.#axis - height : this.#axis, height});
    const bars = counts.flatMap((changes, index) => {
      if (!changes) return [];
      const time = this.#activity.from + index * this.#activity.step_ms;
      const burst = this.#burstAt(kind, time);
      const times = {from: time, to: time + this.#activity.step_ms - 1};
      const height = Math.max(BAR_HEIGHT_MIN, room * changes / most);
      return h("g", {class: kind, onclick: () => burst ? this.choose(burst) : this.chooseTime(times)},
        h("title", {}, `${moment(time)}: ${format(changes)} ${kind}`),
        h("rect", {class: "area", x: index * width, width, ...column(room)}),
        h("rect", {x: (index + 0.1) * width, width: 0.8 * width, rx: 1, ...column(height)}));
    });
    return [h("line", {x2: this.#width, y1: edge, y2: edge}),
            h("text", {x: this.#width + 8, y: edge + 4}, formatShort(most)), ...bars];
  }

  // The burst with the most changes of this kind in the bar, if each spreads its changes evenly. Routine comes last.
  #burstAt(kind, time) {
    const {bursts, step_ms} = this.#activity;
    const share = ({from, to, created, changed, deleted}) => {
      const overlap = Math.min(to + 1, time + step_ms) - Math.max(from, time);
      return (kind === "deleted" ? deleted : created + changed) * overlap / (to + 1 - from);
    };
    const order = (a, b) => Boolean(a.routine) - Boolean(b.routine) || share(b) - share(a);
    return bursts.filter(burst => share(burst) > 0).sort(order)[0];
  }
}
