// Lists the newest signed checkpoint of each node.
import {h, setText, shortHash, table} from "../elements.js";
import {format} from "../words.js";

export class CheckpointPanel {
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
