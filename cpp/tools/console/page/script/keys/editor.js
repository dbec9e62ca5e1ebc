// The fields for a key and its value, and the writes that they order.
//
// 1. Only Put, Delete and Enter in the value's field write. Enter in the key's field opens the key.
// 2. Each write has the condition that the key is as the page has read it.
// 3. A write that does more harm than the user can see asks first (entries.js).
import {h} from "../elements.js";
import {CONTROL_IN_KEY} from "../formats/bytes.js";
import {format} from "../words.js";
import {ByteField} from "./byte_field.js";
import {harmsOf, presentState, shortKey, whyNotEditable} from "./entries.js";
import {StagedWrites} from "./staged_writes.js";

// The second half of a double click, or a held key, would answer a question that nobody has read.
const onSingleClick = act => event => { if (event.detail < 2) act(); };
const onEnter = act => event => {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;     // Shift and Enter begin a new line
  event.preventDefault();
  if (!event.repeat) act();
};

export class KeyEditor {
  key = new ByteField(h("input", {placeholder: "key", "aria-label": "Key", spellcheck: "false", autocomplete: "off",
                                  onkeydown: onEnter(() => this.#openTyped())}),
                      () => { this.forget(); this.panel.onKeyTyped(); }, CONTROL_IN_KEY);
  #value = new ByteField(h("textarea", {placeholder: "value", "aria-label": "Value", spellcheck: "false", rows: 1,
                                        onkeydown: onEnter(() => this.#put())}),
                         () => { this.#isValueTyped = true; this.withdrawQuestion(); });
  #putButton = h("button", {type: "button", onclick: onSingleClick(() => this.#put())}, "Put");
  deleteButton = h("button", {onclick: onSingleClick(() => this.#write(undefined))}, "Delete");
  insistButton = h("button", {class: "error", hidden: true, onclick: onSingleClick(() => this.#insist())});
  #insist = null;            // makes the write that the open question is about
  #opened = null;            // {key, entry}: what the fields were filled from
  #isValueTyped = false;     // the value's field has the user's text, which no key holds yet
  #isWriting = false;

  // `panel` has say(text, isError), revision() of the moment that is shown, onKeyTyped(), onOpened() and onWritten().
  constructor(send, canChange, panel) {
    this.send = send;
    this.canChange = canChange;
    this.panel = panel;
    this.transaction = new StagedWrites(send, success => {
      this.forget();
      if (success) panel.say(success);
      panel.onWritten();
    });
    this.#value.input.readOnly = !canChange;
    this.form = h("form", {onsubmit: event => event.preventDefault()},
                  this.key.view, this.#value.view, ...canChange ? [this.#putButton] : []);
  }

  // The key in the field, or null if it has none.
  typedKey() {
    const key = this.key.bytes;
    if (key === null) this.panel.say("The key is not hexadecimal: write 0x, and two digits for each byte.", true);
    if (!key) this.key.input.focus();
    return key || null;
  }

  forget() {
    this.#remember(null);
    this.withdrawQuestion();
  }

  withdrawQuestion() { this.insistButton.hidden = true; }

  open(key) {
    this.key.show(key);
    this.#showValue("");
    return this.#load(key);
  }

  #remember(opened) {
    this.#opened = opened;
    this.#putButton.disabled = opened !== null && whyNotEditable(opened.key, opened.entry) !== null;
  }

  #showValue(bytes) {
    this.#value.show(bytes);
    this.#isValueTyped = false;
  }

  #openTyped() {
    const key = this.typedKey();
    if (key) this.#load(key);
  }

  async #load(key) {
    this.forget();
    this.panel.onOpened();
    const revision = this.panel.revision(), entry = await this.send({action: "get", key, revision});
    if (key !== this.key.bytes || revision !== this.panel.revision()) return;
    if (entry.error) return this.panel.say(entry.error, true);
    this.#remember({key, entry});
    const obstacle = whyNotEditable(key, entry), lease = entry.lease ? `, lease ${entry.lease}` : "";
    if (entry.revision || !this.#isValueTyped) this.#showValue(obstacle ? "" : entry.value ?? "");
    this.panel.say(obstacle ?? (entry.revision ? `${shortKey(key)}, revision ${format(entry.revision)}${lease}`
      : `${shortKey(key)} does not exist`));
  }

  #put() {
    if (!this.canChange) return;
    const value = this.#value.bytes;
    if (value === null) this.panel.say("The value is not hexadecimal: write 0x, and two digits for each byte.", true);
    else this.#write(value);
  }

  // Without `value`, a delete.
  async #write(value) {
    const key = this.typedKey();
    if (!key || this.transaction.isCommitting) return;
    if (this.panel.revision() !== undefined) {
      return this.panel.say("The past cannot be changed. Press Diff to undo, or Now.", true);
    }
    await this.#alone(() => this.#prepare(key, value));
  }

  async #alone(work) {
    if (this.#isWriting) return;
    this.#isWriting = true;
    try { await work(); } finally { this.#isWriting = false; }
  }

  async #prepare(key, value) {
    const isPut = value !== undefined, isOpened = this.#opened?.key === key, name = shortKey(key);
    this.panel.say(`Writing ${name}: waiting for a majority`);
    const entry = isOpened ? this.#opened.entry : await this.send({action: "get", key});
    if (entry.error) return this.panel.say(`${name} was not written: ${entry.error}`, true);
    const obstacle = isPut && whyNotEditable(key, entry);
    if (obstacle) return this.panel.say(obstacle, true);

    // The list of a transaction shows what each write replaces.
    const harms = harmsOf(key, entry, isPut, !isOpened && !this.transaction.isOpen);
    if (!harms.length) return this.#carryOut(key, value, entry);
    this.panel.say(harms.join(" "), true);
    this.#insist = () => this.#alone(() => this.#carryOut(key, value, entry));
    this.insistButton.textContent = `${isPut ? "Put" : "Delete"} anyway`;
    this.insistButton.hidden = false;
  }

  async #carryOut(key, value, entry) {
    const isPut = value !== undefined, name = shortKey(key), revision = entry.revision ?? 0;
    if (this.transaction.isOpen) {
      this.transaction.add(key, value, entry);
      return this.panel.say(`${isPut ? "Put" : "Delete"} of ${name} waits for the commit`);
    }
    if (!isPut && !revision) return this.panel.say(`${name} does not exist`);
    this.panel.say(`Writing ${name}: waiting for a majority`);
    const answer = await this.send({action: isPut ? "put" : "delete", key, revision, value});
    if (answer.error) return this.#explainFailure(key, value, revision, answer.error);
    if (key === this.key.bytes) this.#remember(isPut ? {key, entry: {value, revision: answer.revision}} : null);
    if (value === this.#value.bytes) this.#isValueTyped = false;
    this.panel.say(isPut ? `${name} written, revision ${format(answer.revision)}`
      : answer.found ? `${name} deleted` : `${name} does not exist`);
    this.panel.onWritten();
  }

  // Has somebody else changed the key?
  async #explainFailure(key, value, revision, error) {
    this.panel.say(`The write of ${shortKey(key)} is not confirmed: ${error}`, true);
    const entry = await this.send({action: "get", key});
    if (entry.error || (entry.revision ?? 0) === revision) return;
    if (key === this.key.bytes) this.#remember({key, entry});
    if (entry.value === value) return this.panel.say(presentState(key, entry));       // perhaps by this very write
    const next = whyNotEditable(key, entry) ? "" : " Try again to overwrite it.";
    this.panel.say(`Not done: ${presentState(key, entry)}.${next}`, true);
  }
}
