// The view in which an incident is found and taken back: a chart of the changes, their bursts, and the plan of an undo.
// Its parts are in the folder changes/.
import {ActivityChart} from "../changes/activity_chart.js";
import {BurstList, questionOf, revisionsText} from "../changes/bursts.js";
import {PlanView} from "../changes/plan.js";
import {atMost, h, setText} from "../elements.js";
import {fromText} from "../formats/bytes.js";
import {capitalize, count, format, moment} from "../words.js";

const PERIODS = [["5 minutes", 5], ["15 minutes", 15], ["1 hour", 60], ["6 hours", 360], ["1 day", 1440], ["7 days", 10_080]];
const RELOAD_PAUSE_MS = 3000;
const RELOAD_PAUSE_FACTOR = 20;      // An open page reads the history for at most a twentieth of the time.

const timesText = ({from, to}) => [...new Set([moment(from), moment(to)])].join(" to ");

// Returns what the reader of a mirror's history must know. For other clusters it is empty.
function describeMirror({mirror, gaps = [], warnings = [], bursts}) {
  const sentences = warnings.map(warning => `${capitalize(warning)}.`);
  if (gaps.length) {
    const times = timesText({from: gaps[0].from, to: gaps.at(-1).to});
    sentences.push(`The history has ${count(gaps.length, "gap")} (${times}); the changes of a gap show at its end.`);
  }
  if (bursts.some(burst => burst.times_unknown)) {
    sentences.push("The mirror got some changes late, so their times are unknown; choose them from the bursts.");
  }
  if (mirror) sentences.push("This is a mirror: the times are those of arrival, and etcd names no author.");
  return sentences.join(" ");
}

export class ChangesPanel {
  #period = h("select", {"aria-label": "Period", onchange: () => this.#load()},
    ...PERIODS.map(([name, minutes]) => h("option", {value: minutes * 60_000, selected: minutes === 60}, name)));
  #prefix = h("input", {placeholder: "prefix", "aria-label": "Only this prefix", spellcheck: "false",
                        oninput: atMost(500, () => this.#load())});
  #namespace = h("input", {placeholder: "namespace", "aria-label": "Only this namespace", spellcheck: "false", hidden: true,
                           oninput: atMost(500, () => this.#load())});
  #earlier = h("button", {onclick: () => this.#moveTo(this.#shown?.read_from)}, "Earlier");
  #latest = h("button", {hidden: true, onclick: () => this.#moveTo(undefined)}, "Latest");
  #remark = h("p", {role: "status"});
  #mirror = h("small", {class: "mirror"});
  #written = h("span", {class: "written"});
  #deleted = h("span", {class: "deleted"});
  #chart = new ActivityChart(burst => this.#choose(burst), times => this.#chooseTime(times));
  #bursts = new BurstList(burst => this.#choose(burst));
  #plan;
  #end = undefined;          // of the period; undefined: now
  #shown = null;             // the last answer to "activity"
  #loads = 0;                // how many were sent
  #nextLoad = 0;             // as performance.now()

  constructor(cluster, send) {
    this.send = send;
    this.#plan = new PlanView(cluster, send, () => this.#load());
    const tools = h("header", {}, this.#period, this.#prefix, this.#namespace, this.#earlier, this.#latest,
                    this.#remark, this.#written, this.#deleted, this.#mirror);
    this.view = h("section", {class: "changes"}, tools, this.#chart.view, this.#bursts.view, this.#plan.view);
  }

  update() {
    const isWatched = !document.hidden && this.view.checkVisibility() && this.#end === undefined;
    if (isWatched && performance.now() >= this.#nextLoad) this.#load();
  }

  // Plans the undo of all that has happened to a prefix since a moment.
  planSince(prefix, {revision, time}) {
    this.#mark(null);
    this.#plan.open({question: {prefix, since: revision}, when: `since ${moment(time)}`});
  }

  get #filter() { return {prefix: fromText(this.#prefix.value), namespace: fromText(this.#namespace.value.trim())}; }

  #choose(burst) {
    this.#mark(burst);
    const when = burst.times_unknown ? revisionsText(burst) : timesText(burst);
    this.#plan.open({question: questionOf(burst), when, reachesOutside: burst.reaches_outside});
  }

  async #chooseTime(times) {
    this.#mark(times);
    const revisionAt = time => this.send({action: "moment", time, for_plan: true});
    const [first, last] = await Promise.all([times.from - 1, times.to].map(revisionAt));
    if (first.error || last.error) return this.#say(first.error ?? last.error, true);
    if (first.warning || last.warning) this.#say(`${capitalize(first.warning ?? last.warning)}.`, true);
    const question = {...this.#filter, since: first.revision, until: last.revision};
    if (question.namespace) {
      question.kubernetes = "undo";
      question.prefix ||= this.#shown.bursts.find(({kubernetes}) => kubernetes)?.prefix;
      if (!question.prefix) return this.#say("This namespace has only changes of status in this period.");
    }
    this.#plan.open({question, when: timesText(times)});
  }

  #mark(burst) {
    this.#chart.mark(burst);
    this.#bursts.mark(burst);
  }

  #moveTo(end) {
    this.#end = end;
    this.#latest.hidden = end === undefined;
    this.#load();
  }

  async #load() {
    const load = ++this.#loads;
    const began = performance.now();
    this.#nextLoad = Infinity;
    const slow = setTimeout(() => load === this.#loads && this.#say("Reading the history…"), 500);
    const answer = await this.send({action: "activity", ...this.#filter, span_ms: Number(this.#period.value), to: this.#end});
    clearTimeout(slow);
    if (load !== this.#loads) return;
    this.#nextLoad = performance.now() + Math.max(RELOAD_PAUSE_MS, RELOAD_PAUSE_FACTOR * (performance.now() - began));
    if (answer.error) this.#say(answer.error, true);
    else this.#show(answer);
  }

  #show(activity) {
    this.#shown = activity;
    const total = name => format(activity[name].reduce((sum, changes) => sum + changes, 0));
    setText(this.#written, `${total("written")} created or changed`);
    setText(this.#deleted, `${total("deleted")} deleted`);
    const remarks = {
      pruned: `The history before ${moment(activity.read_from)} is pruned.`,
      first_copy: `The mirror began at ${moment(activity.read_from)}.`,
      limit: `Read back to ${moment(activity.read_from)} only. Click Earlier, or type a prefix.`,
    };
    const coarse = activity.only_counted_to && `Up to ${moment(activity.only_counted_to)}, some objects were only counted.`;
    this.#say([remarks[activity.stopped_by], coarse].filter(Boolean).join(" "));
    setText(this.#mirror, describeMirror(activity));
    if (activity.has_kubernetes) this.#namespace.hidden = false;
    this.#earlier.disabled = ["pruned", "first_copy"].includes(activity.stopped_by);
    this.#chart.show(activity);
    this.#bursts.show(activity);
  }

  #say(text, isError = false) {
    setText(this.#remark, text);
    this.#remark.className = isError ? "error" : "";
  }
}
