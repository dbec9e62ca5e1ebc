// The web console of Paxledger: shows a cluster live, and sends what its buttons order.
//
//   renderConsole(element, source)  draws the console into the element and returns a function that stops it
//   connect(url)                    the source of a web page: server-sent events and POST requests
//   source.subscribe(listener)      calls listener(event) for every event and returns a function that stops that
//   source.send(command)            returns a promise of the answer
//
// docs/reference/console.md lists the events and commands. A source adds the event "lost": no connection, or
// `refused`.
//
// Events flow one way: source → Cluster → panels. A panel has a `view` (its element), a method for each type of event
// that it shows, and perhaps update(), which is called soon after any event.

const FLIGHT_MS = 250;        // how long a message is seen on its way; a real one takes less than a millisecond
const ROUND_MS = 1300;        // how often a round of ordinary messages is shown
const HISTORY_MS = 120_000;   // what the chart can show
const SILENCE_MS = 10_000;    // the server sends a sample every second
const BLOCKS_KEPT = 100, BLOCKS_SHOWN = 24, BLOCK_WIDTH = 144;
const OPERATIONS_SHOWN = 100, LOG_LENGTH = 100;
const EDITED_BYTES_MAX = 16_384;
const still = matchMedia("(prefers-reduced-motion: reduce)");

export function renderConsole(element, source) {
  const notice = h("p", {class: "notice", role: "alert", hidden: true});
  let show = () => {};
  const send = command => source.send(command).catch(() => ({error: "The console does not answer."}));
  const begin = async plan => {                        // if it works, "cluster" comes again
    const {error} = await send({action: "begin", plan});
    if (error) setText(notice, `The link does not work: ${error}`);
    notice.hidden = !error;
  };
  element.classList.add("paxledger");
  element.replaceChildren(notice);
  const stop = source.subscribe(event => {
    if (event.type === "lost") {
      setText(notice, event.refused ? "This link is no longer valid. Ask for the new one."
        : "The console does not answer. Trying again…");
      notice.hidden = false;
    } else if (event.type === "cluster") {
      notice.hidden = true;
      if (event.plan && source.plan) begin(source.plan);
      source.plan = null;
      const panels = makePanels(new Cluster(event, source.address), send, element.classList.contains("compact"));
      element.replaceChildren(notice, h("main", {}, ...panels.views));
      show = panels.show;
    } else {
      show(event);
    }
  });
  return () => {
    stop();
    element.replaceChildren();
  };
}

function makePanels(cluster, send, compact) {
  const ring = new RingPanel(cluster, send), status = new StatusPanel(cluster, send), panels = [status, ring];
  if (cluster.plan) {
    panels.push(new TimePanel(cluster, send, compact));
  } else {
    const coordination = new CoordinationPanel(cluster, send);
    status.view.append(coordination.button);
    panels.push(new ChartPanel(), coordination);
  }
  const first = panels.length, checkpoints = new CheckpointPanel(cluster), chain = new ChainPanel(send, checkpoints.button);
  if (!cluster.plan) {
    const proof = new ProofPanel(), undo = new UndoPanel(cluster, send);
    panels.push(new DataPanel(cluster, send, height => chain.open(height), proof.open, undo), checkpoints, proof, undo);
  }
  panels.push(new LogPanel(cluster), chain);
  const views = panels.map(panel => panel.view);
  if (compact) views.push(h("details", {}, h("summary", {}, "Keys, events and blocks"), ...views.splice(first)));
  const update = atMost(400, () => { for (const panel of panels) panel.update?.(); });
  const apply = event => {
    for (const change of cluster.apply(event)) for (const panel of panels) panel[change.type]?.(change);
    update();
  };
  return {
    views,
    show(event) {                      // a leader is shown when the messages that elected it have arrived
      const wait = event.role === "leader" && !event.replay ? ring.electionLeft() : 0;
      if (wait > 0) setTimeout(apply, wait, event); else apply(event);
    },
  };
}

export function connect(url = "") {
  const token = new URLSearchParams(location.search).get("token");
  const address = path => url + path + (token ? `?token=${encodeURIComponent(token)}` : "");
  return {
    address: `${location.origin}/`,
    plan: planOf(new URLSearchParams(location.hash.slice(1))),      // of the simulated cluster that the link names
    subscribe(listener) {
      let stream, timer;
      const wait = (ms, action) => { clearTimeout(timer); timer = setTimeout(action, ms); };
      const retry = () => {
        listener({type: "lost", refused: stream.readyState === EventSource.CLOSED});
        stream.close();
        wait(1000, open);
      };
      const open = () => {
        stream = new EventSource(address("/events"));
        stream.onerror = retry;
        stream.onmessage = ({data}) => { wait(SILENCE_MS, retry); listener(JSON.parse(data)); };
        wait(SILENCE_MS, retry);
      };
      open();
      return () => { clearTimeout(timer); stream.close(); };
    },
    async send(command) {
      const response = await fetch(address("/command"), {
        method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify(command)});
      return response.ok ? response.json() : {error: await response.text()};
    },
  };
}

// The widget of a notebook (python/paxledger/widget.py): the same events and commands as messages of Jupyter.
export default {
  render({model, el}) {
    const answers = new Map();                                         // command id → resolve its promise
    const receive = ({id, answer}) => { answers.get(id)?.(answer); answers.delete(id); };
    model.on("msg:custom", receive);
    el.classList.add("compact");
    const stop = renderConsole(el, {
      subscribe(listener) {
        const relay = ({event}) => event && listener(JSON.parse(event));
        model.on("msg:custom", relay);
        model.send({start: true});
        return () => model.off("msg:custom", relay);
      },
      send: command => new Promise(resolve => {
        const id = crypto.getRandomValues(new Uint32Array(2)).join("-");
        answers.set(id, resolve);
        model.send({id, command});
      }),
    });
    return () => { stop(); model.off("msg:custom", receive); model.send({end: true}); };
  },
};

// ---------------------------------------------------------------------------------------------- what is known

class Cluster {
  links = new Map();         // "1>2" → the fault of this direction
  #voters = new Set();       // empty until it is known
  #health = {};              // as `paxledger status` judges a live cluster
  #leader = {};              // the latest one: {node, ballot}
  #lostAt = null;            // since when no leader has a majority
  #tops = [0, 0];            // the greatest height at the last two samples

  constructor({nodes, read_only, plan}, address = "http://127.0.0.1:7301/") {
    this.plan = plan;        // of a simulated cluster
    this.address = address;  // for links; in a notebook, where `paxledger sim --play` serves this page
    this.nodes = new Map(nodes.map(id => [id, {node: id, state: "", role: "", ballot: "", problem: "", height: 0}]));
    this.canChange = !read_only;
  }

  // Returns what to show: the event itself, and a "mark" for each fault and new leader that it tells of.
  apply(event) {
    let marks = [];
    if (event.type === "node") marks = this.#applyNode(event);
    if (event.type === "voters") marks = this.#applyVoters(event);
    if (event.type === "health") this.#health = event;
    if (event.type === "links") marks = this.#applyLinks(event);
    if (event.type === "heights") for (const node of this.nodes.values()) node.height = event.heights[node.node] ?? 0;
    if (event.type === "sample") this.#tops = [this.#tops[1], this.top];
    if (["node", "links"].includes(event.type)) this.#lostAt = this.leader ? null : this.#lostAt ?? event.time;
    return [event, ...marks.map(mark => ({type: "mark", time: event.time, ...mark}))];
  }

  #applyNode(event) {
    const {node, state, role, ballot, time} = event, before = this.nodes.get(node), marks = [];
    if (!before || time < before.time) return [];
    this.nodes.set(node, {...before, ...event});
    const verb = {killed: "kill", paused: "pause", stopped: "stop"}[state]
      ?? (before.state === "paused" ? "resume" : "start");
    if (before.state && before.state !== state) marks.push({label: `${verb} ${node}`, text: `Node ${node}: ${state}.`});
    if (before.state && role === "leader" && ballot !== this.#leader.ballot) marks.push(this.#markLeader(event));
    if (role === "leader") this.#leader = {node, ballot};
    return marks;
  }

  // A failover lasts from `since` until the time of its mark.
  #markLeader({node, ballot, time}) {
    const old = this.#leader.node, text = `Node ${node} leads with ballot ${ballot}.`;
    if (!old || old === node || !this.votes(old)) return {label: `node ${node} leads`, text, leader: true};
    return {label: `failover ${old} → ${node}`, text, leader: true, since: Math.min(this.#lostAt ?? time, time)};
  }

  #applyVoters({voters}) {
    const before = this.#voters;
    this.#voters = new Set(voters);
    if (!before.size) return [];
    const changed = [...this.nodes.keys()].filter(id => before.has(id) !== this.#voters.has(id));
    return changed.map(id => {
      const label = `node ${id} ${this.votes(id) ? "votes" : "no longer votes"}`;
      return {label, text: `${capitalize(label)}.`};
    });
  }

  #applyLinks({links}) {
    const before = this.links;
    this.links = new Map(links.map(link => [`${link.from}>${link.to}`, link]));
    const changed = [...new Set([...before.keys(), ...this.links.keys()])]
      .filter(key => before.get(key)?.text !== this.links.get(key)?.text);
    if (!changed.length) return [];
    const fault = changed.map(key => this.links.get(key)).find(Boolean);
    const pairs = [...new Set(changed.map(key => key.split(">").sort((a, b) => a - b).join("–")))];
    const name = pairs.length > 1 ? `${pairs.length} links`
      : changed.length > 1 ? pairs[0] : changed[0].replace(">", " → ");
    const verb = !fault ? "heal" : fault.block ? "cut" : fault.text.split(" ")[0];
    return [{label: `${verb} ${name}`,
             text: `${pairs.length > 1 ? name : `Link ${name}`}: ${fault?.text ?? "healed"}.`}];
  }

  clock(time) { return this.plan ? `${(time / 1000).toFixed(3)} s` : clock(time); }
  fault(from, to) { return this.links.get(`${from}>${to}`); }
  isCut(from, to) { return this.fault(from, to)?.block ?? false; }
  get top() { return Math.max(...[...this.nodes.values()].map(node => node.height)); }
  // Blocks that a node lacks. The newest do not count: nodes are asked one after the other.
  lag({height}) { return height < this.#tops[0] ? this.top - height : 0; }
  votes(id) { return !this.#voters.size || this.#voters.has(id); }
  get voters() { return [...this.nodes.values()].filter(({node}) => this.votes(node)); }
  get majority() { return Math.floor(this.voters.length / 2) + 1; }
  get isBroken() { return this.links.size > 0 || [...this.nodes.values()].some(({state}) => state !== "running"); }

  // The working voters that reach the leader, or the largest group if no leader has a majority.
  connected() {
    const up = this.voters.filter(({state, role}) => state === "running" && role);
    const groups = up.map(({node, role}) => ({leads: role === "leader",
      ids: up.map(other => other.node).filter(other => !this.isCut(node, other) && !this.isCut(other, node))}));
    const largest = groups.reduce((a, b) => b.ids.length > a.ids.length ? b : a, {ids: []});
    return (groups.find(group => group.leads && group.ids.length >= this.majority) ?? largest).ids;
  }

  // The leader, if it reaches a majority.
  get leader() {
    const group = this.connected();
    return group.length < this.majority ? undefined
      : this.voters.find(({role, node}) => role === "leader" && group.includes(node));
  }

  get hasWarning() { return Boolean(this.#health.warning); }

  // The lines of `paxledger status` on history, scrub and backup. Lost ranges are in the warning.
  describeUpkeep() {
    const lines = (this.#health.upkeep ?? []).filter(({topic}) => topic !== "lost");
    return lines.map(({topic, text}) => `${topic[0].toUpperCase()}${topic.slice(1)}: ${text}`).join(" · ");
  }

  // What is going on, in two plain sentences.
  describe() {
    if (this.#health.warning) return this.#health.warning;
    const all = this.voters, total = all.length, majority = this.majority, group = this.connected();
    const {leader} = this, apart = {};
    for (const {node, state, role} of all) {
      const why = state === "paused" ? state : state !== "running" ? "down" : role ? "cut off" : "not answering";
      if (!group.includes(node)) (apart[why] ??= []).push(node);
    }
    const causes = Object.entries(apart).map(([why, ids]) => ids.length === 1 ? `Node ${ids[0]} is ${why}.`
      : `Nodes ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)} are ${why}.`).join(" ");
    if (group.length < majority)
      return ["No majority: writes wait.", `${causes} ${majority} of ${total} nodes must reach each other.`];
    if (!leader) return [causes || "No leader.", "Writes wait until a new leader is elected."];
    const spare = Math.min(group.length - majority, this.#health.survives ?? Infinity);
    const reserve = !spare ? `${causes ? "One more" : "Any"} failure stops all writes.`
      : `${causes ? `${spare} more` : `Any ${spare}`} can fail: ${majority} are a majority.`;
    if (causes) return [causes, `The cluster continues with ${group.length} of ${total}. ${reserve}`];
    const troubled = all.find(({problem}) => problem);
    const spares = this.nodes.size - total;
    return [`${count(total, "node")}${spares ? ` and ${count(spares, "spare")}` : ""}, node ${leader.node} leads.`,
            troubled ? `Node ${troubled.node} does not serve requests: ${troubled.problem}.`
              : this.isBroken ? "Some links are slow or lose messages." : reserve];
  }
}

// ---------------------------------------------------------------------------------------------- status

class StatusPanel {
  #headline = h("h1", {"aria-live": "polite"});
  #detail = h("p");
  #upkeep = h("small");
  #error = h("p", {class: "error", role: "alert"});
  #heal = h("button", {class: "heal", hidden: true, onclick: () => this.#healAll()}, "Heal everything");
  #workload = h("input", {type: "checkbox", role: "switch", onchange: () => this.#switch()});
  #switching = Promise.resolve();
  #switches = 0;             // that have no answer yet
  #isOn = false;

  constructor(cluster, send) {
    this.cluster = cluster;
    this.send = send;
    this.view = h("header", {class: "status"}, h("div", {}, this.#headline, this.#detail, this.#error));
    if (!cluster.plan) this.#detail.after(this.#upkeep);
    if (cluster.canChange)
      this.view.append(this.#heal, h("label", {class: "switch"}, this.#workload, "Demo workload"));
  }

  workload({on}) {
    this.#isOn = on;
    if (!this.#switches) this.#workload.checked = on;
  }

  // One after the other, or an earlier one could arrive last.
  #switch() {
    const on = this.#workload.checked;
    this.#switches += 1;
    this.#switching = this.#switching.then(() => this.#order({action: "workload", on})).finally(() => this.#switches--);
  }

  update() {
    const [headline, detail] = this.cluster.describe();
    setText(this.#headline, headline);
    setText(this.#detail, detail);
    this.view.classList.toggle("warns", this.cluster.hasWarning);
    const upkeep = this.cluster.describeUpkeep();
    setText(this.#upkeep, upkeep);
    if (this.#upkeep.title !== upkeep) this.#upkeep.title = upkeep;
    if (this.#heal.hidden === this.cluster.isBroken) this.#heal.hidden = !this.cluster.isBroken;
  }

  async #healAll() {
    this.#heal.disabled = true;
    await this.#order({action: "heal"});
    this.#heal.disabled = false;
  }

  async #order(command) {
    this.#error.textContent = "";
    const {error} = await this.send(command);
    if (!error) return;
    this.#error.textContent = error;
    this.#workload.checked = this.#isOn;
  }
}

// ---------------------------------------------------------------------------------------------- nodes and links

const RING = {width: 860, height: 570, x: 430, rx: 222, top: 60, high: 450};

// How messages look, in causal order. All others are small.
const ELECTION = {PreVote: "ask", PreVoteReply: "answer", Prepare: "prepare", Promise: "promise"};
const KINDS = {...ELECTION, Accept: "accept", Accepted: "accepted"};
const LEGEND = [["ask", "answer", "pre-vote"], ["prepare", "promise", "prepare, promise"],
                ["accept", "accepted", "accept, accepted"], ["other", "others"]];

class RingPanel {
  #places = new Map();                   // id → its place in the picture
  #arrivals = new Map();                 // id → when the last message to it arrives on the screen
  #electionEnd = 0;
  #round = 0;                            // when the last round of Accepts was shown
  #awaited = new Set();                  // "2>1": its Accepted belongs to that round
  #pulse = 0;                            // when small messages were shown
  #screen = null;                        // the size of the picture
  #flights = new Map();                  // id → the dot of a message that can be seen on its way
  #latestTime = {flights: []};           // the last event of its type
  #nodes = h("g");
  #links = h("g");
  #knife = h("path", {class: "knife"});
  #dots = h("div", {class: "dots"});
  #menu = h("div", {popover: "auto", class: "menu"});

  constructor(cluster, send) {
    this.cluster = cluster;
    this.send = send;
    const ids = [...cluster.nodes.keys()].sort((a, b) => a - b);
    this.radius = ids.length > 7 ? 38 : 48;
    this.#arrange(ids);
    this.#links.append(...ids.flatMap(a => ids.filter(b => b > a).map(b => this.#makeLink(a, b))));
    this.#nodes.append(...ids.map(id => this.#makeNode(id)));
    this.svg = h("svg", {viewBox: `0 0 ${RING.width} ${RING.height}`, role: "group", "aria-label": "Cluster"},
                 this.#nodes, this.#links, this.#knife);
    new ResizeObserver(([{contentRect}]) => {
      this.#screen = contentRect;
      this.time(this.#latestTime);
    }).observe(this.#dots);
    if (cluster.canChange) {
      makeButtons(this.#nodes);
      makeButtons(this.#links);
      this.#listenToDrags();
    }
    const hint = cluster.canChange ? "Click a node or link. Drag across links to cut them." : "";
    this.view = h("section", {class: "ring"}, h("div", {class: "stage"}, h("p", {}, hint), this.svg, this.#dots),
      this.#menu, h("footer", {}, ...LEGEND.map(kinds =>
        h("span", {}, ...kinds.slice(0, -1).map(kind => h("i", {class: kind})), kinds.at(-1))),
        h("span", {}, "ballot: epoch.round.node")));
  }

  electionLeft() { return this.#electionEnd - performance.now(); }

  #arrange(ids) {
    const ry = ids.length === 1 ? 0 : RING.high / (1 + (ids.length % 2 ? Math.cos(Math.PI / ids.length) : 1));
    const y = ids.length === 1 ? RING.height / 2 : RING.top + ry;
    ids.forEach((id, i) => {
      const angle = 2 * Math.PI * i / ids.length - Math.PI / 2;
      this.#places.set(id, {x: RING.x + RING.rx * Math.cos(angle), y: y + ry * Math.sin(angle), angle});
    });
  }

  #makeNode(id) {
    const {x, y, angle} = this.#places.get(id), left = Math.cos(angle) < -0.1, radius = this.radius;
    const upright = Math.abs(Math.cos(angle)) < 0.1;                   // its label keeps away from the neighbours
    const shift = upright ? (radius < 48 ? 42 : 22) * Math.sign(Math.sin(angle)) : 0;
    const at = (left ? -1 : 1) * (radius + 16);
    const line = (name, dy) => h("tspan", {class: name, x: at, dy});
    const circle = h("circle", {r: radius});
    return h("g", {"data-id": id, "aria-label": `Node ${id}`, transform: `translate(${x} ${y})`,
                   ...this.cluster.canChange && {onclick: () => this.#openNodeMenu(id, circle)}},
             circle, h("text", {class: "number", "text-anchor": "middle", dy: "0.36em"}, id),
             h("text", {y: shift, "text-anchor": left ? "end" : "start"},
               line("role", "-0.4em"), line("second", "1.3em"), line("third", "1.2em")),
             h("circle", {class: "focus", r: radius + 10}));
  }

  #makeLink(a, b) {
    const [from, to] = this.#ends(a, b), at = {x1: from.x, y1: from.y, x2: to.x, y2: to.y};
    const area = h("line", {...at, class: "area"});
    return h("g", {"data-link": `${a} ${b}`, "aria-label": `Link ${a} to ${b}`,
                   ...this.cluster.canChange && {onclick: () => this.#openLinkMenu(a, b, area)}},
             area, h("line", {...at, class: "wire", pathLength: 100}),
             h("text", {x: mix(from.x, to.x, 0.5), y: mix(from.y, to.y, 0.5) + 6, "text-anchor": "middle"}));
  }

  // Where a link leaves the circles of its nodes.
  #ends(a, b) {
    const from = this.#places.get(a), to = this.#places.get(b);
    const part = (this.radius + 10) / Math.hypot(to.x - from.x, to.y - from.y);
    return [part, 1 - part].map(t => ({x: mix(from.x, to.x, t), y: mix(from.y, to.y, t)}));
  }

  update() {
    for (const shape of this.#nodes.children) this.#updateNode(shape, this.cluster.nodes.get(+shape.dataset.id));
    for (const shape of this.#links.children) this.#updateLink(shape, ...linkOf(shape));
  }

  #updateNode(shape, node) {
    const {state, role, ballot, height, problem} = node, lag = this.cluster.lag(node);
    const [title, second, third] = shape.children[2].children, isSpare = !this.cluster.votes(node.node);
    const trouble = role && !isSpare && problem.split(/[:;]| is /)[0];
    setClass(shape, `node ${state} ${role} ${isSpare ? "spare" : ""}`);
    setText(title, capitalize(state !== "running" ? state : !role ? "no answer" : isSpare ? "spare" : role));
    setText(second, isSpare ? "does not vote" : trouble || ballot && `ballot ${ballot}`);
    setText(third, lag ? `${format(lag)} behind` : `height ${format(height)}`);
    second.classList.toggle("trouble", Boolean(trouble));
    third.classList.toggle("trouble", lag > 0);
  }

  #updateLink(shape, a, b) {
    const {cluster} = this, there = cluster.isCut(a, b), back = cluster.isCut(b, a);
    const fault = cluster.fault(a, b) ?? cluster.fault(b, a);
    const busy = [a, b].some(id => cluster.nodes.get(id).role === "leader");
    setClass(shape, `link ${there || back ? "cut" : fault ? "slow" : ""} ${busy ? "busy" : ""}`);
    setText(shape.lastChild, there && back ? "" : there ? `${b} → ${a} only` : back ? `${a} → ${b} only`
      : fault?.text ?? "");
  }

  // The screen is slower than the network but keeps its order: a message leaves when what its sender received before
  // has arrived.
  messages({messages}) {
    if (document.hidden || !this.#screen) return;
    const now = performance.now(), groups = Object.groupBy(messages, ([, , kind]) => kind in KINDS ? kind : "other");
    if (now - this.#round > ROUND_MS && groups.Accept) this.#round = now;
    if (now - this.#pulse > ROUND_MS && (this.#round === now || now - this.#round > 2 * ROUND_MS)) this.#pulse = now;
    for (const step of [...Object.keys(KINDS), "other"]) {
      const group = (groups[step] ?? []).filter(message => this.#isShown(message, now));
      const waits = group.map(([from]) => Math.min(Math.max(0, (this.#arrivals.get(from) ?? 0) - now), 5 * FLIGHT_MS));
      group.forEach(([from, to, kind], i) => {
        const lost = this.#isLost(from, to), wait = step === "other" ? 0 : waits[i];
        const duration = FLIGHT_MS * (this.cluster.fault(from, to)?.delay_ms > 0 ? 2 : 1), end = now + wait + duration;
        this.#fly(from, to, kind, {delay: wait, duration, easing: "ease-in-out"}, lost);
        if (step !== "other" && !lost) this.#arrivals.set(to, Math.max(end, this.#arrivals.get(to) ?? 0));
        if (step in ELECTION) this.#electionEnd = Math.max(end, this.#electionEnd);
      });
    }
  }

  // Shows every message of an election, but only one round at a time of ordinary traffic.
  #isShown([from, to, kind], now) {
    if (!this.#places.has(from) || !this.#places.has(to)) return false;
    if (kind === "Accept") return this.#round === now && Boolean(this.#awaited.add(`${to}>${from}`));
    if (kind === "Accepted") return this.#awaited.delete(`${from}>${to}`);
    return kind in ELECTION || this.#pulse === now;
  }

  #isLost(from, to) {
    return this.cluster.isCut(from, to) || this.cluster.nodes.get(to).state !== "running"
      || Math.random() < (this.cluster.fault(from, to)?.drop ?? 0);
  }

  // A function from the part of the way that is done to a place on the screen, in CSS.
  #way(from, to) {
    const {width, height} = this.#screen, scale = Math.min(width / RING.width, height / RING.height);
    const left = (width - scale * RING.width) / 2, top = (height - scale * RING.height) / 2;
    const [a, b] = this.#ends(from, to);
    return t => `translate(${left + scale * mix(a.x, b.x, t)}px, ${top + scale * mix(a.y, b.y, t)}px)`;
  }

  // A simulated cluster in slow motion, or while its time stands still.
  time(event) {
    const {playing, slowdown, flights} = this.#latestTime = event;
    if (!this.#screen) return;
    const seen = new Map(playing && slowdown === 1 ? [] : flights.map(flight => [flight.id, flight]));
    for (const {id, from, to, kind, part} of seen.values()) {
      if (!this.#flights.has(id)) {
        this.#flights.set(id, h("i", {class: `${KINDS[kind] ?? "other"} flight`}));
        this.#dots.append(this.#flights.get(id));
      }
      this.#flights.get(id).style.transform = this.#way(from, to)(part);
    }
    for (const [id, dot] of this.#flights) if (!seen.has(id)) { dot.remove(); this.#flights.delete(id); }
  }

  #fly(from, to, kind, timing, lost) {
    const at = this.#way(from, to), dot = h("i", {class: KINDS[kind] ?? "other"});
    const frames = still.matches ? {transform: [at(0.8), at(0.8)], opacity: [1, 0]}
      : lost ? {transform: [at(0), at(0.5)], opacity: [1, 1, 0]} : {transform: [at(0), at(1)], opacity: [1, 1]};
    if (kind in KINDS) this.#dots.append(dot); else this.#dots.prepend(dot);
    dot.animate(frames, timing).onfinish = () => dot.remove();
  }

  // Items are pairs of text and command.
  #openMenu(anchor, title, items, error = "") {
    this.#menu.replaceChildren(h("strong", {}, title), h("p", {class: "error", role: "alert"}, error),
      ...items.map(([text, command], i) => h("button", {autofocus: i === 0, onclick: () => {
        this.#menu.hidePopover();
        this.#order(command, anchor, title, items);
      }}, text)));
    this.#menu.showPopover();
    const box = anchor.getBoundingClientRect(), isNode = anchor.localName === "circle", {style} = this.#menu;
    const x = isNode ? box.right : box.left + box.width / 2 + 14, y = isNode ? box.bottom : box.top + box.height / 2;
    style.left = `${Math.max(10, Math.min(x, innerWidth - this.#menu.offsetWidth - 10))}px`;
    style.top = `${Math.max(10, Math.min(y, innerHeight - this.#menu.offsetHeight - 10))}px`;
  }

  // Opens the menu again if the command fails.
  async #order(command, anchor, title, items) {
    const {error} = await this.send(command);
    if (error && anchor.isConnected) this.#openMenu(anchor, title, items, error);
  }

  #openNodeMenu(id, anchor) {
    const {state, problem} = this.cluster.nodes.get(id);
    const others = [...this.cluster.nodes.keys()].filter(other => other !== id);
    const links = others.flatMap(other => [[id, other], [other, id]]);
    const act = action => [capitalize(action), {action, node: id}];
    const items = {running: [act("kill"), act("pause"), act("restart")], paused: [act("resume"), act("kill")]}[state]
      ?? [act("start")];
    if (state === "running" && links.length)
      items.push(["Isolate", {action: "links", links, fault: {block: true}}]);
    if (links.some(link => this.cluster.fault(...link)))
      items.push(["Heal its links", {action: "links", links, fault: {}}]);
    if (this.cluster.votes(id)) items.push(["Remove from the voters", {action: "remove_voter", node: id}]);
    else if (state === "running") items.push(["Add to the voters", {action: "add_voter", node: id}]);
    this.#openMenu(anchor, `Node ${id}${problem && `: ${problem}`}`, items);
  }

  #openLinkMenu(a, b, anchor) {
    const act = (text, fault, links = [[a, b], [b, a]]) => [text, {action: "links", links, fault}];
    this.#openMenu(anchor, `Link ${a}–${b}`, [
      act("Cut", {block: true}), act(`Cut ${a} → ${b}`, {block: true}, [[a, b]]),
      act(`Cut ${b} → ${a}`, {block: true}, [[b, a]]), act("Delay by 200 ms", {delay_ms: 200}),
      act("Drop 30 %", {drop: 0.3}), ...this.cluster.fault(a, b) || this.cluster.fault(b, a) ? [act("Heal", {})] : []]);
  }

  // Drag a line across links to cut them all.
  #listenToDrags() {
    const {svg} = this, knife = this.#knife;
    let start = null;
    const place = event => new DOMPoint(event.clientX, event.clientY).matrixTransform(svg.getScreenCTM().inverse());
    const mark = isMarked => {
      for (const shape of this.#links.children) shape.toggleAttribute("data-marked", isMarked(...linkOf(shape)));
    };
    const end = event => {
      const marked = [...this.#links.querySelectorAll("[data-marked]")].map(linkOf);
      const links = marked.flatMap(([a, b]) => [[a, b], [b, a]]);
      const command = {action: "links", links, fault: {block: true}};
      start = null;
      mark(() => false);
      knife.setAttribute("d", "");
      if (links.length && event.type !== "pointercancel")
        this.#order(command, svg, "Cut links", [["Try again", command]]);
    };
    svg.addEventListener("pointerdown", event => { start = place(event); });
    svg.addEventListener("pointermove", event => {
      if (!start) return;
      const now = place(event);
      knife.setAttribute("d", `M${start.x} ${start.y}L${now.x} ${now.y}`);
      mark((a, b) => crosses(start, now, ...this.#ends(a, b)));
    });
    for (const type of ["pointerup", "pointerleave", "pointercancel"]) svg.addEventListener(type, end);
  }
}

const linkOf = shape => shape.dataset.link.split(" ").map(Number);

// Whether the line p–q, if it is long enough to be meant, crosses the line a–b.
function crosses(p, q, a, b) {
  const side = (u, v, w) => Math.sign((v.x - u.x) * (w.y - u.y) - (v.y - u.y) * (w.x - u.x));
  return Math.hypot(q.x - p.x, q.y - p.y) > 20 && side(p, q, a) !== side(p, q, b) && side(a, b, p) !== side(a, b, q);
}

// ---------------------------------------------------------------------------------------------- simulated time

const SPEEDS = {1: "Real time", 200: "Slow motion", 1000: "Very slow"};
const FAULTS = {"": "none", partitions: "partitions", kills: "kills", crashes: "power failures", links: "bad links"};
const MOVES = {deliver: "Deliver", delay: "Delay 5 ms", drop: "Drop"};

// The plan that a link describes, as text, because JavaScript rounds long numbers: all of it, or a few settings. Null
// if there is none.
function planOf(link) {
  if (link.has("plan") || !link.size) return link.get("plan");
  const number = (name, usual) => Number(link.get(name) ?? usual), faults = link.get("faults")?.split(",") ?? [];
  return JSON.stringify({seed: number("seed", 1), nodes: number("nodes", 3), work: {clients: number("clients", 1)},
                         network: {in_order: true}, faults: Object.fromEntries(faults.map(kind => [kind, true]))});
}

class TimePanel {
  #clock = h("output");
  #play = h("button", {onclick: () => this.send({action: "time", playing: !this.#isPlaying})}, "Play");
  #speed = h("select", {"aria-label": "Speed", onchange: () =>
    this.send({action: "time", slowdown: Number(this.#speed.value)})},
    ...Object.entries(SPEEDS).map(([value, name]) => h("option", {value}, name)));
  #link = h("button", {onclick: () => this.#copyLink()}, "Copy link");
  #failure = h("p", {class: "error", role: "alert"});
  #flights = h("ol");
  #isPlaying = false;

  constructor(cluster, send, compact) {
    this.cluster = cluster;
    this.send = send;
    const step = h("button", {onclick: () => send({action: "step"})}, "Step");
    const controls = cluster.canChange ? [this.#play, step, this.#speed, this.#link] : [];
    this.view = h("section", {class: "player"}, this.#clock, h("div", {}, ...controls), this.#failure, this.#flights);
    if (cluster.canChange && !compact) this.view.append(this.#makeForm(JSON.parse(cluster.plan)));
  }

  // Opens the link of another world.
  #makeForm({seed, nodes, work, faults}) {
    const number = (name, value, max) => h("label", {}, name, h("input", {name, value, type: "number", min: 0, max}));
    const chosen = Object.keys(FAULTS).find(name => faults[name]) ?? "";
    const begin = event => {
      event.preventDefault();
      const given = [...new FormData(event.target)].filter(([, value]) => value);
      location.hash = new URLSearchParams(given);
      location.reload();
    };
    return h("form", {onsubmit: begin}, number("seed", seed), number("nodes", nodes, 9), number("clients", work.clients, 40),
      h("label", {}, "faults", h("select", {name: "faults"}, ...Object.entries(FAULTS).map(([value, name]) =>
        h("option", {value, selected: value === chosen}, name)))), h("button", {}, "New run"));
  }

  time({now_ms, playing, slowdown, failure, flights}) {
    this.#isPlaying = playing;
    setText(this.#play, playing ? "Pause" : "Play");
    setText(this.#clock, `${(now_ms / 1000).toFixed(4)} s`);
    setText(this.#failure, failure);
    this.#speed.value = slowdown;
    const rows = playing ? [] : flights;                       // nobody can click what moves
    const ids = rows.map(({id}) => id).join();
    if (this.#flights.dataset.ids === ids) return;
    this.#flights.dataset.ids = ids;
    this.#flights.replaceChildren(...rows.map(({id, from, to, text}) => h("li", {title: text},
      h("span", {}, h("b", {}, `${from} → ${to}`), ` ${text}`),
      ...Object.entries(MOVES).map(([action, name]) =>
        h("button", {onclick: () => this.send({action, message: id})}, name)))));
  }

  async #copyLink() {
    const {plan, lacks_writes, error} = await this.send({action: "plan"});
    if (plan) await navigator.clipboard.writeText(`${this.cluster.address}#plan=${encodeURIComponent(plan)}`);
    this.#link.textContent = error ? "Not copied" : lacks_writes ? "Copied, without the demo's writes" : "Copied";
    setTimeout(() => { this.#link.textContent = "Copy link"; }, 2000);
  }
}

// ---------------------------------------------------------------------------------------------- throughput, latency

const CHART = {top: 36, bottom: 20, margin: 52};       // room for the labels of marks, time and scales
const WINDOWS = {30_000: "30 s", [HISTORY_MS]: "2 min"};
const FAILOVER_WIDTH_MIN = 16;                         // pixels; after a kill it takes some milliseconds
const PEAK_MS_MIN = 100;                               // the slowest write is named from here on

class ChartPanel {
  #samples = [];
  #marks = [];
  #workloadStart = Infinity;
  #cursor = null;
  #rate = h("b");
  #latency = h("b");
  #note = h("span");
  #window = h("select", {"aria-label": "Time shown", onchange: () => this.#draw()},
              ...Object.entries(WINDOWS).map(([value, name]) => h("option", {value}, name)));
  #svg = h("svg", {role: "img", "aria-label": "Throughput and latency",
                   onpointermove: event => this.#point(event.offsetX), onpointerleave: () => this.#point(null)});
  view = h("section", {class: "chart"}, this.#window, this.#svg,
           h("p", {}, this.#rate, "writes/s"), h("p", {}, this.#latency, this.#note));

  workload({on, time}) { this.#workloadStart = on ? time : Infinity; }
  mark(event) { this.#marks.push(event); this.#update(); }
  sample(event) {
    this.#samples.push({...event, isOutage: !event.writes && event.time > this.#workloadStart + 2000});
    for (const list of [this.#samples, this.#marks]) while (list[0]?.time < event.time - HISTORY_MS) list.shift();
    this.#update();
  }

  #update = atMost(200, () => this.#draw());
  #point(x) { this.#cursor = x; this.#draw(); }

  #draw() {
    if (!this.#samples.length) return;
    const span = Number(this.#window.value), now = Math.max(this.#samples.at(-1).time, this.#marks.at(-1)?.time ?? 0);
    const samples = this.#samples.filter(({time}) => time >= now - span), cursor = this.#cursor;
    if (!samples.length) return;
    const width = this.#svg.clientWidth - CHART.margin, height = this.#svg.clientHeight - CHART.bottom;
    const half = (height - CHART.top) / 2, x = time => width * (1 - (now - time) / span);
    const most = niceCeiling(Math.max(10, ...samples.map(({writes}) => writes)));
    const rateY = value => CHART.top + half - (half - 16) * value / most;
    const latencyY = ms => height - (half - 16) * Math.log10(Math.min(Math.max(ms, 1), 10_000)) / 4;
    const label = (at, y, text, anchor = "start") => h("text", {x: at, y, "text-anchor": anchor}, text);
    const grid = (y, text) =>
      [h("line", {class: "grid", x1: 0, x2: width, y1: y, y2: y}), label(width + 8, y + 4, text)];
    const line = (name, y) => h("path", {class: name, d: samples.map((sample, i) => {
      const pen = samples[i - 1]?.[name] == null ? "M" : "L";                              // a null leaves a gap
      return sample[name] === null ? "" : `${pen}${x(sample.time).toFixed(1)} ${y(sample[name]).toFixed(1)}`;
    }).join("")});
    const outages = samples.map(({time, isOutage}, i) => !isOutage || !i ? ""
      : `M${Math.round(x(samples[i - 1].time))} ${CHART.top}V${height}H${Math.round(x(time))}V${CHART.top}Z`).join("");
    const shown = cursor === null ? samples.at(-1) : samples.findLast(({time}) => x(time) <= cursor) ?? samples[0];
    const at = x(shown.time), ago = `${Math.round((now - shown.time) / 1000)} s ago`;
    this.#svg.replaceChildren(
      h("path", {class: "outage", d: outages}), ...grid(rateY(0), "0"), ...grid(rateY(most), `${formatShort(most)}/s`),
      ...grid(latencyY(1), "1 ms"), ...grid(latencyY(100), "100 ms"), ...grid(latencyY(10_000), "10 s"),
      ...this.#drawMarks(x, width, height), line("writes", rateY), line("max_ms", latencyY), line("p50_ms", latencyY),
      ...this.#drawPeak(samples, x, latencyY, width),
      ...cursor === null ? [label(0, height + 16, `${WINDOWS[span]} ago`), label(width, height + 16, "now", "end")]
        : [h("line", {class: "cursor", x1: at, x2: at, y1: CHART.top, y2: height}),
           label(at, height + 16, ago, cursor < width / 2 ? "start" : "end")]);
    this.#describe(shown);
  }

  #describe({writes, p50_ms, failed}) {
    this.#rate.textContent = format(Math.round(writes));
    this.#latency.textContent = p50_ms === null ? "–" : formatMs(p50_ms);
    this.#note.textContent = failed ? `${format(failed)} failed`
      : p50_ms !== null || this.#workloadStart < Infinity ? "latency" : "latency: workload is off";
  }

  #drawPeak(samples, x, y, width) {
    const {time, max_ms} = samples.reduce((a, b) => b.max_ms > a.max_ms ? b : a), flip = x(time) > width / 2;
    if (!(max_ms >= PEAK_MS_MIN)) return [];
    return [h("circle", {cx: x(time), cy: y(max_ms), r: 3}),
            h("text", {class: "peak", x: x(time) + (flip ? -8 : 8), y: y(max_ms) - 2,
                       "text-anchor": flip ? "end" : "start"}, `slowest write ${formatMs(max_ms)}`)];
  }

  // A thin line for each fault and each new leader, a band for each failover; a label where there is room for it.
  #drawMarks(x, width, height) {
    const free = [Infinity, Infinity], lines = [], labels = [];           // where the labels of each row begin
    for (const {time, label, leader, since} of this.#marks.filter(mark => x(mark.time) >= 0).reverse()) {
      const at = x(time), length = 6.5 * label.length + 12, kind = `mark ${since ? "failover" : leader ? "" : "fault"}`;
      if (since) {
        const begin = Math.max(0, x(since)), wide = Math.max(at - begin, FAILOVER_WIDTH_MIN);
        lines.unshift(h("rect", {class: kind, x: (begin + at - wide) / 2, width: wide, y: CHART.top,
                                 height: height - CHART.top}));
      }
      const flip = at + length > width + CHART.margin, left = flip ? at - length : at;
      const row = free.findIndex(end => left + length <= end);
      lines.push(h("line", {class: kind, x1: at, x2: at, y1: row < 0 ? CHART.top : 2 + 16 * row, y2: height}));
      if (row < 0) continue;
      free[row] = left;
      labels.push(h("text", {class: kind, x: at + (flip ? -5 : 5), y: 12 + 16 * row,
                             "text-anchor": flip ? "end" : "start"}, label));
    }
    return [...lines, ...labels];
  }
}

// ---------------------------------------------------------------------------------------------- chain

class ChainPanel {
  #latest = [];              // block events
  #shown = [];               // those that the strip shows
  #selected = null;
  #operations = [];          // of the selected block
  #leaves = [];              // their hashes
  #outcomes = [];            // what became of the first of them, if the node knows
  #forgery = null;           // the header of the selected block after tampering
  #list = h("ol");
  #detail = h("div", {class: "detail", hidden: true});
  #close = h("button", {hidden: true, onclick: () => this.#select(null)}, "Close block");

  constructor(send, checkpoint) {
    this.send = send;
    this.view = h("section", {class: "chain"},
      h("h2", {}, "Chain", h("span", {}, "Each block names the hash of the one before."), checkpoint, this.#close),
      this.#list, this.#detail);
    this.view.addEventListener("keydown", event => { if (event.key === "Escape") this.#select(null); });
  }

  block(event) {
    if (this.#latest.some(({height, hash}) => height === event.height && hash === event.hash)) return;
    this.#latest = this.#latest.filter(({height}) => height < event.height);   // after a new beginning: none
    this.#latest.push(event);
    if (this.#latest.length > BLOCKS_KEPT) this.#latest.shift();
    this.#update();
  }

  // Blocks do not move while one is being clicked or reached by keyboard.
  #update = atMost(1000, () => {
    if (this.#selected || !this.#list.matches(":active, :focus-within")) this.#follow();
  });

  // Shows the newest blocks, but keeps the selected one in view.
  #follow() {
    const place = this.#latest.indexOf(this.#selected), newest = this.#shown.at(-1);
    if (this.#selected && place < 0) return;
    const later = Math.max(1, Math.floor(this.#list.clientWidth / BLOCK_WIDTH) - 2);
    const end = this.#selected ? place + 1 + later : this.#latest.length;
    this.#shown = this.#latest.slice(Math.max(0, end - BLOCKS_SHOWN), end);
    const added = this.#shown.length - 1 - this.#shown.indexOf(newest);
    if (added === 0) return;
    this.#drawStrip();
    if (added > 3 || still.matches) return;
    for (const item of this.#list.children)
      item.animate({transform: [`translateX(${added * BLOCK_WIDTH}px)`, "none"]}, {duration: 400, easing: "ease-out"});
  }

  #drawStrip() {
    const hadFocus = this.#list.matches(":focus-within");
    this.#list.replaceChildren(...this.#rehash().map(({block, hash, isGap, isLinked, isForged}) => {
      const isSelected = block === this.#selected, classes = {gap: isGap, unlinked: !isLinked, forged: isForged};
      return h("li", {class: Object.keys(classes).filter(name => classes[name]).join(" ")},
        h("button", {"aria-pressed": `${isSelected}`, onclick: () => this.#select(isSelected ? null : block)},
          h("b", {}, format(block.height)), h("span", {}, count(block.operations, "operation")),
          h("code", {}, hash.slice(0, 8) || "unknown")));
    }).reverse());                                          // the newest first, so that the list scrolls to the left
    if (hadFocus) this.#list.querySelector("[aria-pressed=true]")?.focus();
  }

  // Hashes the blocks again, each over the hash computed for the one before.
  #rehash() {
    let last = null;
    return this.#shown.map(block => {
      const header = block === this.#selected && this.#forgery || block.header, named = HEADER.previous(header);
      const isGap = last !== null && last.block.height + 1 !== block.height;
      const previous = last && !isGap ? last.hash : named;
      const hash = isGap && last.isForged ? "" : blockHash(HEADER.withPrevious(header, previous));
      last = {block, hash, isGap, isLinked: previous === named && hash !== "", isForged: hash !== block.hash};
      return last;
    });
  }

  // Shows any block of the chain, also one that is not in the strip. Returns an error, if there is one.
  async open(height) {
    let block = this.#latest.find(each => each.height === height);
    if (!block) {
      const {header, hash, operations, error} = await this.send({action: "block", height});
      if (error) return error;
      block = {height, header, hash, operations: operations.length};
      this.#shown = [block];
    }
    this.#select(block);
  }

  async #select(block) {
    this.#selected = block;
    this.#forgery = null;
    this.#detail.hidden = this.#close.hidden = !block;
    this.#follow();
    this.#drawStrip();
    if (!block) return;
    this.#detail.replaceChildren(`Reading block ${format(block.height)}…`);
    const {operations, outcomes = [], error} = await this.send({action: "block", height: block.height});
    if (this.#selected !== block) return;
    if (error) return this.#detail.replaceChildren(h("p", {class: "error", role: "alert"}, error));
    this.#operations = operations;
    this.#outcomes = outcomes;
    this.#leaves = operations.map(operation => operation.leaf ? fromHex(operation.leaf) : leafHash(operation));
    this.#drawDetail(false);
    this.#detail.scrollIntoView({block: "nearest"});
  }

  #drawDetail(isTampering) {
    const {height, header, hash} = this.#selected;
    const commands = this.#operations.slice(0, OPERATIONS_SHOWN).map(readCommand);
    const index = commands.findIndex(({canChange}) => canChange), old = index < 0 ? "" : toText(commands[index].value);
    const input = h("input", {value: old.slice(0, -1) + (old.endsWith("0") ? "1" : "0"), "aria-label": "Value",
                              oninput: () => this.#tamper(index, input.value)});
    const more = this.#operations.length - commands.length;
    const fields = {...HEADER.describe(header), hash, computed: ""};
    this.#detail.replaceChildren(
      h("div", {}, h("h3", {}, `Block ${format(height)}`), h("p", {class: "verdict", role: "status"}),
        h("button", {disabled: index < 0, onclick: () => this.#drawDetail(!isTampering)},
          isTampering ? "Restore" : "Tamper with a copy")),
      h("ol", {class: "operations", tabindex: 0}, ...commands.map(({name, key, value}, i) => {
        const {text, user, is_refused, transaction} = this.#outcomes[i] ?? {};
        return h("li", {},
          ...text ? [h("b", {class: is_refused ? "error" : ""}, user ? `${text} (${user})` : text)] : [],
          transaction ?? `${name} ${preview(key)} `, isTampering && i === index ? input : preview(value));
      }),
        ...more ? [h("li", {}, `and ${format(more)} more`)] : []),
      h("dl", {}, ...Object.entries(fields).flatMap(([name, value]) =>
        [h("dt", {}, name), h("dd", {class: name}, value)])));
    this.#tamper(index, isTampering ? input.value : null);
    if (isTampering) input.focus();
  }

  // Changes the value of an operation in the browser's copy (null: nothing), and compares the hashes.
  #tamper(index, text) {
    const {header, hash} = this.#selected;
    const leaves = text === null ? this.#leaves
      : this.#leaves.with(index, leafHash(withValue(this.#operations[index], fromText(text))));
    this.#forgery = HEADER.withRoot(header, toHex(merkleRoot(leaves)));
    const computed = blockHash(this.#forgery), isSame = computed === hash;
    this.#detail.classList.toggle("forged", !isSame);
    this.#detail.querySelector(".computed").textContent = computed;
    this.#detail.querySelector(".verdict").textContent = isSame
      ? "This browser computed the hash again: it is the same."
      : "The hash differs, and so does every later one. Every node notices.";
    this.#drawStrip();
  }
}

// ---------------------------------------------------------------------------------------------- checkpoints, proofs

class CheckpointPanel {
  #table = h("div");
  view = h("div", {popover: "auto", class: "sheet checkpoints"}, h("h3", {}, "The newest checkpoint of each node"),
           h("p", {}, "Every node hashes all its data after the same block. A majority signs the result."), this.#table);
  button = h("button", {hidden: true, onclick: () => this.view.showPopover()});

  constructor(cluster) { this.cluster = cluster; }

  checkpoints({checkpoints}) {
    const [newest] = Object.values(checkpoints).sort((a, b) => b.height - a.height);
    this.button.hidden = !newest;
    if (newest) setText(this.button, `Checkpoint ${format(newest.height)}, signed by ${newest.signers.join(", ")}`);
    const rows = [...this.cluster.nodes.keys()].map(id => {
      if (!checkpoints[id]) return [id, "none"];
      const {height, state, signers, snapshot} = checkpoints[id];
      return [id, format(height), shortHash(state), signers.join(", "), snapshot ? format(snapshot) : "none"];
    });
    this.#table.replaceChildren(table(["node", "block", "hash of all data", "signed by", "snapshot on disk"], rows));
  }
}

class ProofPanel {
  view = h("div", {popover: "auto", class: "sheet proof"});
  open = (name, answer) => {
    this.view.replaceChildren(...drawProof(name, answer));
    if (this.view.isConnected) this.view.showPopover();
  };
}

// What the answer to "verify" shows: the way from a key to the hash that the nodes signed.
function drawProof(name, {height, state, note, tree}) {
  const {entry, steps, root} = hashProof(tree);
  if (root !== state) return [h("p", {class: "error", role: "alert"}, "The proof does not lead to the signed hash.")];
  return [
    h("h3", {}, entry ? `${name} is “${shorten(preview(entry.value), 40)}”, revision ${format(entry.revision)}`
      : `${name} does not exist`),
    ...entry?.lease ? [h("p", {}, `It has lease ${entry.lease}. The proof covers that too.`)] : [],
    h("p", {}, `This browser hashed the proof of ${count(tree.length / 2, "byte")} again, from `
      + `${entry ? "the key" : "the key that is in its place"} up to the hash of all data.`),
    table(["step", "left", "right", "hash"], steps.map(([step, ...hashes]) => [step, ...hashes.map(shortHash)])),
    h("p", {}, "A majority of the nodes signed ", shortHash(state),
      ` after block ${format(height)}. The console checked their signatures, and ignored any other lines:`),
    h("pre", {tabindex: 0}, note)];
}

const HAS_LEASE = 1n << 63n;      // in the version of an entry

// Computes the root of a tree proof (docs/reference/proof-format.md). All bytes are hexadecimal.
function hashProof(tree) {
  let at = 0, entry = null, root = "00".repeat(32);
  const take = size => tree.slice(at, at += 2 * size), sized = () => take(Number(integer(take(4), 0, 4)));
  const hash = hex => toHex(sha256(fromHex(hex))), steps = [], path = [];
  const leaf = hasValue => {
    const start = at, key = sized(), numbers = take(24), head = tree.slice(start, at);
    const lease = hasValue && integer(numbers, 16, 8) >= HAS_LEASE ? take(8) : "";
    if (hasValue) entry = {revision: integer(numbers, 8, 8), lease: lease && integer(lease, 0, 8), value: sized()};
    const valueHash = hasValue ? hash(lease + entry.value) : take(32);
    steps.push([shorten(keyText(key), 20), "", "", hash(`02${head}${valueHash}`)]);
    return steps.at(-1).at(-1);
  };
  while (at < tree.length) {
    const tag = take(1);
    if (tag === "02") { path.push({position: take(2)}); continue; }
    root = tag === "03" ? take(32) : leaf(tag === "00");
    while (path.at(-1)?.left) {
      const {position, left} = path.pop(), right = root;
      root = hash(`03${position}${left}${right}`);
      steps.push([`branch at bit ${integer(position, 0, 2)}`, left, right, root]);
    }
    if (path.length) path.at(-1).left = root;
  }
  return {entry, steps, root};
}

const shortHash = hash => h("code", {title: hash}, hash.slice(0, 8));
const table = (titles, rows) => h("table", {}, h("thead", {}, h("tr", {}, ...titles.map(title => h("th", {}, title)))),
  h("tbody", {}, ...rows.map(cells => h("tr", {}, ...cells.map(cell => h("td", {}, cell))))));

// ---------------------------------------------------------------------------------------------- leases, locks, topics

const OVERVIEW_MS = 1000;    // how often the open sheet asks: a renewal changes no key, so no watch tells of it
const COUNTDOWN_MS = 100;

class CoordinationPanel {
  #prefix = h("input", {placeholder: "prefix", "aria-label": "Prefix", spellcheck: "false", autocomplete: "off",
                        oninput: () => this.#read()});
  #error = h("p", {class: "error", role: "alert"});
  #refusal = h("p", {class: "error", role: "alert"});      // of a revocation
  #more = h("p", {class: "more", hidden: true}, "There may be more. Type a prefix to find them.");
  #locks = new Listing("Locks", ["lock", "holder", "token", "waiting"], "Nobody holds a lock.");
  #topics = new Listing("Topics", ["topic", "messages", "group", "waiting", "held", "delayed", "dead", "oldest"],
                        "There are no topics.");
  #leases = new Listing("Leases", ["lease", "keys", "owner", "time left", ""], "There are no leases.");
  #leaseRows = new Map();    // id → LeaseRow
  #isReading = false;
  #timers = [];
  view = h("div", {popover: "auto", class: "sheet coordination", ontoggle: () => this.#toggle()},
           h("header", {}, h("h3", {}, "Locks, topics and leases"), this.#prefix), this.#error,
           this.#locks.view, this.#topics.view, this.#leases.view, this.#refusal, this.#more);
  button = h("button", {onclick: () => this.view.showPopover()}, "Locks, topics, leases");

  constructor(cluster, send) {
    this.cluster = cluster;
    this.send = send;
  }

  get #isOpen() { return this.view.matches(":popover-open"); }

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
    if (answer.error) return;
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
function topicCells({name, messages, delayed, groups}) {
  const rows = groups.map(group => [keyText(group.name), ...[group.waiting, group.held, group.delayed, group.dead].map(n => format(n)),
                                    group.oldest_age_s === null ? "" : formatSpan(1000 * group.oldest_age_s)]);
  const kept = format(messages) + (delayed ? ` + ${format(delayed)} delayed` : "");
  return (rows.length ? rows : [Array(6).fill("")]).map((cells, i) => [...i ? ["", ""] : [keyText(name), kept], ...cells]);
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

// ---------------------------------------------------------------------------------------------- formats and hashes

// An encoded header, as hexadecimal text (docs/reference/chain-format.md).
const HEADER = {
  previous: header => header.slice(104, 168),
  withPrevious: (header, previous) => header.slice(0, 104) + previous + header.slice(168),
  withRoot: (header, root) => header.slice(0, 168) + root,
  describe: header => ({
    time: new Date(Number(integer(header, 24, 8) / 1000n)).toLocaleString("en-GB"),
    proposer: `node ${integer(header, 40, 4)}, in round ${integer(header, 32, 8)}`,       // a header has no epoch
    nonce: integer(header, 16, 8), previous: HEADER.previous(header),
  }),
};

const COMMANDS = ["", "open session", "close session", "put", "delete", "read", "put", "change voters",
                  "begin checkpoint", "checkpoint", "raise revision", "raise version", "transaction",
                  "grant", "renew", "revoke", "expire", "compact", "raise ids", "limit results", "increment", "prune",
                  "publish", "take", "settle", "edit topic", "tend topic"];
const RECEIPT_BIT = 0x80;

// The parts of an encoded command to show; key and value are hexadecimal.
function readCommand(command) {
  if (command.leaf) return {name: "too large to show", key: "", value: ""};
  const kind = Number(integer(command, 1, 1)) & ~RECEIPT_BIT, end = 80 + 2 * Number(integer(command, 2, 2));
  const value = command.slice(end);
  const name = COMMANDS[kind] ?? "unknown", sentence = sentenceOf(name, integer(command, 32, 8), value);
  if (sentence) return {name: sentence, key: "", value: ""};
  return {name, key: command.slice(80, end), value, canChange: name === "put" && value.length <= 400};
}

// The text of a command whose value is not the user's; otherwise null.
function sentenceOf(name, argument, value) {
  if (name === "transaction" || COMMANDS.indexOf(name) >= COMMANDS.indexOf("prune")) return name;
  if (name === "checkpoint" && value.length >= 32) return `checkpoint of block ${format(integer(value, 8, 8))}`;
  if (name === "grant") return `grant a lease for ${argument} ms`;
  if (name === "revoke") return `revoke lease ${argument}`;
  if (name !== "renew" && name !== "expire") return null;
  return `${name} ${value.length === 16 ? `lease ${integer(value, 0, 8)}` : count(value.length >> 4, "lease")}`;
}

function withValue(command, value) {
  const length = new Uint8Array(Uint32Array.of(value.length / 2).buffer);
  return command.slice(0, 8) + toHex(length) + command.slice(16, 80 + 2 * Number(integer(command, 2, 2))) + value;
}

const integer = (hex, at, size) => BigInt(`0x${hex.slice(2 * at, 2 * (at + size)).match(/../g).reverse().join("")}`);
const blockHash = header => toHex(sha256(new TextEncoder().encode("paxledger/block/2\0"), fromHex(header)));
const leafHash = command => sha256([0], fromHex(command));

function merkleRoot(leaves) {       // RFC 6962, section 2.1
  if (leaves.length < 2) return leaves[0] ?? sha256();
  const half = 2 ** Math.ceil(Math.log2(leaves.length) - 1);
  return sha256([1], merkleRoot(leaves.slice(0, half)), merkleRoot(leaves.slice(half)));
}

// SHA-256 (FIPS 180-4). The browser's own exists only on localhost and HTTPS.
const PRIMES = Array.from({length: 310}, (_, i) => i + 2).filter((n, _, all) => all.every(m => m >= n || n % m));
const fraction = number => number % 1 * 2 ** 32 | 0;
const SHA_START = PRIMES.slice(0, 8).map(prime => fraction(Math.sqrt(prime)));
const SHA_ROUNDS = Int32Array.from(PRIMES.slice(0, 64), prime => fraction(Math.cbrt(prime)));
const rotate = (word, bits) => word >>> bits | word << 32 - bits;

export function sha256(...parts) {
  const size = parts.reduce((sum, part) => sum + part.length, 0), bytes = new Uint8Array(size + 72 >> 6 << 6);
  const view = new DataView(bytes.buffer), state = Int32Array.from(SHA_START), words = new Int32Array(64);
  let at = 0;
  for (const part of parts) { bytes.set(part, at); at += part.length; }
  bytes[size] = 0x80;
  view.setUint32(bytes.length - 4, 8 * size);
  for (let start = 0; start < bytes.length; start += 64) {
    for (let i = 0; i < 16; i++) words[i] = view.getInt32(start + 4 * i);
    compress(state, words);
  }
  state.forEach((word, i) => view.setInt32(4 * i, word));
  return bytes.slice(0, 32);
}

function compress(state, w) {
  for (let i = 16; i < 64; i++) {
    const x = w[i - 15], y = w[i - 2];
    w[i] = w[i - 16] + w[i - 7] + (rotate(x, 7) ^ rotate(x, 18) ^ x >>> 3) + (rotate(y, 17) ^ rotate(y, 19) ^ y >>> 10);
  }
  let [a, b, c, d, e, f, g, h] = state;
  for (let i = 0; i < 64; i++) {
    const one = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + (e & f ^ ~e & g) + SHA_ROUNDS[i] + w[i] | 0;
    const two = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + (a & b ^ a & c ^ b & c) | 0;
    h = g; g = f; f = e; e = d + one | 0; d = c; c = b; b = a; a = one + two | 0;
  }
  [a, b, c, d, e, f, g, h].forEach((word, i) => { state[i] += word; });
}

const HEX = Array.from({length: 256}, (_, byte) => byte.toString(16).padStart(2, "0"));
const digit = code => code - (code > 57 ? 87 : 48);

function toHex(bytes) {
  let hex = "";
  for (const byte of bytes) hex += HEX[byte];
  return hex;
}

function fromHex(hex) {
  const bytes = new Uint8Array(hex.length / 2);
  for (let i = 0; i < bytes.length; i++)
    bytes[i] = digit(hex.charCodeAt(2 * i)) << 4 | digit(hex.charCodeAt(2 * i + 1));
  return bytes;
}

// Text is shown as it is, other bytes as 0x…. fromText() reads both.
const BINARY = /^0x((?:[0-9a-f]{2})*)$/;
const REVERSING = /[\u202a-\u202e\u2066-\u2069]/;               // "evil" would look like "live"

function toText(hex, {isCut = false, odd = /[^\P{Cc}\t\n]/u} = {}) {
  try {
    const text = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(fromHex(hex), {stream: isCut});
    if (![odd, REVERSING, BINARY].some(pattern => pattern.test(text))) return text;
  } catch { /* not UTF-8 */ }
  return `0x${hex}`;
}

const fromText = text => BINARY.exec(text)?.[1] ?? toHex(new TextEncoder().encode(text));
const keyText = hex => toText(hex, {odd: /\p{Cc}/u});              // a text field has one line
const preview = hex => hex.length > 400 ? `${toText(hex.slice(0, 400), {isCut: true})}…` : toText(hex);

// ---------------------------------------------------------------------------------------------- keys

const SEARCH_HINT = "Type to search, click a key to open it.";
const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|([{[,])/g;      // a string, or what ends a line
const DIFFERENCE_CELLS_MAX = 4_000_000;
const ROW_HEIGHT = 24;       // as in console.css
const WATCH_PAUSE_MS = 400;  // after a change, so that busy keys stay readable
const WATCH_RETRY_MS = 5000;
const SLIDER_STEPS = 200;
const CHANGES_OPEN_MAX = 10;

// Which keys are shown: as many as fit into `list`, of how many, and buttons for the others.
class KeyPager {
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
      if (!this.view.hidden) this.#turn(this.#pages.slice(0, 1));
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
  }
}

// The lines of two values as [sign, text], where the sign is " ", "−" or "+". JSON is compared member by member.
export function difference(older, newer) {
  const spread = text => { try { JSON.parse(text); } catch { return text; }
                           return text.includes("\n") ? text : text.replace(JSON_TOKEN, (token, end) => end ? `${end}\n` : token); };
  const [a, b] = [older, newer].map(text => text === null ? [] : spread(text).split("\n"));
  if (a.length * b.length > DIFFERENCE_CELLS_MAX) return [...a.map(line => ["−", line]), ...b.map(line => ["+", line])];
  const common = Array.from({length: a.length + 1}, () => new Uint16Array(b.length + 1));   // lines, from i and j on
  for (let i = a.length; i-- > 0;)
    for (let j = b.length; j-- > 0;)
      common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  const lines = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;)
    if (i < a.length && a[i] === b[j]) lines.push([" ", a[i++], j++]);
    else if (i < a.length && (j === b.length || common[i + 1][j] >= common[i][j + 1])) lines.push(["−", a[i++]]);
    else lines.push(["+", b[j++]]);
  return lines.map(([sign, text]) => [sign, text]);
}

// The versions of one key as rows, and the difference between the two that are ticked.
class VersionList {
  #ticked = [];                // {change, box}; the one that was ticked last is last
  #cell = h("td", {colspan: 3});
  differenceRow = h("tr", {class: "difference", hidden: true}, this.#cell);

  constructor(key, send) {
    this.key = key;
    this.send = send;
  }

  rowOf(change, openBlock) {
    const {height, time, kind, value, revision, version, user} = change;
    const box = h("input", {type: "checkbox", "aria-label": `Compare revision ${revision}`,
                            onchange: () => this.#tick(change, box)});
    const row = h("tr", {class: "version"},
      h("td", {}, box, h("button", {onclick: openBlock}, `block ${format(height)}`)),
      h("td", {}, kind === "put" ? preview(value) : h("i", {}, kind === "expire" ? "expired" : "deleted")),
      h("td", {title: `${version ? `version ${format(version)}, ` : ""}${new Date(time).toLocaleString("en-GB")}`},
        [`revision ${format(revision)}`, user, clock(time)].filter(Boolean).join(" · ")));
    if (this.#ticked.length < 2) box.checked = true, this.#tick(change, box);
    return row;
  }

  async #tick(change, box) {
    const others = this.#ticked.filter(each => each.box !== box);
    if (box.checked && others.length === 2) others.shift().box.checked = false;
    const ticked = this.#ticked = box.checked ? [...others, {change, box}] : others;
    this.differenceRow.hidden = ticked.length < 2;
    if (ticked.length < 2) return;
    const sorted = [...ticked].sort((a, b) => a.change.revision - b.change.revision);
    const pair = sorted.map(each => each.change);
    const isLong = pair.some(({value_bytes}) => value_bytes > EDITED_BYTES_MAX);
    const values = isLong ? [] : await Promise.all(pair.map(({revision}) =>
      this.send({action: "get", key: this.key, revision})));
    if (ticked !== this.#ticked) return;
    const error = isLong ? "The values are too long to compare." : values.find(each => each.error)?.error;
    const lines = error ? [] : difference(...values.map(({value}) => value === undefined ? null : toText(value)));
    const isNear = i => [i - 1, i, i + 1].some(near => (lines[near]?.[0] ?? " ") !== " ");
    const shown = lines.flatMap(([sign, text], i) => isNear(i)
      ? [h({" ": "span", "−": "del", "+": "ins"}[sign], {}, `${sign} ${text}`)]
      : isNear(i - 1) || i === 0 ? [h("span", {}, "  …")] : []);
    this.#cell.replaceChildren(h("b", {}, `Revision ${format(pair[0].revision)} to ${format(pair[1].revision)}`),
      h("article", {tabindex: 0},
        ...error ? [error] : lines.some(([sign]) => sign !== " ") ? shown : ["The values are the same."]));
    sorted[0].box.closest("tr").after(this.differenceRow);
    this.differenceRow.scrollIntoView({block: "nearest"});
  }
}

// Calls onChange() whenever keys with the prefix may have changed. It keeps one request waiting at the server.
class KeyWatch {
  prefix = "";
  #revision = undefined;     // up to which onChange() has told of all changes
  #isRunning = false;

  constructor(send, isWanted, onChange) {
    this.send = send;
    this.isWanted = isWanted;
    this.onChange = onChange;
  }

  // False if the cluster does not answer, or if its nodes are too old for watches.
  get works() { return this.#revision !== undefined; }

  // Runs as long as it is wanted.
  async run() {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.isWanted()) {
      const {prefix} = this, worked = this.works;
      const {changed, revision, error} = await this.send({action: "changes", prefix, after: this.#revision});
      if (error || changed || prefix === this.prefix) this.#revision = revision;       // else ask again from there
      if (changed || error && worked) this.onChange();
      if (changed || error) await new Promise(resolve => setTimeout(resolve, error ? WATCH_RETRY_MS : WATCH_PAUSE_MS));
    }
    this.#isRunning = false;
  }
}

// Chooses the moment of the key list. Its right end is now, and each step to the left goes further back than the last.
class TimeSlider {
  revision = undefined;      // of the chosen moment; undefined: now
  time = undefined;
  #kept = null;              // a promise of {oldest, now}, since the slider left its right end
  #moves = 0;
  #range = h("input", {type: "range", min: 0, max: SLIDER_STEPS, value: SLIDER_STEPS, "aria-label": "Time",
                       oninput: () => this.#moveSoon()});
  #label = h("span", {class: "moment"}, "Now");
  #changes = h("button", {hidden: true, title: "What has changed since then", onclick: () => this.showChanges()}, "Diff");
  #now = h("button", {hidden: true, onclick: () => this.reset()}, "Now");
  view = h("nav", {}, this.#range, this.#label, this.#changes, this.#now);

  constructor(ask, onChange, showChanges) {
    this.ask = ask;
    this.onChange = onChange;
    this.showChanges = showChanges;
  }

  reset() {
    this.#range.value = SLIDER_STEPS;
    return this.#move();
  }

  #moveSoon = atMost(150, () => this.#move());

  async #move() {
    const back = 1 - this.#range.value / SLIDER_STEPS, move = ++this.#moves;
    const kept = await (this.#kept = back ? this.#kept ?? this.ask({action: "kept_time"}) : null);
    if (!kept) this.#kept = null;
    const seconds = kept ? Math.max(0, kept.now - kept.oldest) / 1000 : 0;
    const time = kept ? Math.max(kept.oldest, Math.round(kept.now - 1000 * ((seconds + 1) ** back - 1))) : undefined;
    const found = kept && await this.ask({action: "moment", time});
    if (move !== this.#moves || back && !found) return;
    this.revision = found?.revision;
    this.time = time;
    this.#label.textContent = this.#range.ariaValueText = found ? moment(time) : "Now";
    this.#label.title = found ? `revision ${format(found.revision)}` : "";
    this.#changes.hidden = this.#now.hidden = !found;
    this.onChange();
  }
}

// What has changed since a moment, and the button that takes exactly that back.
class UndoPanel {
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

class DataPanel {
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

  constructor(cluster, send, openBlock, showProof, undo) {
    this.send = send;
    this.#slider = new TimeSlider(command => this.#ask(command), () => this.#travel(),
      () => undo.open(this.#prefix, this.#slider, answer => this.#showUndone(answer)));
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

  async #showUndone({count: keys, revision}) {
    await this.#slider.reset();
    this.#say(`${count(keys, "change")} undone, revision ${format(revision)}`);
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
      preview(entry.value),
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
    const state = newer ? `is now “${shorten(preview(entry.value), 40)}”` : "was deleted";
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

// ---------------------------------------------------------------------------------------------- log

class LogPanel {
  view = h("ol", {class: "log"});
  constructor(cluster) { this.cluster = cluster; }
  mark({time, text}) {                                 // a new leader is shown after what happened later
    const older = [...this.view.children].find(({dataset}) => dataset.time <= time) ?? null;
    this.view.insertBefore(h("li", {"data-time": time}, h("time", {}, this.cluster.clock(time)), text), older);
    if (this.view.children.length > LOG_LENGTH) this.view.lastChild.remove();
  }
}

// ---------------------------------------------------------------------------------------------- elements and words

const SVG = new Set(["svg", "g", "line", "circle", "path", "rect", "text", "tspan"]);

function h(tag, attributes = {}, ...children) {
  const space = SVG.has(tag) ? "http://www.w3.org/2000/svg" : "http://www.w3.org/1999/xhtml";
  const element = document.createElementNS(space, tag);
  for (const [name, value] of Object.entries(attributes))
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== false) element.setAttribute(name, value === true ? "" : value);
  element.append(...children);
  return element;
}

// Makes buttons of SVG shapes. One press of Tab reaches the group, arrow keys move in it.
function makeButtons(group) {
  const all = [...group.children];
  all.forEach((shape, i) => { shape.setAttribute("role", "button"); shape.setAttribute("tabindex", i ? -1 : 0); });
  group.addEventListener("keydown", event => {
    const step = {ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1, Enter: 0, " ": 0}[event.key];
    if (step === undefined) return;
    event.preventDefault();
    if (step) all.at((all.indexOf(event.target) + step) % all.length).focus();
    else event.target.dispatchEvent(new MouseEvent("click"));
  });
}

// Returns a function that calls draw() soon, but at most once in so many milliseconds.
function atMost(ms, draw) {
  let timer = null, last = 0;
  const run = () => { timer = null; last = performance.now(); draw(); };
  return () => { timer ??= setTimeout(run, Math.max(30, last + ms - performance.now())); };
}

// Sets only what differs, because the browser would draw again.
const setText = (element, text) => { if (element.textContent !== text) element.textContent = text; };
const setClass = (element, name) => { if (element.classList.value !== name) element.setAttribute("class", name); };

const clock = time => new Date(time).toLocaleTimeString("en-GB");
const moment = time => new Date(time).toDateString() === new Date().toDateString() ? clock(time)
  : new Date(time).toLocaleString("en-GB");
const mix = (a, b, t) => a + (b - a) * t;
const capitalize = word => word.charAt(0).toUpperCase() + word.slice(1);
const shorten = (text, length) => text.length > length ? `${text.slice(0, length - 1)}…` : text;
const {format} = new Intl.NumberFormat("en");
const {format: formatShort} = new Intl.NumberFormat("en", {notation: "compact"});
const count = (n, noun) => `${format(n)} ${noun}${n === 1 ? "" : "s"}`;
const formatMs = ms => ms < 1000 ? `${ms.toFixed(ms < 10 ? 1 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;
const formatSpan = ms => {
  const [unit, size] = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000]].find(([, size]) => ms >= 2 * size) ?? ["s", 1000];
  return `${(ms / size).toFixed(1)} ${unit}`;
};
const niceCeiling = value => {
  const unit = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 3, 4, 6, 8, 10].map(step => step * unit).find(top => top >= value);
};
