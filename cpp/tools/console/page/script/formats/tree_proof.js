// Verifies the proof of a key in the browser.
import {shorten} from "../words.js";
import {fromHex, integer, keyText, toHex} from "./bytes.js";
import {sha256} from "./sha256.js";

const HAS_LEASE = 1n << 63n;      // in the version of an entry

// Computes the root of a tree proof (docs/spec/proof-format.md). All bytes are hexadecimal.
export function hashProof(tree) {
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
