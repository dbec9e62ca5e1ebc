// Moves a simulated cluster to any time of its run. The simulator repeats the run up to that time.
import {h, setText} from "../elements.js";

export class RunSlider {
  view = h("input", {type: "range", min: 0, max: 0, step: "any", "aria-label": "Time",
                     oninput: () => this.#goTo(this.#chosen()),
                     onpointerdown: () => { this.#isHeld = true; },
                     onpointerup: () => this.#release(), onpointercancel: () => this.#release()});
  back = h("button", {title: "Go back to the previous message or fault", onclick: () => this.#goTo(this.#latest.back_ms)}, "Back");
  hint = h("span");
  #latest = {now_ms: 0, end_ms: 0, back_ms: 0};    // the latest event "time"
  #target = null;                                  // milliseconds; null unless a jump is under way
  #isHeld = false;

  constructor(send) { this.send = send; }

  show(event) {
    const {now_ms, end_ms} = this.#latest = event;
    setText(this.hint, now_ms < end_ms ? `of ${(end_ms / 1000).toFixed(1)} s. A change replaces the rest.` : "");
    this.view.ariaValueText = `${(now_ms / 1000).toFixed(4)} s`;
    if (this.#isHeld || this.#target !== null) return;
    this.view.max = end_ms;
    this.view.value = now_ms;
  }

  // The browser rounds the value, but the right end must include the very last fault.
  #chosen() {
    const {valueAsNumber, max} = this.view;
    return valueAsNumber > max * 0.9999 ? Math.ceil(this.#latest.end_ms) : valueAsNumber;
  }

  #release() {
    this.#isHeld = false;
    this.show(this.#latest);
  }

  // A long jump takes several commands. Each goes towards the newest target, so dragging queues nothing up.
  async #goTo(ms) {
    const isUnderWay = this.#target !== null;
    this.#target = ms;
    if (isUnderWay) return;
    let asked, answer;
    do {
      asked = this.#target;
      answer = await this.send({action: "go_to", ms: asked});
    } while (!answer.error && (!answer.arrived || asked !== this.#target));
    this.#target = null;
    if (answer.error || Math.abs(this.#latest.now_ms - asked) < 1) this.show(this.#latest);   // else its event follows
  }
}
