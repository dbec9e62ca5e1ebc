// What the page knows about the cluster. It applies events, and derives the leader, the majority and a description from
// them. It draws nothing.
import {capitalize, clock, count} from "./words.js";

export class Cluster {
  links = new Map();         // "1>2" → the fault of this direction
  #voters = new Set();       // empty until it is known
  #health = {};              // as `paxledger status` judges a live cluster
  #leader = {};              // the latest one: {node, ballot}
  #lostAt = null;            // since when no leader has a majority
  #tops = [0, 0];            // the greatest height at the last two samples

  constructor({nodes, sites, read_only, can_undo, plan}, address = "http://127.0.0.1:7301/") {
    this.plan = plan;        // of a simulated cluster
    this.address = address;  // for links; in a notebook, where `paxledger sim --play` serves this page
    this.nodes = new Map(nodes.map(id => [id, {node: id, state: "", role: "", ballot: "", problem: "", height: 0}]));
    this.sites = sites ?? (plan && JSON.parse(plan).network.sites) ?? [];   // each has `name` and `nodes`
    this.canChange = !read_only;
    this.canUndo = can_undo === true;
  }

  // Returns what to show: the event itself, and a "mark" for each fault and new leader that it tells of.
  apply(event) {
    let marks = [];
    if (event.type === "rewound") this.#rewind();
    if (event.type === "node") marks = this.#applyNode(event);
    if (event.type === "voters") marks = this.#applyVoters(event);
    if (event.type === "health") this.#health = event;
    if (event.type === "links") marks = this.#applyLinks(event);
    if (event.type === "heights") for (const node of this.nodes.values()) node.height = event.heights[node.node] ?? 0;
    if (event.type === "sample") this.#tops = [this.#tops[1], this.top];
    if (["node", "links"].includes(event.type)) this.#lostAt = this.leader ? null : this.#lostAt ?? event.time;
    if (event.repeated) return [event];                // its marks were made the first time
    return [event, ...marks.map(mark => ({type: "mark", time: event.time, ...mark}))];
  }

  // A simulation has gone back in time, and tells its whole state again.
  #rewind() {
    for (const node of this.nodes.values()) node.time = 0;
    this.#leader = {};
    this.#lostAt = null;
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
  siteOf(id) { return this.sites.find(({nodes}) => nodes.includes(id)); }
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

  // The rows of the table in `paxledger status`, without its titles.
  get zeromqEntries() { return this.#health.entries?.slice(1) ?? []; }
  get zeromqNotes() { return (this.#health.upkeep ?? []).filter(({topic}) => topic === "zeromq").map(({text}) => text); }

  // The lines of `paxledger status` on history, scrub and backup. Lost ranges are in the warning.
  describeUpkeep() {
    const lines = (this.#health.upkeep ?? []).filter(({topic}) => topic !== "lost" && topic !== "zeromq");
    const entries = this.zeromqEntries.length;
    if (entries) lines.unshift({topic: "ZeroMQ", text: entries === 1 ? "1 entry" : `${entries} entries`});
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
