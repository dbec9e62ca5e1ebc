// Creates and updates the elements of the page. h(tag, attributes, ...children) makes one.

export const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

const SVG = new Set(["svg", "g", "line", "circle", "path", "rect", "text", "tspan", "title"]);

export function h(tag, attributes = {}, ...children) {
  const space = SVG.has(tag) ? "http://www.w3.org/2000/svg" : "http://www.w3.org/1999/xhtml";
  const element = document.createElementNS(space, tag);
  for (const [name, value] of Object.entries(attributes))
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== false) element.setAttribute(name, value === true ? "" : value);
  element.append(...children);
  return element;
}

// Makes buttons of SVG shapes. One press of Tab reaches the group, arrow keys move in it.
export function makeButtons(group) {
  const all = [...group.children];
  all.forEach((shape, i) => { shape.setAttribute("role", "button"); shape.setAttribute("tabindex", i ? -1 : 0); });
  group.addEventListener("keydown", event => {
    const step = {ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1, Enter: 0, " ": 0}[event.key];
    if (step === undefined) return;
    event.preventDefault();
    if (step) all.at((all.indexOf(event.target) + step) % all.length).focus();
    else event.target.dispatchEvent(new MouseEvent("click"));
  });
}

// Returns a function that calls draw() soon, but at most once every `ms` milliseconds.
export function atMost(ms, draw) {
  let timer = null, last = 0;
  const run = () => { timer = null; last = performance.now(); draw(); };
  return () => { timer ??= setTimeout(run, Math.max(30, last + ms - performance.now())); };
}

// Sets only what differs, because the browser would draw again.
export const setText = (element, text) => { if (element.textContent !== text) element.textContent = text; };
export const setClass = (element, name) => { if (element.classList.value !== name) element.setAttribute("class", name); };

// Draws a line of a difference that the server has made. "@" marks a gap.
export const diffLine = ([mark, text]) =>
  h({"-": "del", "+": "ins"}[mark] ?? "span", {}, `${{"-": "−", "@": "…"}[mark] ?? mark} ${text}`);

export const shortHash = hash => h("code", {title: hash}, hash.slice(0, 8));
export const table = (titles, rows) => h("table", {}, h("thead", {}, h("tr", {}, ...titles.map(title => h("th", {}, title)))),
  h("tbody", {}, ...rows.map(cells => h("tr", {}, ...cells.map(cell => h("td", {}, cell))))));
