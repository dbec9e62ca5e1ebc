// Draws the nodes, their links and the messages between them. Clicks and drags inject faults.
import {h, makeButtons, reducedMotion, setClass, setText} from "../elements.js";
import {capitalize, format} from "../words.js";

const FLIGHT_MS = 250;        // how long a message is seen on its way; a real one takes less than a millisecond
const ROUND_MS = 1300;        // how often a round of ordinary messages is shown
const SITE_LETTERS_MAX = 14;  // a longer name would leave the picture

const RING = {width: 860, height: 570, x: 430, rx: 222, top: 60, high: 450};

// How messages look, in causal order. All others are small.
const ELECTION = {PreVote: "ask", PreVoteReply: "answer", Prepare: "prepare", Promise: "promise"};
const KINDS = {...ELECTION, Accept: "accept", Accepted: "accepted"};
const LEGEND = [["ask", "answer", "pre-vote"], ["prepare", "promise", "prepare, promise"],
                ["accept", "accepted", "accept, accepted"], ["other", "others"]];

export class RingPanel {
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
    const place = id => cluster.sites.indexOf(cluster.siteOf(id));     // the nodes of a site are neighbours
    const ids = [...cluster.nodes.keys()].sort((a, b) => place(a) - place(b) || a - b);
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
    const circle = h("circle", {r: radius}), site = this.cluster.siteOf(id)?.name;
    const sitePlace = shift < 0 ? {x: -at, y: shift - 10, "text-anchor": "end"}     // there is no room above the top
      : {x: at, y: shift - 38, "text-anchor": left ? "end" : "start"};
    return h("g", {"data-id": id, "aria-label": `Node ${id}${site ? ` in ${site}` : ""}`,
                   transform: `translate(${x} ${y})`,
                   ...this.cluster.canChange && {onclick: () => this.#openNodeMenu(id, circle)}},
             circle, h("text", {class: "number", "text-anchor": "middle", dy: "0.36em"}, id),
             h("text", {y: shift, "text-anchor": left ? "end" : "start"},
               line("role", "-0.4em"), line("second", "1.3em"), line("third", "1.2em")),
             h("circle", {class: "focus", r: radius + 10}),
             ...site ? [h("text", {class: "site", ...sitePlace}, shortened(site))] : []);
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
      : linkLabel(fault?.text ?? ""));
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
    const frames = reducedMotion.matches ? {transform: [at(0.8), at(0.8)], opacity: [1, 0]}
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
    const {error, warning} = await this.send(command);
    if (!anchor.isConnected) return;
    if (error) this.#openMenu(anchor, title, items, error);
    else if (warning) this.#openMenu(anchor, title, [], `${capitalize(warning)}.`);
  }

  #openNodeMenu(id, anchor) {
    const {state, role, problem} = this.cluster.nodes.get(id);
    const others = [...this.cluster.nodes.keys()].filter(other => other !== id);
    const links = others.flatMap(other => [[id, other], [other, id]]);
    const act = action => [capitalize(action), {action, node: id}];
    const items = {running: [act("kill"), act("pause"), act("restart")], paused: [act("resume"), act("kill")]}[state]
      ?? [act("start")];
    if (state === "running" && links.length)
      items.push(["Isolate", {action: "links", links, fault: {block: true}}]);
    const site = this.cluster.siteOf(id), outside = others.filter(other => !site?.nodes.includes(other));
    if (site?.nodes.length > 1 && outside.length) {
      const across = site.nodes.flatMap(inside => outside.flatMap(other => [[inside, other], [other, inside]]));
      items.push([`Isolate ${site.name}`, {action: "links", links: across, fault: {block: true}}]);
    }
    if (links.some(link => this.cluster.fault(...link)))
      items.push(["Heal its links", {action: "links", links, fault: {}}]);
    if (state === "running" && role !== "leader" && this.cluster.votes(id))
      items.push(["Make it the leader", {action: "lead", node: id}]);
    if (this.cluster.votes(id)) items.push(["Remove from the voters", {action: "remove_voter", node: id}]);
    else if (state === "running") items.push(["Add to the voters", {action: "add_voter", node: id}]);
    this.#openMenu(anchor, `Node ${id}${problem && `: ${problem}`}`, items);
  }

  #openLinkMenu(a, b, anchor) {
    const act = (text, fault, links = [[a, b], [b, a]]) => [text, {action: "links", links, fault}];
    this.#openMenu(anchor, `Link ${a}–${b}`, [
      act("Cut", {block: true}), act(`Cut ${a} → ${b}`, {block: true}, [[a, b]]),
      act(`Cut ${b} → ${a}`, {block: true}, [[b, a]]), act("Delay by 200 ms", {delay_ms: 200}),
      act("Drop 30 %", {drop: 0.3}), act("Drop above 1400 B", {drop_large: 1, above_bytes: 1400}),
      ...this.cluster.fault(a, b) || this.cluster.fault(b, a) ? [act("Heal", {})] : []]);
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

const shortened = name => name.length > SITE_LETTERS_MAX ? `${name.slice(0, SITE_LETTERS_MAX - 1)}…` : name;

// The labels of two links must fit side by side.
const linkLabel = text => text.replace(/( 100 %)? above/, " >");

const linkOf = shape => shape.dataset.link.split(" ").map(Number);

// Whether the line p–q, if it is long enough to be meant, crosses the line a–b.
function crosses(p, q, a, b) {
  const side = (u, v, w) => Math.sign((v.x - u.x) * (w.y - u.y) - (v.y - u.y) * (w.x - u.x));
  return Math.hypot(q.x - p.x, q.y - p.y) > 20 && side(p, q, a) !== side(p, q, b) && side(a, b, p) !== side(a, b, q);
}

const mix = (a, b, t) => a + (b - a) * t;
