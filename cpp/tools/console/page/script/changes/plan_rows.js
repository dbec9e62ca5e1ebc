// The rows of a plan, and which of them are ticked. A row says what the undo will do, not what has happened.
import {h} from "../elements.js";
import {keyText} from "../formats/bytes.js";
import {format} from "../words.js";

const ROWS_AT_ONCE = 200;
const EFFECT_LABELS = {restore: "bring back", revert: "change back", delete: "delete", blocked: "cannot undo", none: "leave alone"};

export const canBeTicked = ({effect}) => effect !== "none" && effect !== "blocked";
export const nameOf = ({key, object}) => object ? `${object.kind}/${object.name}` : keyText(key);

// The later lines of a note or a reason are commands to copy.
export function adviceOf(text) {
  const [sentence, ...commands] = text.split("\n");
  return [sentence, ...commands.map(command => h("code", {}, command.trim()))];
}

export class PlanRows {
  #rows;
  #ticked;
  #boxes = new Map();        // each checkbox → the rows that it stands for
  #numbers = new Map();      // the same for each number above the list
  #drawn = 0;
  #isLocked = false;
  #more = h("li", {class: "more"}, h("button", {onclick: () => this.#drawMore()}));
  view = h("ol", {class: "rows"}, this.#more);
  totals = h("p", {class: "totals"});

  // `isWanted(row)` says whether a row begins ticked.
  constructor(rows, isWanted, onTick, onOpen) {
    this.onTick = onTick;
    this.onOpen = onOpen;
    this.#rows = rows;
    this.#ticked = new Set(rows.filter(row => canBeTicked(row) && isWanted(row)));
    for (const [effect, label] of Object.entries(EFFECT_LABELS)) {
      const all = rows.filter(row => row.effect === effect);
      if (!all.length) continue;
      const box = canBeTicked({effect}) ? this.#boxOf(all, `All to ${label}`) : "";
      this.totals.append(h("label", {class: effect}, box, label, this.#numberOf(all)));
    }
    this.#drawMore();
  }

  get ticked() { return this.#rows.filter(row => this.#ticked.has(row)); }

  // Opens the row that tells most: a changed object, before one that returns and before a record of Helm.
  openFirst() {
    const drawn = this.#rows.slice(0, this.#drawn);
    const telling = drawn.filter(row => this.#ticked.has(row) && !row.object?.name.startsWith("sh.helm.release."));
    const row = telling.find(({effect}) => effect === "revert") ?? telling[0] ?? drawn[0];
    this.view.querySelectorAll(".row > button")[drawn.indexOf(row)]?.click();
  }

  untick(keys) {
    for (const row of this.#rows) if (keys.has(row.key)) this.#ticked.delete(row);
    this.#updateBoxes();
  }

  lock() {
    this.#isLocked = true;
    this.#updateBoxes();
  }

  #boxOf(rows, label) {
    const possible = rows.filter(canBeTicked);
    const box = h("input", {type: "checkbox", "aria-label": label, onchange: () => this.#tick(possible, box.checked)});
    this.#boxes.set(box, possible);
    return box;
  }

  #numberOf(rows) {
    const number = h("b", {}, format(rows.length));
    if (canBeTicked(rows[0])) this.#numbers.set(number, rows);
    return number;
  }

  #countTicked(rows) { return rows.filter(row => this.#ticked.has(row)).length; }

  #tick(rows, isOn) {
    for (const row of rows) {
      if (isOn) this.#ticked.add(row);
      else this.#ticked.delete(row);
    }
    this.#updateBoxes();
    this.onTick();
  }

  #updateBoxes() {
    for (const [box, rows] of this.#boxes) {
      const ticked = this.#countTicked(rows);
      box.checked = ticked > 0 && ticked === rows.length;
      box.indeterminate = ticked > 0 && ticked < rows.length;
      box.disabled = this.#isLocked || !rows.length;
    }
    for (const [number, rows] of this.#numbers) {
      number.textContent = `${format(this.#countTicked(rows))} of ${format(rows.length)}`;
    }
  }

  #drawMore() {
    const end = Math.min(this.#rows.length, this.#drawn + ROWS_AT_ONCE);
    for (; this.#drawn < end; this.#drawn++) {
      const row = this.#rows[this.#drawn];
      const above = this.#rows[this.#drawn - 1];
      if (row.object && row.object.namespace !== above?.object?.namespace) {
        this.#more.before(this.#headingOf(row.object.namespace));
      }
      this.#more.before(this.#itemOf(row));
    }
    this.#more.hidden = end === this.#rows.length;
    this.#more.firstChild.textContent = `Show more of the other ${format(this.#rows.length - end)}`;
    this.#updateBoxes();
  }

  #headingOf(namespace) {
    const name = namespace ? `Namespace ${namespace}` : "Outside namespaces";
    const rows = this.#rows.filter(({object}) => object?.namespace === namespace);
    return h("li", {class: "group"}, h("label", {}, this.#boxOf(rows, name), name));
  }

  #itemOf(row) {
    const {object, effect, reason} = row;
    const open = () => {
      this.view.querySelector("[aria-current]")?.removeAttribute("aria-current");
      item.ariaCurrent = "true";
      this.onOpen(row);
    };
    const name = object ? [h("i", {}, `${object.kind}/`), object.name] : [nameOf(row)];
    const item = h("li", {class: "row"}, this.#boxOf([row], nameOf(row)),
      h("button", {onclick: open, title: nameOf(row)}, h("span", {class: effect}, EFFECT_LABELS[effect]),
        h("b", {}, ...name), reason && !reason.includes("\n") ? h("small", {}, reason) : ""),
      reason?.includes("\n") ? h("small", {class: "advice"}, ...adviceOf(reason)) : "");
    return item;
  }
}
