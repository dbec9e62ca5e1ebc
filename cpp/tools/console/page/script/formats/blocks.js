// Reads, changes and hashes the headers and commands of blocks.
import {count, format} from "../words.js";
import {fromHex, integer, toHex} from "./bytes.js";
import {sha256} from "./sha256.js";

// An encoded header, as hexadecimal text (docs/spec/chain-format.md).
export const HEADER = {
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
export function readCommand(command) {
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

export function withValue(command, value) {
  const length = new Uint8Array(Uint32Array.of(value.length / 2).buffer);
  return command.slice(0, 8) + toHex(length) + command.slice(16, 80 + 2 * Number(integer(command, 2, 2))) + value;
}

export const blockHash = header => toHex(sha256(new TextEncoder().encode("paxledger/block/2\0"), fromHex(header)));
export const leafHash = command => sha256([0], fromHex(command));

export function merkleRoot(leaves) {       // RFC 6962, section 2.1
  if (leaves.length < 2) return leaves[0] ?? sha256();
  const half = 2 ** Math.ceil(Math.log2(leaves.length) - 1);
  return sha256([1], merkleRoot(leaves.slice(0, half)), merkleRoot(leaves.slice(half)));
}
