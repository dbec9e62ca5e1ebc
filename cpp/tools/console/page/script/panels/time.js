// Controls the time of a simulated cluster, also backwards, and lets the user deliver, delay or drop single messages.
import {h, setText} from "../elements.js";
import {RunSlider} from "./run_slider.js";

const SPEEDS = {1: "Real time", 200: "Slow motion", 1000: "Very slow"};
const FAULTS = {"": "none", partitions: "partitions", kills: "kills", crashes: "power failures", links: "bad links"};
const MOVES = {deliver: "Deliver", delay: "Delay 5 ms", drop: "Drop"};

export class TimePanel {
  #clock = h("output");
  #play = h("button", {onclick: () => this.send({action: "time", playing: !this.#isPlaying})}, "Play");
  #speed = h("select", {"aria-label": "Speed", onchange: () =>
    this.send({action: "time", slowdown: Number(this.#speed.value)})},
    ...Object.entries(SPEEDS).map(([value, name]) => h("option", {value}, name)));
  #link = h("button", {onclick: () => this.#copyLink()}, "Copy link");
  #failure = h("p", {class: "error", role: "alert"});
  #flights = h("ol");
  #isPlaying = false;

  constructor(cluster, send, compact) {
    this.cluster = cluster;
    this.send = send;
    const step = h("button", {onclick: () => send({action: "step"})}, "Step");
    this.slider = new RunSlider(send);
    const buttons = h("div", {}, this.#play, this.slider.back, step, this.#speed, this.#link);
    const controls = cluster.canChange ? [this.slider.view, buttons] : [];
    this.view = h("section", {class: "player"}, h("header", {}, this.#clock, this.slider.hint), ...controls,
                  this.#failure, this.#flights);
    if (cluster.canChange && !compact) this.view.append(this.#makeForm(JSON.parse(cluster.plan)));
  }

  // Opens the link of another world.
  #makeForm({seed, nodes, work, faults}) {
    const number = (name, value, max) => h("label", {}, name, h("input", {name, value, type: "number", min: 0, max}));
    const chosen = Object.keys(FAULTS).find(name => faults[name]) ?? "";
    const begin = event => {
      event.preventDefault();
      const given = [...new FormData(event.target)].filter(([, value]) => value);
      location.hash = new URLSearchParams(given);
      location.reload();
    };
    return h("form", {onsubmit: begin}, number("seed", seed), number("nodes", nodes, 9), number("clients", work.clients, 40),
      h("label", {}, "faults", h("select", {name: "faults"}, ...Object.entries(FAULTS).map(([value, name]) =>
        h("option", {value, selected: value === chosen}, name)))), h("button", {}, "New run"));
  }

  time(event) {
    const {now_ms, playing, slowdown, failure, flights} = event;
    this.slider.show(event);
    this.#isPlaying = playing;
    setText(this.#play, playing ? "Pause" : "Play");
    setText(this.#clock, `${(now_ms / 1000).toFixed(4)} s`);
    setText(this.#failure, failure);
    this.#speed.value = slowdown;
    const rows = playing ? [] : flights;                       // nobody can click what moves
    const ids = rows.map(({id, text}) => id + text).join();    // after going back, an id may name another message
    if (this.#flights.dataset.ids === ids) return;
    this.#flights.dataset.ids = ids;
    this.#flights.replaceChildren(...rows.map(({id, from, to, text}) => h("li", {title: text},
      h("span", {}, h("b", {}, `${from} → ${to}`), ` ${text}`),
      ...Object.entries(MOVES).map(([action, name]) =>
        h("button", {onclick: () => this.send({action, message: id})}, name)))));
  }

  async #copyLink() {
    const {plan, lacks_writes, error} = await this.send({action: "plan"});
    if (plan) await navigator.clipboard.writeText(`${this.cluster.address}#plan=${encodeURIComponent(plan)}`);
    this.#link.textContent = error ? "Not copied" : lacks_writes ? "Copied, without the demo's writes" : "Copied";
    setTimeout(() => { this.#link.textContent = "Copy link"; }, 2000);
  }
}
