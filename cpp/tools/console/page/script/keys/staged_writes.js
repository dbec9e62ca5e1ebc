// The open transaction: collects puts and deletes, lists them, and commits them unless one of their keys has changed.
import {h} from "../elements.js";
import {count, format} from "../words.js";
import {presentState, quotedValue, shortKey} from "./entries.js";

export class StagedWrites {
  #writes = null;            // {key, value, before} by key, where `before` is the entry that was read; null if not open
  #changed = new Set();      // the keys that the last commit found changed
  #list = h("ul", {"aria-label": "Staged writes"});
  #failure = h("p", {class: "error", role: "alert"});
  #begin = h("button", {type: "button", title: "Write several keys at once", onclick: () =>
    this.#reset(this.isOpen ? null : new Map())}, "Transaction");
  #commit = h("button", {type: "button", hidden: true, onclick: () => this.#send()});
  #isCommitting = false;
  buttons = [this.#commit, this.#begin];
  view = h("aside", {class: "staged", hidden: true}, this.#list, this.#failure);

  // onEnd(text) is called after each commit, with the text of its success if it had any.
  constructor(send, onEnd) {
    this.send = send;
    this.onEnd = onEnd;
  }

  get isOpen() { return this.#writes !== null; }
  get isCommitting() { return this.#isCommitting; }

  // Without `value`, a delete. A key that is staged again keeps its first condition, unless a commit has shown its change.
  add(key, value, entry) {
    const before = this.#changed.delete(key) ? entry : this.#writes.get(key)?.before ?? entry;
    this.#writes.set(key, {key, value, before});
    this.#draw();
  }

  #reset(writes) {
    this.#writes = writes;
    this.#changed.clear();
    this.#failure.textContent = "";
    this.#draw();
  }

  #draw() {
    const writes = [...this.#writes?.values() ?? []];
    this.#begin.textContent = this.isOpen ? "Discard" : "Transaction";
    this.#begin.disabled = this.#isCommitting;
    this.#commit.hidden = !this.isOpen;
    this.#commit.disabled = !writes.length || this.#isCommitting;
    this.#commit.textContent = `Commit ${format(writes.length)}`;
    this.view.hidden = !writes.length;
    this.#list.replaceChildren(...writes.map(({key, value, before}) => h("li", {},
      `${shortKey(key)}: ${before.revision ? quotedValue(before) : "new"} → `,
      value === undefined ? "deleted" : quotedValue({value}))));
  }

  async #send() {
    const staged = [...this.#writes.values()];
    const writes = staged.map(({key, value, before}) => ({key, value, revision: before.revision ?? 0}));
    this.#isCommitting = true;
    this.#failure.textContent = "";
    this.#draw();
    const {error, succeeded, revision} = await this.send({action: "commit", writes});
    const names = writes.map(({key}) => shortKey(key)).join(", ");
    if (error) this.#failure.textContent = `The commit of ${names} is not confirmed: ${error}`;
    else if (!succeeded) this.#failure.textContent = await this.#describeConflict(writes, names);
    this.#isCommitting = false;
    if (succeeded) this.#reset(null);
    else this.#draw();
    this.onEnd(succeeded ? `${count(writes.length, "write")} committed, revision ${format(revision)}` : null);
  }

  async #describeConflict(writes, names) {
    const states = [];
    for (const {key, revision} of writes) {
      const entry = await this.send({action: "get", key});
      if (entry.error) return `Nothing was written: one of ${names} has changed.`;
      if ((entry.revision ?? 0) === revision) continue;
      this.#changed.add(key);
      states.push(presentState(key, entry));
    }
    return `Nothing was written: ${states.join(", ") || `one of ${names} had changed`}. Put or delete it again, or discard.`;
  }
}
