// The web console of Paxledger: shows a cluster live, and sends what its buttons order.
//
//   renderConsole(element, source)  draws the console into the element and returns a function that stops it
//   connect(url)                    the source of a web page: server-sent events and POST requests
//   source.subscribe(listener)      calls listener(event) for every event and returns a function that stops that
//   source.send(command)            returns a promise of the answer
//   source.view                     "cluster" or "changes": which view is shown
//
// docs/spec/console.md lists the events and commands. A source adds the event "lost": no connection, or
// `refused`.
//
// Events flow one way: source → Cluster → panels. A panel has a `view` (its element), a method for each type of event
// that it shows, and perhaps update(), which is called soon after any event.
//
// The build joins all files of this folder into the one module /console.js, and drops their imports. So a name at the
// top level must be unique among them, and a constant at the top level must not be computed from an import.
import {Cluster} from "./cluster.js";
import {atMost, h, setText} from "./elements.js";
import {ChainPanel} from "./panels/chain.js";
import {ChangesPanel} from "./panels/changes.js";
import {ChartPanel} from "./panels/chart.js";
import {CheckpointPanel} from "./panels/checkpoints.js";
import {CoordinationPanel} from "./panels/coordination.js";
import {DataPanel} from "./panels/data.js";
import {LogPanel} from "./panels/log.js";
import {ProofPanel} from "./panels/proof.js";
import {RingPanel} from "./panels/ring.js";
import {StatusPanel} from "./panels/status.js";
import {TimePanel} from "./panels/time.js";
import {ViewSwitch} from "./panels/views.js";

export function renderConsole(element, source) {
  const notice = h("p", {class: "notice", role: "alert", hidden: true});
  let show = () => {};
  const send = command => source.send(command).catch(() => ({error: "The console does not answer.", unanswered: true}));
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
      const panels = makePanels(new Cluster(event, source.address), source, send, element.classList.contains("compact"));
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

function makePanels(cluster, source, send, compact) {
  const ring = new RingPanel(cluster, send), status = new StatusPanel(cluster, send), panels = [status, ring];
  const update = atMost(400, () => { for (const panel of panels) panel.update?.(); });
  let showChanges;
  if (cluster.plan) {
    panels.push(new TimePanel(cluster, send, compact));
  } else {
    const coordination = new CoordinationPanel(cluster, send);
    const changes = new ChangesPanel(cluster, send);
    const viewSwitch = new ViewSwitch(source, update);
    showChanges = (prefix, since) => {
      viewSwitch.show("changes");
      changes.planSince(prefix, since);
    };
    status.view.append(coordination.button, viewSwitch.view);
    panels.push(new ChartPanel(), coordination, changes);
  }
  const first = panels.length, checkpoints = new CheckpointPanel(cluster), chain = new ChainPanel(send, checkpoints.button);
  if (!cluster.plan) {
    const proof = new ProofPanel();
    panels.push(new DataPanel(cluster, send, height => chain.open(height), proof.open, showChanges), checkpoints, proof);
  }
  panels.push(new LogPanel(cluster), chain);
  const views = panels.map(panel => panel.view);
  if (compact) views.push(h("details", {}, h("summary", {}, "Keys, events and blocks"), ...views.splice(first)));
  const apply = event => {
    for (const change of cluster.apply(event)) for (const panel of panels) panel[change.type]?.(change);
    update();
  };
  return {
    views,
    show(event) {                      // a leader is shown when the messages that elected it have arrived
      const wait = event.role === "leader" && !event.replay && !event.repeated ? ring.electionLeft() : 0;
      if (wait > 0) setTimeout(apply, wait, event); else apply(event);
    },
  };
}
