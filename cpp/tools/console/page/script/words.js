// Formats numbers, times and names for people.

export const clock = time => new Date(time).toLocaleTimeString("en-GB");
export const moment = time => new Date(time).toDateString() === new Date().toDateString() ? clock(time)
  : new Date(time).toLocaleString("en-GB");

export const capitalize = word => word.charAt(0).toUpperCase() + word.slice(1);
export const shorten = (text, length) => text.length > length ? `${text.slice(0, length - 1)}…` : text;
export const {format} = new Intl.NumberFormat("en");
export const {format: formatShort} = new Intl.NumberFormat("en", {notation: "compact"});
export const count = (n, noun) => `${format(n)} ${noun}${n === 1 ? "" : "s"}`;
export const formatMs = ms => ms < 1000 ? `${ms.toFixed(ms < 10 ? 1 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;
export const formatSize = bytes => {
  const [unit, size] = [["GiB", 2 ** 30], ["MiB", 2 ** 20], ["KiB", 2 ** 10]].find(([, size]) => bytes >= 2 * size) ?? ["B", 1];
  return `${format(Math.round(bytes / size))} ${unit}`;
};
export const formatSpan = ms => {
  const [unit, size] = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000]].find(([, size]) => ms >= 2 * size) ?? ["s", 1000];
  return `${(ms / size).toFixed(1)} ${unit}`;
};
