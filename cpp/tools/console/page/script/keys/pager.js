// Divides the list of keys into pages.
import {h, setText} from "../elements.js";
import {count, format} from "../words.js";

const ROW_HEIGHT = 24;       // as in console.css

// Which keys are shown: as many as fit into `list`, of how many, and buttons for the others.
export class KeyPager {
  #pages = [{from: "", skipped: 0}];       // up to the one that is shown
  #following = null;                       // the page after it
  #size = 0;
  #total = 0;                              // all keys of the cluster
  #shown = null;                           // the arguments of show()
  #count = h("span", {class: "count"});
  #previous = h("button", {"aria-label": "Previous page", disabled: true, onclick: () =>
    this.#turn(this.#pages.slice(0, -1))}, "‹");
  #next = h("button", {"aria-label": "Next page", disabled: true, onclick: () =>
    this.#turn([...this.#pages, this.#following])}, "›");
  #enlarge = h("button", {class: "enlarge", "aria-expanded": "false", onclick: () => this.#toggle()}, "Show more");
  view = h("footer", {}, this.#count, this.#previous, this.#next, this.#enlarge);

  constructor(list, scan) {
    this.scan = scan;
    new ResizeObserver(([{contentRect}]) => {
      const size = Math.floor(contentRect.height / ROW_HEIGHT);
      if (!size || size === this.#size) return;
      this.#size = size;
      if (!this.view.hidden) this.#turn(this.#pages);
    }).observe(list);
  }

  get request() { return {from: this.#pages.at(-1).from, limit: this.#size, count: true, fold: true}; }
  rewind() { this.#pages.length = 1; }

  setTotal(keys) {
    this.#total = keys;
    if (this.#shown) this.#describe();
  }

  // Takes the answer to `request`.
  show(answer, isSearch) {
    const {entries, more} = answer, {skipped} = this.#pages.at(-1);
    if (!entries.length && skipped) return this.#turn(this.#pages.slice(0, -1));         // its keys were deleted
    const keys = entries.reduce((sum, entry) => sum + (entry.keys ?? 1), 0);
    this.#following = more ? {from: answer.next, skipped: skipped + keys} : null;
    this.#shown = {...answer, keys, skipped, isSearch};
    this.#previous.disabled = !skipped;
    this.#next.disabled = !more;
    this.#describe();
  }

  #describe() {
    const {keys, more, count: counted, counted_all, skipped, isSearch} = this.#shown, known = skipped + counted;
    const all = counted_all ? count(known, "key")
      : !isSearch && this.#total > known ? count(this.#total, "key") : `more than ${count(known, "key")}`;
    const part = more || skipped ? `${format(skipped + 1)}–${format(skipped + keys)} of ` : "";
    setText(this.#count, `${part}${all}${isSearch ? " found" : ""}`);
  }

  #turn(pages) {
    if (!pages.at(-1)) return;                         // a second click, before the answer to the first
    this.#pages = pages;
    this.#following = null;
    this.scan();
  }

  #toggle() {
    const isLarge = this.#enlarge.ariaExpanded !== "true";
    this.#enlarge.ariaExpanded = isLarge;
    this.#enlarge.textContent = isLarge ? "Show fewer" : "Show more";
    this.#turn(this.#pages.slice(0, 1));
  }
}
