// Shows the newest blocks. The browser hashes them again, so the user can tamper with a copy and see the links break.
import {atMost, h, reducedMotion} from "../elements.js";
import {HEADER, blockHash, leafHash, merkleRoot, readCommand, withValue} from "../formats/blocks.js";
import {fromHex, fromText, preview, toHex, toText} from "../formats/bytes.js";
import {count, format} from "../words.js";

const BLOCKS_KEPT = 100, BLOCKS_SHOWN = 24, BLOCK_WIDTH = 144;

const OPERATIONS_SHOWN = 100;

export class ChainPanel {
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

  // A simulation has gone back in time, and tells its newest blocks again.
  rewound() {
    this.#latest = [];
    this.#select(null);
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
    if (added > 3 || reducedMotion.matches) return;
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
