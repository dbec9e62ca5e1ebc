// Lists the bursts of a period: the changes of one incident, or the routine work in a namespace.
import {h, setText} from "../elements.js";
import {keyText} from "../formats/bytes.js";
import {count, format, moment} from "../words.js";

const sizeOf = ({created, changed, deleted}) => created + changed + deleted;

// Names the keys of a burst, or of the question for a plan.
export function placeOf({prefix, kubernetes, namespace, kind}) {
  if (!kubernetes) return prefix ? keyText(prefix) : "all keys";
  if (namespace) return `namespace ${keyText(namespace)}`;
  return kind ? keyText(kind).replaceAll(",", ", ") : "all namespaces";
}

// The fields of the command "plan" that select a burst. While Kubernetes may still be deleting, the plan finds the end.
export const questionOf = ({prefix, user, since, until, kubernetes, namespace, kind, may_continue}) =>
  ({prefix, user, since, until: may_continue ? undefined : until, kubernetes, namespace, kind});

// Returns lines such as "by helm, release shop" and the names of objects. Kubernetes records no tool for a deletion.
function detailsOf({objects, more_objects, tools, release, routine}) {
  const author = release ? `helm, release ${keyText(release)}` : tools.join(", ");
  const kind = [routine && "routine", author && `by ${author}`].filter(Boolean).join(", ");
  return [kind, [...objects, ...more_objects ? ["…"] : []].join(", ")].filter(Boolean);
}

// Names a burst whose times the mirror has not seen.
export const revisionsText = ({since}) => `after revision ${format(since)}`;

// A burst's identity stays the same while the burst grows.
const identityOf = burst => JSON.stringify({...questionOf(burst), until: 0});

const BURST_ORDERS = {
  "newest first": (a, b) => b.since - a.since,
  "most deleted": (a, b) => b.deleted - a.deleted,
  "largest first": (a, b) => sizeOf(b) - sizeOf(a),
};

export class BurstList {
  #title = h("h2", {}, "Bursts");
  #order = h("select", {"aria-label": "Order", onchange: () => this.#draw()},
    ...Object.keys(BURST_ORDERS).map(name => h("option", {}, name)));
  #items = h("ol");
  #bursts = [];
  #marked = null;            // the identity of the chosen one
  view = h("section", {class: "bursts"}, h("header", {}, this.#title, this.#order), this.#items);

  constructor(choose) { this.choose = choose; }

  show({bursts, burst_count: all}) {
    this.#bursts = bursts;
    setText(this.#title, all > bursts.length ? `Largest ${bursts.length} of ${format(all)}` : count(all, "burst"));
    if (!this.#items.matches(":active")) this.#draw();           // A row must not go while it is being clicked.
  }

  mark(burst) {
    this.#marked = burst && identityOf(burst);
    this.#draw();
    this.#buttonOf(this.#marked)?.scrollIntoView({block: "nearest"});
  }

  #buttonOf(identity) { return [...this.#items.querySelectorAll("button")].find(({value}) => value === identity); }

  #draw() {
    const focused = this.#items.querySelector(":focus")?.value;
    const order = BURST_ORDERS[this.#order.value];
    const sorted = this.#bursts.toSorted((a, b) => Boolean(a.routine) - Boolean(b.routine) || order(a, b));
    this.#items.replaceChildren(...sorted.map(burst => this.#itemOf(burst)));
    if (!sorted.length) this.#items.append(h("li", {class: "remark"}, "No changes were found in this period."));
    this.#buttonOf(focused)?.focus({preventScroll: true});
  }

  #itemOf(burst) {
    const value = identityOf(burst);
    const counts = ["deleted", "changed", "created"].filter(kind => burst[kind])
      .map(kind => h("span", {class: kind}, `${format(burst[kind])} ${kind}`));
    if (burst.kubernetes === "undelete" && !burst.deleted) counts.unshift(h("span", {class: "deleted"}, "being deleted"));
    const lines = burst.kubernetes
      ? [h("small", {class: "wide"}, ...counts), ...detailsOf(burst).map(text => h("small", {class: "wide", title: text}, text))]
      : [h("small", {}, ...counts), h("small", {}, keyText(burst.user))];
    const button = h("button", {value, "aria-pressed": `${value === this.#marked}`, onclick: () => this.choose(burst)},
      h("b", {title: placeOf(burst)}, placeOf(burst)), h("time", {}, burst.times_unknown ? revisionsText(burst) : moment(burst.from)), ...lines);
    return h("li", {class: burst.routine ? "routine" : false}, button);
  }
}
