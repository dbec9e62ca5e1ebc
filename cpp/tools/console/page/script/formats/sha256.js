// Computes SHA-256 (FIPS 180-4). The browser's own function exists only on localhost and HTTPS.

const PRIMES = Array.from({length: 310}, (_, i) => i + 2).filter((n, _, all) => all.every(m => m >= n || n % m));
const fraction = number => number % 1 * 2 ** 32 | 0;
const SHA_START = PRIMES.slice(0, 8).map(prime => fraction(Math.sqrt(prime)));
const SHA_ROUNDS = Int32Array.from(PRIMES.slice(0, 64), prime => fraction(Math.cbrt(prime)));
const rotate = (word, bits) => word >>> bits | word << 32 - bits;

export function sha256(...parts) {
  const size = parts.reduce((sum, part) => sum + part.length, 0), bytes = new Uint8Array(size + 72 >> 6 << 6);
  const view = new DataView(bytes.buffer), state = Int32Array.from(SHA_START), words = new Int32Array(64);
  let at = 0;
  for (const part of parts) { bytes.set(part, at); at += part.length; }
  bytes[size] = 0x80;
  view.setUint32(bytes.length - 4, 8 * size);
  for (let start = 0; start < bytes.length; start += 64) {
    for (let i = 0; i < 16; i++) words[i] = view.getInt32(start + 4 * i);
    compress(state, words);
  }
  state.forEach((word, i) => view.setInt32(4 * i, word));
  return bytes.slice(0, 32);
}

function compress(state, w) {
  for (let i = 16; i < 64; i++) {
    const x = w[i - 15], y = w[i - 2];
    w[i] = w[i - 16] + w[i - 7] + (rotate(x, 7) ^ rotate(x, 18) ^ x >>> 3) + (rotate(y, 17) ^ rotate(y, 19) ^ y >>> 10);
  }
  let [a, b, c, d, e, f, g, h] = state;
  for (let i = 0; i < 64; i++) {
    const one = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + (e & f ^ ~e & g) + SHA_ROUNDS[i] + w[i] | 0;
    const two = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + (a & b ^ a & c ^ b & c) | 0;
    h = g; g = f; f = e; e = d + one | 0; d = c; c = b; b = a; a = one + two | 0;
  }
  [a, b, c, d, e, f, g, h].forEach((word, i) => { state[i] += word; });
}
