// Shows the proof of a key, step by step.
import {h, shortHash, table} from "../elements.js";
import {preview} from "../formats/bytes.js";
import {hashProof} from "../formats/tree_proof.js";
import {count, format, shorten} from "../words.js";

export class ProofPanel {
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
