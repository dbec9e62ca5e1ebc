// The source of events for a web page. It reconnects after an error or a silence, and posts commands.

const SILENCE_MS = 10_000;    // the server sends a sample every second

export function connect(url = "") {
  const token = new URLSearchParams(location.search).get("token");
  const address = path => url + path + (token ? `?token=${encodeURIComponent(token)}` : "");
  return {
    address: `${location.origin}/`,
    plan: planOf(new URLSearchParams(location.hash.slice(1))),      // of the simulated cluster that the link names
    get view() { return location.hash === "#changes" ? "changes" : "cluster"; },
    set view(name) { history.replaceState(null, "", name === "changes" ? "#changes" : location.pathname + location.search); },
    subscribe(listener) {
      let stream, timer;
      const wait = (ms, action) => { clearTimeout(timer); timer = setTimeout(action, ms); };
      const retry = () => {
        listener({type: "lost", refused: stream.readyState === EventSource.CLOSED});
        stream.close();
        wait(1000, open);
      };
      const open = () => {
        stream = new EventSource(address("/events"));
        stream.onerror = retry;
        stream.onmessage = ({data}) => { wait(SILENCE_MS, retry); listener(JSON.parse(data)); };
        wait(SILENCE_MS, retry);
      };
      open();
      return () => { clearTimeout(timer); stream.close(); };
    },
    async send(command) {
      const response = await fetch(address("/command"), {
        method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify(command)});
      return response.ok ? response.json() : {error: await response.text()};
    },
  };
}

// The plan that a link describes, as text, because JavaScript rounds long numbers: all of it, or a few settings. Null
// if there is none.
function planOf(link) {
  if (link.has("plan") || !link.size) return link.get("plan");
  const number = (name, usual) => Number(link.get(name) ?? usual), faults = link.get("faults")?.split(",") ?? [];
  return JSON.stringify({seed: number("seed", 1), nodes: number("nodes", 3), work: {clients: number("clients", 1)},
                         network: {in_order: true}, faults: Object.fromEntries(faults.map(kind => [kind, true]))});
}
