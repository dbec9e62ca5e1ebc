// Lists faults and changes of the leader, the newest first.
import {h} from "../elements.js";

const LOG_LENGTH = 100;

export class LogPanel {
  view = h("ol", {class: "log"});
  constructor(cluster) { this.cluster = cluster; }
  mark({time, text}) {                                 // a new leader is shown after what happened later
    const older = [...this.view.children].find(({dataset}) => dataset.time <= time) ?? null;
    this.view.insertBefore(h("li", {"data-time": time}, h("time", {}, this.cluster.clock(time)), text), older);
    if (this.view.children.length > LOG_LENGTH) this.view.lastChild.remove();
  }

  // In the past of a simulation, later entries are dimmed. They go when a change replaces them.
  time({now_ms, end_ms}) {
    for (const entry of [...this.view.children]) {
      const time = Number(entry.dataset.time);
      if (time > end_ms) entry.remove(); else entry.classList.toggle("ahead", time > now_ms);
    }
  }
}
