// Searches, shows and edits keys. Its parts are in the folder keys/. Answers may arrive out of order, so each one is
// compared with the present search before it is drawn.
import {atMost, h} from "../elements.js";
import {fromText, keyText, preview, toText} from "../formats/bytes.js";
import {KeyPager} from "../keys/pager.js";
import {TimeSlider} from "../keys/time_slider.js";
import {EDITED_BYTES_MAX, VersionList} from "../keys/versions.js";
import {KeyWatch} from "../keys/watch.js";
import {count, format, shorten} from "../words.js";

const SEARCH_HINT = "Type to search, click a key to open it.";

export class DataPanel {
  #key = h("input", {placeholder: "key", "aria-label": "Key", spellcheck: "false", autocomplete: "off",
                     oninput: () => this.#search()});
  #value = h("textarea", {placeholder: "value", "aria-label": "Value", spellcheck: "false", rows: 1,
                          onkeydown: event => this.#submitOnEnter(event)});
  #answer = h("output", {}, SEARCH_HINT);
  #actions = h("span", {hidden: true}, h("button", {onclick: () => this.#showHistory()}, "History"),
               h("button", {title: "Verify this key", onclick: () => this.#verify()}, "Verify"));
  #rows = h("tbody");
  #list = h("div", {}, h("table", {}, this.#rows));
  #pager = new KeyPager(this.#list, () => this.#scan());
  #scans = 0;                // how many were sent
  #answered = 0;             // the latest of them that was answered
  #prefix = "";
  #opened = null;            // {key, revision}: what the fields were filled from
  #isWriting = false;
  #searchError = null;       // shown until a search succeeds
  #staged = null;            // the writes of the open transaction, by their keys
  #begin = h("button", {type: "button", title: "Write several keys at once", onclick: () =>
    this.#stage(this.#staged ? null : new Map())}, "Transaction");
  #commit = h("button", {type: "button", hidden: true, onclick: () => this.#commitStaged()});
  #history = null;           // the key whose history is shown instead of the search
  #isStale = false;          // keys have changed while the list could not be drawn
  #watch;
  #slider;

  constructor(cluster, send, openBlock, showProof, showChanges) {
    this.send = send;
    this.#slider = new TimeSlider(command => this.#ask(command), () => this.#travel(),
      () => {
        showChanges(this.#prefix, this.#slider);
        this.#slider.reset();
      });
    this.openBlock = openBlock;
    this.showProof = showProof;
    this.#watch = new KeyWatch(send, () => this.#isShown, () => this.#refresh());
    const submit = event => { event.preventDefault(); if (cluster.canChange) this.#write("put"); };
    const form = h("form", {onsubmit: submit}, this.#key, this.#value);
    this.#value.readOnly = !cluster.canChange;
    if (cluster.canChange) {
      form.append(h("button", {}, "Put"));
      this.#pager.view.append(this.#commit, this.#begin);
      this.#actions.append(h("button", {onclick: () => this.#write("delete")}, "Delete"));
    }
    this.view = h("section", {class: "data"},
                  form, h("p", {}, this.#answer, this.#actions), this.#slider.view, this.#list, this.#pager.view);
  }

  sample({keys}) { this.#pager.setTotal(keys); }
  block() { this.#poll(); }
  node({role}) { if (role === "leader") this.#refresh(); }
  update() {
    this.#watch.run();
    if (this.#isStale) this.#refresh();
  }

  get #isPast() { return this.#slider.revision !== undefined; }
  get #isShown() { return !document.hidden && this.view.checkVisibility() && this.#history === null && !this.#isPast; }
  #poll = atMost(2000, () => { if (!this.#watch.works) this.#refresh(); });

  // Rows do not move while one is being clicked or reached by keyboard.
  #refresh() {
    this.#isStale = !this.#isShown || this.#rows.matches(":active, :has(:focus-visible)");
    if (!this.#isStale) this.#scan();
  }

  #travel() {
    this.#opened = null;
    this.view.classList.toggle("past", this.#isPast);
    this.#say(this.#isPast ? `The keys at revision ${format(this.#slider.revision)}` : SEARCH_HINT);
    this.#pager.rewind();
    this.#scan();
  }

  #submitOnEnter(event) {                              // Shift and Enter begin a new line
    if (event.key !== "Enter" || event.shiftKey) return;
    event.preventDefault();
    this.#value.form.requestSubmit();
  }

  #say(text, isError = false) {
    this.#answer.textContent = text;
    this.#answer.className = isError ? "error" : "";
  }

  // Returns the answer, or null after showing the error.
  async #ask(command) {
    const answer = await this.send(command);
    if (answer.error) this.#say(answer.error, true);
    return answer.error ? null : answer;
  }

  #search() {
    this.#prefix = this.#watch.prefix = fromText(this.#key.value);
    this.#opened = null;
    this.#actions.hidden = !this.#prefix;
    this.#pager.rewind();
    return this.#scan();
  }

  async #scan() {
    const prefix = this.#prefix, {request} = this.#pager, scan = ++this.#scans;
    this.#history = null;
    this.#pager.view.hidden = false;
    if (!request.limit) return;                        // the list has no size yet
    const {revision} = this.#slider;
    const answer = await this.send({action: "scan", prefix, revision, ...request}), {entries, error} = answer;
    const isOutdated = prefix !== this.#prefix || revision !== this.#slider.revision
      || request.from !== this.#pager.request.from || scan < this.#answered;
    if (this.#history !== null || isOutdated) return;
    this.#answered = scan;
    const isClicked = this.#rows.matches(":active");
    if (error || isClicked) this.#isStale = true;      // the watch does not tell of these changes again
    if (error) return this.#say(this.#searchError = error, true);
    if (isClicked) return;
    if (this.#answer.textContent === this.#searchError) this.#say(SEARCH_HINT);
    this.#fill(entries.map(entry => entry.folder ? this.#folderRow(entry) : [() => this.#open(entry), keyText(entry.key),
      entry.summary ?? preview(entry.value),
      entry.lease ? h("span", {class: "leased"}, `lease ${entry.lease} · ${format(entry.revision)}`) : format(entry.revision)]));
    this.#pager.show(answer, prefix !== "" || this.#isPast);
  }

  #folderRow({key, folder, keys}) {
    const enter = () => { this.#key.value = keyText(key); this.#search(); };
    return [enter, `▸ ${keyText(key)}`, h("i", {}, `${folder === "keys" ? "" : `${folder}, `}${count(keys, "key")}`), ""];
  }

  // Each row is what a click does, and the texts of its cells.
  #fill(rows) {
    this.#rows.replaceChildren(...rows.map(([onclick, first, ...others]) =>
      h("tr", {onclick}, h("td", {}, h("button", {}, first)), ...others.map(text => h("td", {}, text)))));
  }

  async #open({key, value_bytes}) {
    const name = shorten(keyText(key), 30);
    this.#key.value = keyText(key);
    this.#value.value = "";
    this.#actions.hidden = false;
    this.#opened = {key, revision: 0};                 // does not overwrite a value that is not shown
    if (value_bytes > EDITED_BYTES_MAX) return this.#say(`${name} has ${format(value_bytes)} bytes: too long to edit`);
    const entry = await this.#ask({action: "get", key, revision: this.#slider.revision});
    if (!entry || this.#opened?.key !== key) return;
    if (entry.secret) return this.#say(`${name} holds a Secret, which is not shown`);
    this.#opened = {key, revision: entry.revision ?? 0};
    this.#value.value = toText(entry.value ?? "");
    const lease = entry.lease ? `, lease ${entry.lease}` : "";
    this.#say(entry.revision ? `${name}, revision ${format(entry.revision)}${lease}` : `${name} does not exist`);
  }

  // Compares the revision first if the key was opened, so that nobody overwrites a newer value unseen.
  async #write(action) {
    const key = fromText(this.#key.value), name = shorten(this.#key.value, 30), isPut = action === "put";
    if (!key) return this.#key.focus();
    if (this.#isWriting) return;
    if (this.#isPast) return this.#say("The past cannot be changed. Press Diff to undo, or Now.", true);
    const revision = this.#opened?.key === key ? this.#opened.revision : undefined;
    if (this.#staged) {
      this.#stage(this.#staged.set(key, {key, revision, value: isPut ? fromText(this.#value.value) : undefined}));
      return this.#say(`${isPut ? "Put" : "Delete"} of ${name} waits for the commit`);
    }
    this.#say(`Writing ${name}: waiting for a majority`);
    this.#isWriting = true;
    const answer = await this.#ask({action, key, revision, value: isPut ? fromText(this.#value.value) : undefined});
    this.#isWriting = false;
    if (!answer) return revision === undefined ? undefined : this.#compare(key, revision);
    this.#opened = isPut ? {key, revision: answer.revision} : null;
    this.#say(isPut ? `${name} written, revision ${format(answer.revision)}`
      : answer.found ? `${name} deleted` : `${name} does not exist`);
    this.#scan();
  }

  // After a failed write: has somebody else changed the key?
  async #compare(key, revision) {
    const entry = await this.send({action: "get", key}), newer = entry.revision ?? 0;
    if (entry.error || newer === revision) return;
    this.#opened = {key, revision: newer};
    const state = newer ? `is now “${shorten(entry.summary ?? preview(entry.value), 40)}”` : "was deleted";
    this.#say(`Not done: ${shorten(keyText(key), 30)} ${state}. Try again to overwrite it.`, true);
  }

  async #verify() {
    const key = fromText(this.#key.value), name = shorten(keyText(key), 30);
    this.#say(`Verifying ${name}: waiting for a checkpoint`);
    const answer = await this.#ask({action: "verify", key});
    if (!answer) return;
    this.#say(`${name} verified at block ${format(answer.height)}`);
    this.showProof(name, answer);
  }

  // Without `older`, from the newest change on.
  async #showHistory(key = fromText(this.#key.value), older = undefined) {
    this.#history = key;
    const answer = await this.#ask({action: "history", key, revision: older?.revision});
    if (!answer || this.#history !== key) return;
    const {changes, below} = answer, name = shorten(keyText(key), 30);
    this.#say(changes.length ? `History of ${name}` : older ? "No older changes" : `${name} was never written`);
    const versions = new VersionList(key, this.send);
    const rows = changes.map(change => versions.rowOf(change, async () => {
      const error = await this.openBlock(change.height);
      if (error) this.#say(error, true);
    }));
    const next = () => this.#showHistory(key, {revision: changes.at(-1).revision - 1});
    this.#pager.view.hidden = true;
    this.#fill([...below > 1 ? [[next, "Older changes"]] : [], [() => this.#scan(), "Back to the keys"]]);
    this.#rows.prepend(...rows);
  }

  // While a transaction is open, puts and deletes wait for its commit. Null: it is not open.
  #stage(writes) {
    this.#staged = writes;
    this.#begin.textContent = writes ? "Discard" : "Transaction";
    this.#commit.hidden = !writes;
    this.#commit.disabled = !writes?.size;
    this.#commit.textContent = `Commit ${format(writes?.size ?? 0)}`;
  }

  async #commitStaged() {
    const writes = [...this.#staged.values()];
    this.#stage(null);
    const answer = await this.#ask({action: "commit", writes});
    if (!answer) return;
    this.#opened = null;
    this.#say(answer.succeeded ? `${count(writes.length, "write")} committed, revision ${format(answer.revision)}`
      : "Not done: a key has changed since it was opened. Nothing was written.", !answer.succeeded);
    this.#scan();
  }
}
