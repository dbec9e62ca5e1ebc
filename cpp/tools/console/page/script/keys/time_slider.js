// Lets the list of keys show the past.
import {atMost, h} from "../elements.js";
import {format, moment} from "../words.js";

const SLIDER_STEPS = 200;

// Chooses the moment of the key list. Its right end is now, and each step to the left goes further back than the last.
export class TimeSlider {
  revision = undefined;      // of the chosen moment; undefined: now
  time = undefined;
  #kept = null;              // a promise of {oldest, now}, since the slider left its right end
  #moves = 0;
  #range = h("input", {type: "range", min: 0, max: SLIDER_STEPS, value: SLIDER_STEPS, "aria-label": "Time",
                       oninput: () => this.#moveSoon()});
  #label = h("span", {class: "moment"}, "Now");
  #changes = h("button", {hidden: true, title: "What has changed since then", onclick: () => this.showChanges()}, "Diff");
  #now = h("button", {hidden: true, onclick: () => this.reset()}, "Now");
  view = h("nav", {}, this.#range, this.#label, this.#changes, this.#now);

  constructor(ask, onChange, showChanges) {
    this.ask = ask;
    this.onChange = onChange;
    this.showChanges = showChanges;
  }

  reset() {
    this.#range.value = SLIDER_STEPS;
    return this.#move();
  }

  #moveSoon = atMost(150, () => this.#move());

  async #move() {
    const back = 1 - this.#range.value / SLIDER_STEPS, move = ++this.#moves;
    const kept = await (this.#kept = back ? this.#kept ?? this.ask({action: "kept_time"}) : null);
    if (!kept) this.#kept = null;
    const seconds = kept ? Math.max(0, kept.now - kept.oldest) / 1000 : 0;
    const time = kept ? Math.max(kept.oldest, Math.round(kept.now - 1000 * ((seconds + 1) ** back - 1))) : undefined;
    const found = kept && await this.ask({action: "moment", time});
    if (move !== this.#moves || back && !found) return;
    this.revision = found?.revision;
    this.time = time;
    this.#label.textContent = this.#range.ariaValueText = found ? moment(time) : "Now";
    this.#label.title = found ? `revision ${format(found.revision)}` : "";
    this.#changes.hidden = this.#now.hidden = !found;
    this.onChange();
  }
}
