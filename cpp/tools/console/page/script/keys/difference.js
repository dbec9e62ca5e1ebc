// Compares two values by their longest common subsequence of lines.

const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|([{[,])/g;      // a string, or what ends a line
const DIFFERENCE_CELLS_MAX = 4_000_000;

// The lines of two values as [sign, text], where the sign is " ", "−" or "+". JSON is compared member by member.
export function difference(older, newer) {
  const spread = text => { try { JSON.parse(text); } catch { return text; }
                           return text.includes("\n") ? text : text.replace(JSON_TOKEN, (token, end) => end ? `${end}\n` : token); };
  const [a, b] = [older, newer].map(text => text === null ? [] : spread(text).split("\n"));
  if (a.length * b.length > DIFFERENCE_CELLS_MAX) return [...a.map(line => ["−", line]), ...b.map(line => ["+", line])];
  const common = Array.from({length: a.length + 1}, () => new Uint16Array(b.length + 1));   // lines, from i and j on
  for (let i = a.length; i-- > 0;)
    for (let j = b.length; j-- > 0;)
      common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  const lines = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;)
    if (i < a.length && a[i] === b[j]) lines.push([" ", a[i++], j++]);
    else if (i < a.length && (j === b.length || common[i + 1][j] >= common[i][j + 1])) lines.push(["−", a[i++]]);
    else lines.push(["+", b[j++]]);
  return lines.map(([sign, text]) => [sign, text]);
}
