// Shows the plan of an undo, and carries out its ticked rows or gives the command that does.
//
// The server keeps the plan, and the page names rows by their numbers. So nothing is written that was not shown.
// Answers may arrive out of order: each is dropped unless its plan, row or ticks are still those on the page.
import {diffLine, h} from "../elements.js";
import {keyText} from "../formats/bytes.js";
import {count, format, moment} from "../words.js";
import {placeOf} from "./bursts.js";
import {adviceOf, canBeTicked, nameOf, PlanRows} from "./plan_rows.js";

const UNDO_RETRY_MS = 2000;
const CHANGE_WORDS = {created: "New, and last written", changed: "Last changed", deleted: "Deleted"};

// Returns a sentence such as "The undo brings back 2 keys and deletes 1 key."
function describeUndo(rows, noun) {
  const verbs = {restore: "brings back", revert: "changes back", delete: "deletes"};
  const parts = Object.entries(verbs).flatMap(([effect, verb]) => {
    const number = rows.filter(row => row.effect === effect).length;
    return number ? `${verb} ${count(number, noun)}` : [];
  });
  return parts.length ? `The undo ${new Intl.ListFormat("en-GB").format(parts)}.` : "No row is ticked.";
}

export class PlanView {
  view = h("section", {class: "plan"});
  #asked = null;             // the first argument of open()
  #plan = null;              // the answer to it
  #rows = null;
  #opened = null;            // the row whose difference is shown
  #choices = 0;              // how often the ticks have changed
  #isRunning = false;
  #difference = h("aside");
  #summary = h("p", {class: "summary", "aria-live": "polite"});
  #command = h("pre", {tabindex: 0, "aria-label": "Command"});
  #copy = h("button", {onclick: () => this.#copyCommand()});
  #undo = h("button", {class: "confirm", onclick: () => this.#carryOut()});
  #footer = h("footer");

  constructor(cluster, send, onUndone) {
    this.cluster = cluster;
    this.send = send;
    this.onUndone = onUndone;
    this.#showOnly("Click a bar or a burst, or drag across the chart, to see what changed and what an undo would do.");
  }

  // `question` has the fields of the command "plan", and `when` is for the title. `reachesOutside` tells that its burst also
  // has objects outside its namespace. Does nothing while an undo runs, whose result must be seen.
  // The plan for a prefix within Kubernetes also has the objects outside that prefix, which begin without a tick.
  async open({question, when, reachesOutside}, isWanted = ({key}) => key.startsWith(question.prefix)) {
    if (this.#isRunning) return;
    const asked = this.#asked = {question, when, reachesOutside};
    this.#showOnly("Making the plan…");
    const plan = await this.send({action: "plan", ...question});
    if (asked !== this.#asked) return;
    if (plan.error) return this.#showOnly(h("span", {class: "error", role: "alert"}, plan.error));
    this.#plan = plan;
    this.#rows = new PlanRows(plan.rows, isWanted, () => this.#describeChoice(), row => this.#showDifference(row));
    this.#draw();
  }

  get #noun() { return this.#plan.rows[0]?.object ? "object" : "key"; }

  #showOnly(content) { this.view.replaceChildren(h("p", {class: "only"}, content)); }

  #draw() {
    const {question, when} = this.#asked;
    const {rows, notes} = this.#plan;
    this.#rows.view.prepend(...notes.map(note => h("li", {class: "note"}, ...adviceOf(note))),
                            ...this.#otherPlans().map(button => h("li", {class: "remark"}, button)));
    const {needs_into_etcd: isOfMirror} = this.#plan;
    const advice = isOfMirror ? "Run this in a shell, or use the link of console --into-etcd" : "Read-only: run this in a shell";
    const offer = this.cluster.canUndo && !isOfMirror ? this.#undo : h("span", {class: "remark"}, advice);
    this.#footer.replaceChildren(this.#summary, offer, h("div", {class: "command"}, this.#command, this.#copy));
    this.#opened = null;
    this.#difference.replaceChildren();
    const title = h("h2", {}, `Undo ${placeOf(question)}`, h("span", {}, when));
    this.view.replaceChildren(h("header", {}, title, this.#rows.totals), this.#rows.view, this.#difference, this.#footer);
    this.#rows.openFirst();
    this.#describeChoice();
    if (!rows.some(canBeTicked)) this.#footer.replaceChildren(h("p", {}, rows.length ? "No row can be undone." : "There is nothing to undo."));
  }

  // Returns a button for each plan that has changes of the same time which this one leaves out.
  #otherPlans() {
    const {question, when, reachesOutside} = this.#asked;
    const {since, until} = question;
    const buttons = this.#plan.kubernetes_prefixes.map(prefix => h("button",
      {onclick: () => this.open({question: {prefix, kubernetes: "undo", since, until}, when})},
      `Plan Kubernetes' objects in ${keyText(prefix)}`));
    if (!reachesOutside) return buttons;
    const isOwn = ({object}) => ["", keyText(question.namespace)].includes(object.namespace);
    const widen = () => this.open({question: {...question, namespace: ""}, when}, isOwn);
    return [...buttons, h("button", {onclick: widen}, "Plan with the objects outside the namespace")];
  }

  async #showDifference(row) {
    this.#opened = row;
    const when = row.time_unknown ? "at an unknown time" : row.time && `at ${moment(row.time)}`;
    const story = [CHANGE_WORDS[row.change], row.user && `by ${row.user}`, when];
    const revision = row.revision ? `, revision ${format(row.revision)}` : "";
    const article = h("article", {tabindex: 0});
    const legend = canBeTicked(row) ? "− now, + after the undo" : "The undo does not write this.";
    this.#difference.replaceChildren(h("h3", {}, nameOf(row)),
      h("p", {}, story.filter(Boolean).join(" ") + revision, h("br"), legend), article);
    const {undo_lines: lines, error} = await this.send({action: "plan_row", plan: this.#plan.plan, row: row.row});
    if (row === this.#opened) article.append(...error ? [h("span", {class: "error"}, error)] : lines.map(diffLine));
  }

  #choice() { return {plan: this.#plan.plan, rows: this.#rows.ticked.map(({row}) => row)}; }

  // The old command goes at once, so that nobody copies one that differs from the ticks.
  async #describeChoice(warning = "") {
    const choice = ++this.#choices;
    const {ticked} = this.#rows;
    this.#summary.replaceChildren(h("b", {}, describeUndo(ticked, this.#noun)), h("span", {class: "error"}, warning));
    this.#undo.textContent = `Undo ${count(ticked.length, "change")}`;
    this.#undo.disabled = true;
    this.#command.textContent = "";
    this.#copy.textContent = "Copy";
    this.#copy.disabled = true;
    if (!ticked.length) return;
    const {command, remark, blocked, error} = await this.send({action: "plan_command", ...this.#choice()});
    if (choice !== this.#choices) return;
    if (blocked) {
      this.#rows.untick(new Set(blocked));
      return this.#describeChoice(` Also unticked ${count(blocked.length, "row")}. ${remark}.`);
    }
    this.#undo.disabled = false;
    this.#command.append(error ? h("span", {class: "error"}, error) : command);
    this.#copy.disabled = Boolean(error);
    if (remark && !warning) this.#summary.append(` ${remark}`);
  }

  async #copyCommand() {
    try {
      await navigator.clipboard.writeText(this.#command.textContent);
      this.#copy.textContent = "Copied";
    } catch {                          // A page that comes from another machine without TLS has no such clipboard.
      getSelection().selectAllChildren(this.#command);
      this.#copy.textContent = document.execCommand("copy") ? "Copied" : "Press Ctrl+C";
    }
  }

  async #carryOut() {
    const progress = h("p", {role: "status"}, "Undoing…");
    this.#isRunning = true;
    this.#rows.lock();
    this.#footer.replaceChildren(progress);
    let state = await this.send({action: "undo_plan", ...this.#choice()});
    while ((state.running || state.unanswered) && this.view.isConnected) {
      progress.textContent = state.unanswered ? "The console does not answer. The undo may still be running."
        : `Undoing… ${state.progress}`;
      if (state.unanswered) await new Promise(resolve => setTimeout(resolve, UNDO_RETRY_MS));
      state = await this.send({action: "undo_state", plan: this.#plan.plan});
    }
    this.#isRunning = false;
    this.#showResult(state);
    this.onUndone();
  }

  #showResult({error, count: undone, remade, revision, warning}) {
    if (!error) {
      const text = `Undone: ${count(undone, this.#noun)}${revision ? `, revision ${format(revision)}` : ""}.`;
      const others = remade ? ` Controllers had already made ${format(remade)} more again.` : "";
      const next = this.#plan.plan_again ? h("button", {onclick: () => this.open(this.#asked)}, "Plan again") : "";
      const alarm = warning ? h("p", {class: "error", role: "alert"}, warning) : "";
      return this.#footer.replaceChildren(h("p", {class: "done", role: "status"}, text, others), alarm, next);
    }
    const keys = new Set(this.#rows.ticked.map(({key}) => key));
    this.#footer.replaceChildren(h("p", {class: "error", role: "alert"}, `The undo did not finish: ${error}`),
      h("button", {onclick: () => this.open(this.#asked, ({key}) => keys.has(key))}, "Plan again"));
  }
}
