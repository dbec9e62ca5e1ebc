// A field for a key or a value. What is typed is text, even "0x41", unless the field's button "hex" is pressed.
import {h} from "../elements.js";
import {fromText, plainText} from "../formats/bytes.js";

const HEXADECIMAL = /^0x((?:[0-9a-f]{2})*)$/i;

export class ByteField {
  #hex = h("button", {type: "button", title: "Read this field as hexadecimal bytes", "aria-pressed": "false",
                      onclick: () => this.#toggle()}, "hex");

  // `odd` matches the characters that `input` cannot show.
  constructor(input, onChange = () => {}, odd = undefined) {
    this.input = input;
    this.onChange = onChange;
    this.odd = odd;
    this.view = h("span", {class: "bytes"}, input, this.#hex);
    input.addEventListener("input", () => {
      if (!input.value.startsWith("0x")) this.#isHex = false;
      onChange();
    });
  }

  get #isHex() { return this.#hex.ariaPressed === "true"; }
  set #isHex(isHex) { this.#hex.ariaPressed = isHex; }

  // In hexadecimal, as commands have them. Null if "hex" is pressed and the field has something else.
  get bytes() {
    if (!this.#isHex) return fromText(this.input.value);
    return HEXADECIMAL.exec(this.input.value)?.[1].toLowerCase() ?? null;
  }

  show(bytes) {
    const text = plainText(bytes, {odd: this.odd});
    this.#isHex = text === null;
    this.input.value = text ?? `0x${bytes}`;
  }

  #toggle() {
    this.#isHex = !this.#isHex;
    if (this.#isHex && !this.input.value) this.input.value = "0x";
    this.input.focus();
    this.onChange();
  }
}
