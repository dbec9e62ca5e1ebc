// Describes a key and the answer to its `get`, and says what a write would cost beyond its value.
import {fromHex, keyText, preview} from "../formats/bytes.js";
import {format, shorten} from "../words.js";
import {EDITED_BYTES_MAX} from "./versions.js";

const PART_OF = /#(topic|subscriber|reply|lock)\//;

export const shortKey = key => shorten(keyText(key), 30);
export const quotedValue = ({value, summary}) => `“${shorten(summary ?? preview(value), 40)}”`;
export const presentState = (key, entry) =>
  `${shortKey(key)} ${entry.revision ? `is now ${quotedValue(entry)}` : "was deleted"}`;

// Why the page does not show this value in its field, and so does not replace it. Null if it does.
export function whyNotEditable(key, {value = "", secret}) {
  if (secret) return `${shortKey(key)} holds a Secret, which is not shown`;
  const size = value.length / 2;
  return size > EDITED_BYTES_MAX ? `${shortKey(key)} has ${format(size)} bytes: too long to edit` : null;
}

// What the user must agree to before a put or a delete. `isUnseen`: the page has not shown the key's value.
export function harmsOf(key, entry, isPut, isUnseen) {
  const name = shortKey(key), part = PART_OF.exec(new TextDecoder().decode(fromHex(key)))?.[1];
  return [
    isPut && isUnseen && entry.revision && `${name} has the value ${quotedValue(entry)}.`,
    part && `${name} is part of a ${part === "lock" ? "lock" : "topic"}, and no undo takes this back.`,
    isPut && entry.lease && `${name} would lose its lease, and never expire.`,
  ].filter(Boolean);
}
