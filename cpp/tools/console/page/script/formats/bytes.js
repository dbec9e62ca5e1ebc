// Converts between bytes, text and the hexadecimal strings in which the console sends all bytes.

const HEX = Array.from({length: 256}, (_, byte) => byte.toString(16).padStart(2, "0"));
const digit = code => code - (code > 57 ? 87 : 48);

export function toHex(bytes) {
  let hex = "";
  for (const byte of bytes) hex += HEX[byte];
  return hex;
}

export function fromHex(hex) {
  const bytes = new Uint8Array(hex.length / 2);
  for (let i = 0; i < bytes.length; i++)
    bytes[i] = digit(hex.charCodeAt(2 * i)) << 4 | digit(hex.charCodeAt(2 * i + 1));
  return bytes;
}

const REVERSING = /[\u202a-\u202e\u2066-\u2069]/;               // "evil" would look like "live"
export const CONTROL_IN_KEY = /\p{Cc}/u;                         // a text field has one line

// The bytes as text, or null if they are not UTF-8 or have an `odd` character.
export function plainText(hex, {isCut = false, odd = /[^\P{Cc}\t\n]/u} = {}) {
  try {
    const text = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(fromHex(hex), {stream: isCut});
    return odd.test(text) || REVERSING.test(text) ? null : text;
  } catch {
    return null;
  }
}

// Text is shown as it is, other bytes as 0x….
export const toText = (hex, options) => plainText(hex, options) ?? `0x${hex}`;
export const fromText = text => toHex(new TextEncoder().encode(text));
export const keyText = hex => toText(hex, {odd: CONTROL_IN_KEY});
export const preview = hex => hex.length > 400 ? `${toText(hex.slice(0, 400), {isCut: true})}…` : toText(hex);

// Reads a little-endian number of `size` bytes.
export const integer = (hex, at, size) => BigInt(`0x${hex.slice(2 * at, 2 * (at + size)).match(/../g).reverse().join("")}`);
