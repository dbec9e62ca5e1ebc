// The entry point of the widget in a notebook (python/paxledger/cluster/widget.py). Events and commands travel as
// Jupyter messages.
import {renderConsole} from "./main.js";

export default {
  render({model, el}) {
    const answers = new Map();                                         // command id → resolve its promise
    const receive = ({id, answer}) => { answers.get(id)?.(answer); answers.delete(id); };
    model.on("msg:custom", receive);
    el.classList.add("compact");
    const stop = renderConsole(el, {
      subscribe(listener) {
        const relay = ({event}) => event && listener(JSON.parse(event));
        model.on("msg:custom", relay);
        model.send({start: true});
        return () => model.off("msg:custom", relay);
      },
      send: command => new Promise(resolve => {
        const id = crypto.getRandomValues(new Uint32Array(2)).join("-");
        answers.set(id, resolve);
        model.send({id, command});
      }),
    });
    return () => { stop(); model.off("msg:custom", receive); model.send({end: true}); };
  },
};
