// The dialog of an undo.
import {h} from "../elements.js";
import {keyText} from "../formats/bytes.js";
import {count, format, moment, shorten} from "../words.js";

const CHANGES_OPEN_MAX = 10;

// What has changed since a moment, and the button that takes exactly that back.
export class UndoPanel {
  view = h("dialog", {class: "sheet undo", "aria-label": "Changes"});

  constructor(cluster, send) {
    this.cluster = cluster;
    this.send = send;
  }

  // Calls onUndone(answer) after an undo.
  async open(prefix, {revision: since, time}, onUndone, problem = "") {
    const question = {prefix, all: !prefix, since}, plan = await this.send({action: "diff", ...question});
    const error = h("p", {class: "error", role: "alert"}, plan.error ?? problem);
    const undo = h("button", {class: "confirm", onclick: async () => {
      undo.disabled = true;
      const answer = await this.send({action: "undo", ...question, until: plan.until});
      if (answer.error) return this.open(prefix, {revision: since, time}, onUndone, `Not done: ${answer.error}`);
      this.view.close();
      onUndone(answer);
    }}, `Undo ${count(plan.count ?? 0, "change")}`);
    this.view.replaceChildren(
      h("h3", {}, `Changes ${prefix ? `of ${shorten(keyText(prefix), 40)} ` : ""}since ${moment(time)}`),
      h("ol", {tabindex: 0}, ...plan.error ? [] : this.#itemsOf(plan)), error,
      h("footer", {}, h("p", {}, plan.steps > 1 ? `The undo takes ${plan.steps} steps, and is not atomic.`
        : plan.count ? "The undo is one new write, which can be undone too." : ""),
        ...plan.count && this.cluster.canChange ? [undo] : [],
        h("button", {autofocus: true, onclick: () => this.view.close()}, "Close")));
    if (!this.view.open) this.view.showModal();
  }

  #itemsOf({changes, count: all, left_alone, left_alone_count}) {
    const line = ([mark, text]) => h({"-": "del", "+": "ins"}[mark] ?? "span", {}, `${{"-": "−", "@": "…"}[mark] ?? mark} ${text}`);
    const items = changes.map(({key, change, revision, user, time, lines}) =>
      h("li", {}, h("details", {open: changes.length <= CHANGES_OPEN_MAX},
        h("summary", {}, h("b", {}, keyText(key)),
          h("span", {}, [change, `revision ${format(revision)}`, user, moment(time)].filter(Boolean).join(" · "))),
        h("article", {}, ...lines.map(line)))));
    const remarks = [
      ...all ? [] : ["There is nothing to undo."],
      ...all > changes.length ? [`And ${format(all - changes.length)} more; “paxledger undo --dry-run” lists all.`] : [],
      ...left_alone.map(({key, reason}) => `${keyText(key)} is left alone: ${reason}.`),
      ...left_alone_count > left_alone.length ? [`And ${format(left_alone_count - left_alone.length)} more are left alone.`] : []];
    return [...items, ...remarks.map(text => h("li", {class: "remark"}, text))];
  }
}
