// Searches and shows keys, and their history. Its parts are in the folder keys/. Answers may arrive out of order, so each one is
// compared with the present search before it is drawn.
import {atMost, h} from "../elements.js";
import {keyText, preview} from "../formats/bytes.js";
import {KeyEditor} from "../keys/editor.js";
import {KeyPager} from "../keys/pager.js";
import {TimeSlider} from "../keys/time_slider.js";
import {VersionList} from "../keys/versions.js";
import {KeyWatch} from "../keys/watch.js";
import {count, format, shorten} from "../words.js";

const SEARCH_HINT = "Type to search, click a key to open it.";

export class DataPanel {
  #answer = h("output", {}, SEARCH_HINT);
  #actions = h("span", {hidden: true}, h("button", {onclick: () => this.#showHistory()}, "History"),
               h("button", {title: "Verify this key", onclick: () => this.#verify()}, "Verify"));
  #rows = h("tbody");
  #list = h("div", {}, h("table", {}, this.#rows));
  #pager = new KeyPager(this.#list, () => this.#scan());
  #scans = 0;                // how many were sent
  #answered = 0;             // the latest of them that was answered
  #prefix = "";
  #searchError = null;       // shown until a search succeeds
  #history = null;           // the key whose history is shown instead of the search
  #isStale = false;          // keys have changed while the list could not be drawn
  #editor;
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
    const editor = this.#editor = new KeyEditor(send, cluster.canChange, {
      say: (text, isError) => this.#say(text, isError),
      revision: () => this.#slider.revision,
      onKeyTyped: () => this.#search(),
      onOpened: () => { this.#actions.hidden = false; },
      onWritten: () => this.#scan(),
    });
    if (cluster.canChange) {
      this.#pager.view.append(...editor.transaction.buttons);
      this.#actions.append(editor.deleteButton);
    }
    this.view = h("section", {class: "data"}, editor.form, h("p", {}, this.#answer, editor.insistButton, this.#actions),
                  editor.transaction.view, this.#slider.view, this.#list, this.#pager.view);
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
    this.#editor.forget();
    this.view.classList.toggle("past", this.#isPast);
    this.#say(this.#isPast ? `The keys at revision ${format(this.#slider.revision)}` : SEARCH_HINT);
    this.#pager.rewind();
    this.#scan();
  }

  #say(text, isError = false) {
    this.#editor.withdrawQuestion();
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
    this.#prefix = this.#watch.prefix = this.#editor.key.bytes ?? this.#prefix;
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
    if (error && !this.#answer.className) this.#say(this.#searchError = error, true);     // that of a write stays
    if (error || isClicked) return;
    if (this.#answer.textContent === this.#searchError) this.#say(SEARCH_HINT);
    this.#fill(entries.map(entry => entry.folder ? this.#folderRow(entry) : this.#keyRow(entry)));
    this.#pager.show(answer, prefix !== "" || this.#isPast);
  }

  #keyRow({key, value, summary, lease, revision}) {
    const age = lease ? h("span", {class: "leased"}, `lease ${lease} · ${format(revision)}`) : format(revision);
    return [() => this.#editor.open(key), keyText(key), summary ?? preview(value), age];
  }

  #folderRow({key, folder, keys}) {
    const enter = () => { this.#editor.key.show(key); this.#editor.forget(); this.#search(); };
    return [enter, `▸ ${keyText(key)}`, h("i", {}, `${folder === "keys" ? "" : `${folder}, `}${count(keys, "key")}`), ""];
  }

  // Each row is what a click does, and the texts of its cells.
  #fill(rows) {
    this.#rows.replaceChildren(...rows.map(([onclick, first, ...others]) =>
      h("tr", {onclick}, h("td", {}, h("button", {}, first)), ...others.map(text => h("td", {}, text)))));
  }

  async #verify() {
    const key = this.#editor.typedKey();
    if (!key) return;
    const name = shorten(keyText(key), 30);
    this.#say(`Verifying ${name}: waiting for a checkpoint`);
    const answer = await this.#ask({action: "verify", key});
    if (!answer) return;
    this.#say(`${name} verified at block ${format(answer.height)}`);
    this.showProof(name, answer);
  }

  // Without `older`, from the newest change on.
  async #showHistory(key = this.#editor.typedKey(), older = undefined) {
    if (!key) return;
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
}
