// Switches between the two views of a live cluster. The style sheet shows the one whose button is pressed.
import {h} from "../elements.js";

export class ViewSwitch {
  #buttons = [["cluster", "Cluster"], ["changes", "Changes and undo"]].map(([name, text]) =>
    h("button", {value: name, onclick: () => this.show(name)}, text));
  view = h("nav", {class: "views", "aria-label": "Views"}, ...this.#buttons);

  // The source remembers the view, so that it is still there after a lost connection.
  constructor(source, onChange) {
    this.source = source;
    this.onChange = onChange;
    this.show(source.view ?? "cluster");
  }

  show(name) {
    this.source.view = name;
    for (const button of this.#buttons) button.ariaPressed = button.value === name;
    this.onChange();
  }
}
