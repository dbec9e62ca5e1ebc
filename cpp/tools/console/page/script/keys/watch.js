// Keeps the list of keys up to date.

const WATCH_PAUSE_MS = 400;  // after a change, so that busy keys stay readable
const WATCH_RETRY_MS = 5000;

// Calls onChange() whenever keys with the prefix may have changed. It keeps one request waiting at the server.
export class KeyWatch {
  prefix = "";
  #revision = undefined;     // up to which onChange() has told of all changes
  #isRunning = false;

  constructor(send, isWanted, onChange) {
    this.send = send;
    this.isWanted = isWanted;
    this.onChange = onChange;
  }

  // False if the cluster does not answer, or if its nodes are too old for watches.
  get works() { return this.#revision !== undefined; }

  // Runs as long as it is wanted.
  async run() {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.isWanted()) {
      const {prefix} = this, worked = this.works;
      const {changed, revision, error} = await this.send({action: "changes", prefix, after: this.#revision});
      if (error || changed || prefix === this.prefix) this.#revision = revision;       // else ask again from there
      if (changed || error && worked) this.onChange();
      if (changed || error) await new Promise(resolve => setTimeout(resolve, error ? WATCH_RETRY_MS : WATCH_PAUSE_MS));
    }
    this.#isRunning = false;
  }
}
