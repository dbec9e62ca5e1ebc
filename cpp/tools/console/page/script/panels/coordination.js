// Lists the entries of the ZeroMQ front, locks, topics, subscribers and leases. It polls the console while it is open.
import {h, setText, table} from "../elements.js";
import {fromText, keyText, toText} from "../formats/bytes.js";
import {format, formatSize, formatSpan} from "../words.js";

const OVERVIEW_MS = 1000;    // how often the open sheet asks: a renewal changes no key, so no watch tells of it
const COUNTDOWN_MS = 100;
const ENTRY_COLUMNS = ["entry", "topic", "reader", "connections", "stored", "delivered", "lag", "pauses", "refused", "state"];
const PRUNING_TEXTS = {safe: "", near: "is near", overtaken: "has passed", unknown: "is not known"};

export class CoordinationPanel {
  #prefix = h("input", {placeholder: "prefix", "aria-label": "Prefix", spellcheck: "false", autocomplete: "off",
                        oninput: () => this.#read()});
  #error = h("p", {class: "error", role: "alert"});
  #refusal = h("p", {class: "error", role: "alert"});      // of a revocation
  #more = h("p", {class: "more", hidden: true}, "There may be more. Type a prefix to find them.");
  #locks = new Listing("Locks", ["lock", "holder", "token", "waiting"], "Nobody holds a lock.");
  #topics = new Listing("Topics", ["topic", "messages", "size", "group", "waiting", "held", "delayed", "dead", "oldest"],
                        "There are no topics.");
  #subscribers = new Listing("Subscribers", ["topic", "subscriber", "behind", "oldest", "reader", "pruning"], "");
  #entries = new Listing("ZeroMQ", ENTRY_COLUMNS, "");
  #entryNotes = h("p", {class: "notes"});
  #leases = new Listing("Leases", ["lease", "keys", "owner", "time left", ""], "There are no leases.");
  #leaseRows = new Map();    // id → LeaseRow
  #isReading = false;
  #timers = [];
  view = h("div", {popover: "auto", class: "sheet coordination", ontoggle: () => this.#toggle()},
           h("header", {}, h("h3", {}, "Locks, topics and leases"), this.#prefix), this.#entries.view, this.#error,
           this.#locks.view, this.#topics.view, this.#subscribers.view, this.#leases.view, this.#refusal, this.#more);
  button = h("button", {onclick: () => this.view.showPopover()}, "Locks, topics, leases");

  constructor(cluster, send) {
    this.cluster = cluster;
    this.send = send;
    this.#entries.view.append(this.#entryNotes);
  }

  get #isOpen() { return this.view.matches(":popover-open"); }

  // The entries come from the front itself, so they stay when the cluster does not answer.
  update() {
    const rows = this.cluster.zeromqEntries;
    this.#entries.view.hidden = !rows.length;
    this.#entries.showTexts(rows);
    setText(this.#entryNotes, this.cluster.zeromqNotes.join("\n"));
  }

  // Also ends the timers of a sheet that was taken out of the page, which has no event.
  #toggle() {
    this.#timers.splice(0).forEach(clearInterval);
    if (!this.#isOpen) return;
    const every = (ms, action) => setInterval(() => this.#isOpen ? document.hidden || action() : this.#toggle(), ms);
    this.#timers = [every(OVERVIEW_MS, () => this.#read()),
                    every(COUNTDOWN_MS, () => { for (const row of this.#leaseRows.values()) row.countDown(); })];
    setText(this.#refusal, "");
    this.#read();
  }

  async #read() {
    if (this.#isReading) return;
    this.#isReading = true;
    const typed = this.#prefix.value, answer = await this.send({action: "coordination", prefix: fromText(typed)});
    this.#isReading = false;
    if (typed !== this.#prefix.value) return this.#read();
    setText(this.#error, answer.error ?? "");
    this.#more.hidden = !answer.more;
    for (const listing of [this.#locks, this.#topics, this.#leases]) listing.view.hidden = Boolean(answer.error);
    this.#subscribers.view.hidden = !answer.subscribers?.length;
    if (answer.error) return;
    this.#subscribers.showTexts(answer.subscribers.map(subscriberCells));
    this.#locks.showTexts(answer.locks.map(lockCells));
    this.#topics.showTexts(answer.topics.flatMap(topicCells));
    this.#showLeases(answer.leases);
  }

  #showLeases(leases) {
    const revoke = this.cluster.canChange ? lease => this.#revoke(lease) : null;
    this.#leaseRows = new Map(leases.map(({lease}) => [lease, this.#leaseRows.get(lease) ?? new LeaseRow(lease, revoke)]));
    for (const lease of leases) this.#leaseRows.get(lease.lease).show(lease);
    this.#leases.show([...this.#leaseRows.values()].map(row => row.view));
  }

  async #revoke(lease) {
    const {error} = await this.send({action: "revoke", lease});
    setText(this.#refusal, error ? `Revoking lease ${lease} failed: ${error}` : "");
    this.#read();
  }
}

function lockCells({name, holder, token, waiting, waiters}) {
  const who = hex => toText(hex, {isCut: true}).replace(/^"([^"\\]*)"$/, "$1");            // mostly a string of JSON
  const next = [...waiters.map(who), ...waiting > waiters.length ? [`${format(waiting - waiters.length)} more`] : []];
  return [keyText(name), who(holder), `${token}`, next.join(", ") || "nobody"];
}

// One row for each group.
function topicCells({name, messages, delayed, bytes, lost, groups}) {
  const rows = groups.map(group => [keyText(group.name) + (group.blocked ? " (blocked by failures)" : ""),
                                    ...[group.waiting, group.held, group.delayed, group.dead].map(n => format(n)),
                                    group.oldest_age_s === null ? "" : formatSpan(1000 * group.oldest_age_s)]);
  const kept = format(messages) + (delayed ? ` + ${format(delayed)} delayed` : "") + (lost ? `, ${format(lost)} deleted before they were done` : "");
  const own = [keyText(name), kept, formatSize(bytes)];
  return (rows.length ? rows : [Array(6).fill("")]).map((cells, i) => [...i ? ["", "", ""] : own, ...cells]);
}

function subscriberCells({topic, name, lag, lag_exact, age_s, holder, waiting, pruning}) {
  const reader = (holder ? toText(holder, {isCut: true}) : "away") + (waiting ? `, ${format(waiting)} waiting` : "");
  return [keyText(topic), keyText(name), format(lag) + (lag_exact ? "" : "+"),
          age_s === null ? "" : formatSpan(1000 * age_s), reader, PRUNING_TEXTS[pruning]];
}

// A table with a title, or a sentence if it has no rows. Rows that stay keep their focus and selected text.
class Listing {
  #texts = new Map();        // the texts of a row, as JSON → the row

  constructor(title, columns, none) {
    this.table = table(columns, []);
    this.none = h("p", {}, none);
    this.view = h("section", {class: title.toLowerCase(), hidden: true}, h("h4", {}, title), this.table, this.none);
  }

  show(rows) {
    const [body] = this.table.tBodies;
    for (const row of [...body.rows]) if (!rows.includes(row)) row.remove();
    rows.forEach((row, i) => { if (body.rows[i] !== row) body.insertBefore(row, body.rows[i] ?? null); });
    this.table.hidden = !rows.length;
    this.none.hidden = rows.length > 0;
  }

  showTexts(rows) {
    this.#texts = new Map(rows.map((cells, i) => {
      const id = JSON.stringify([i, cells]);
      return [id, this.#texts.get(id) ?? h("tr", {}, ...cells.map(text => h("td", {title: text}, text)))];
    }));
    this.show([...this.#texts.values()]);
  }
}

class LeaseRow {
  #keys = h("td");
  #owner = h("td");
  #bar = h("i");
  #left = h("span");
  #ttlMs = 0;
  #end = 0;                  // by performance.now()

  // Revoking takes two clicks, since rows move when a lease ends.
  constructor(lease, revoke) {
    const arm = isArmed => { button.textContent = isArmed ? "Confirm" : "Revoke"; button.className = isArmed ? "error" : ""; };
    const button = h("button", {title: `End lease ${lease} and delete its keys`, onblur: () => arm(false), onclick() {
      if (button.className) revoke(lease);
      arm(!button.className);
    }}, "Revoke");
    this.view = h("tr", {}, h("td", {title: lease}, lease), this.#keys, this.#owner,
                  h("td", {}, h("span", {class: "bar"}, this.#bar), this.#left), h("td", {}, revoke ? button : ""));
  }

  show({keys, key_count, owner, ttl_ms, left_ms}) {
    const names = keys.map(key => keyText(key).replace(/(#.*\/)0+(?=\d+$)/, "$1…"));       // a lock's number is padded
    if (key_count > keys.length) names.push(`${format(key_count - keys.length)} more`);
    setText(this.#keys, names.join(", ") || "none");
    this.#keys.title = keys.map(keyText).join("\n");
    setText(this.#owner, owner);
    this.#ttlMs = ttl_ms;
    this.#end = performance.now() + left_ms;
    this.countDown();
  }

  countDown() {
    const left = Math.min(Math.max(0, this.#end - performance.now()), this.#ttlMs);
    this.#bar.style.width = `${100 * left / this.#ttlMs}%`;
    setText(this.#left, `${formatSpan(left)} of ${formatSpan(this.#ttlMs).replace(".0 ", " ")}`);
  }
}
