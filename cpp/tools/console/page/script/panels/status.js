// The headline of the page, with the controls that heal the cluster and switch the demo workload.
import {h, setText} from "../elements.js";

export class StatusPanel {
  #headline = h("h1", {"aria-live": "polite"});
  #detail = h("p");
  #upkeep = h("small");
  #error = h("p", {class: "error", role: "alert"});
  #heal = h("button", {class: "heal", hidden: true, onclick: () => this.#healAll()}, "Heal everything");
  #workload = h("input", {type: "checkbox", role: "switch", onchange: () => this.#switch()});
  #switching = Promise.resolve();
  #switches = 0;             // that have no answer yet
  #isOn = false;

  constructor(cluster, send) {
    this.cluster = cluster;
    this.send = send;
    this.view = h("header", {class: "status"}, h("div", {}, this.#headline, this.#detail, this.#error));
    if (!cluster.plan) this.#detail.after(this.#upkeep);
    if (cluster.canChange)
      this.view.append(this.#heal, h("label", {class: "switch"}, this.#workload, "Demo workload"));
  }

  workload({on}) {
    this.#isOn = on;
    if (!this.#switches) this.#workload.checked = on;
  }

  // One after the other, or an earlier one could arrive last.
  #switch() {
    const on = this.#workload.checked;
    this.#switches += 1;
    this.#switching = this.#switching.then(() => this.#order({action: "workload", on})).finally(() => this.#switches--);
  }

  update() {
    const [headline, detail] = this.cluster.describe();
    setText(this.#headline, headline);
    setText(this.#detail, detail);
    this.view.classList.toggle("warns", this.cluster.hasWarning);
    const upkeep = this.cluster.describeUpkeep();
    setText(this.#upkeep, upkeep);
    if (this.#upkeep.title !== upkeep) this.#upkeep.title = upkeep;
    if (this.#heal.hidden === this.cluster.isBroken) this.#heal.hidden = !this.cluster.isBroken;
  }

  async #healAll() {
    this.#heal.disabled = true;
    await this.#order({action: "heal"});
    this.#heal.disabled = false;
  }

  async #order(command) {
    this.#error.textContent = "";
    const {error} = await this.send(command);
    if (!error) return;
    this.#error.textContent = error;
    this.#workload.checked = this.#isOn;
  }
}
