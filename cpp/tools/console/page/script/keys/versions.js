// Shows the history of one key.
import {h} from "../elements.js";
import {preview, toText} from "../formats/bytes.js";
import {clock, format} from "../words.js";
import {difference} from "./difference.js";

export const EDITED_BYTES_MAX = 16_384;

// The versions of one key as rows, and the difference between the two that are ticked.
export class VersionList {
  #ticked = [];                // {change, box}; the one that was ticked last is last
  #cell = h("td", {colspan: 3});
  differenceRow = h("tr", {class: "difference", hidden: true}, this.#cell);

  constructor(key, send) {
    this.key = key;
    this.send = send;
  }

  rowOf(change, openBlock) {
    const {height, time, kind, value, summary, revision, version, user} = change;
    const box = h("input", {type: "checkbox", "aria-label": `Compare revision ${revision}`,
                            onchange: () => this.#tick(change, box)});
    const date = new Date(time).toLocaleString("en-GB");
    const row = h("tr", {class: "version"},
      h("td", {}, box, h("button", {onclick: openBlock}, `block ${format(height)}`)),
      h("td", {}, kind === "put" ? summary ?? preview(value) : h("i", {}, kind === "expire" ? "expired" : "deleted")),
      h("td", {title: `${version ? `version ${format(version)}, ` : ""}${change.time_unknown ? `copied ${date}` : date}`},
        [`revision ${format(revision)}`, user, change.time_unknown ? "time unknown" : clock(time)].filter(Boolean).join(" · ")));
    if (this.#ticked.length < 2) {
      box.checked = true;
      this.#tick(change, box);
    }
    return row;
  }

  async #tick(change, box) {
    const others = this.#ticked.filter(each => each.box !== box);
    if (box.checked && others.length === 2) others.shift().box.checked = false;
    const ticked = this.#ticked = box.checked ? [...others, {change, box}] : others;
    this.differenceRow.hidden = ticked.length < 2;
    if (ticked.length < 2) return;
    const sorted = [...ticked].sort((a, b) => a.change.revision - b.change.revision);
    const pair = sorted.map(each => each.change);
    const isLong = pair.some(({value_bytes}) => value_bytes > EDITED_BYTES_MAX);
    const values = isLong ? [] : await Promise.all(pair.map(({revision}) =>
      this.send({action: "get", key: this.key, revision})));
    if (ticked !== this.#ticked) return;
    const error = isLong ? "The values are too long to compare." : values.find(each => each.error)?.error;
    const textOf = ({value, text}) => text ?? (value === undefined ? null : toText(value));
    const same = values[0]?.value === values[1]?.value ? "The values are the same." : "They differ in what is not shown.";
    const lines = error ? [] : difference(...values.map(textOf));
    const isNear = i => [i - 1, i, i + 1].some(near => (lines[near]?.[0] ?? " ") !== " ");
    const shown = lines.flatMap(([sign, text], i) => isNear(i)
      ? [h({" ": "span", "−": "del", "+": "ins"}[sign], {}, `${sign} ${text}`)]
      : isNear(i - 1) || i === 0 ? [h("span", {}, "  …")] : []);
    this.#cell.replaceChildren(h("b", {}, `Revision ${format(pair[0].revision)} to ${format(pair[1].revision)}`),
      h("article", {tabindex: 0},
        ...error ? [error] : lines.some(([sign]) => sign !== " ") ? shown : [same]));
    sorted[0].box.closest("tr").after(this.differenceRow);
    this.differenceRow.scrollIntoView({block: "nearest"});
  }
}
