// A program on zeromq.js: peer.mjs TYPE ADDRESS [PREFIX]. tests/zeromq/README.md describes its lines.
import {writeSync} from "node:fs";
import {createInterface} from "node:readline";
import * as zmq from "zeromq";

const REPLY_TIMEOUT_MS = 5000;
const TYPES = {pub: zmq.Publisher, sub: zmq.Subscriber, push: zmq.Push, pull: zmq.Pull, req: zmq.Request, rep: zmq.Reply};
const [kind, address, prefix = ""] = process.argv.slice(2);

function report(event, frames) {
  writeSync(1, `${Date.now()} ${event} ${frames.map((frame) => frame.toString("hex")).join(",")}\n`);
}

function open() {
  const socket = new TYPES[kind](kind === "req" ? {receiveTimeout: REPLY_TIMEOUT_MS, linger: 0} : {});
  socket.connect(address);
  return socket;
}

async function send(socket, frames) {
  report(">", frames);
  await socket.send(frames);
}

async function read(socket) {
  if (kind === "sub") socket.subscribe(prefix);
  for await (const frames of socket) {
    report("<", frames);
    if (kind === "rep") await send(socket, [Buffer.from(`${process.hrtime.bigint()}`), ...frames]);
  }
}

async function write(socket) {
  for await (const line of createInterface({input: process.stdin})) {
    await send(socket, line.split(",").map((word) => Buffer.from(word, "hex")));
    if (kind !== "req") continue;
    try {
      report("<", await socket.receive());
    } catch (error) {
      if (error.code !== "EAGAIN") throw error;
      report("!", []);
      socket.close();
      socket = open();
    }
  }
}

await (["sub", "pull", "rep"].includes(kind) ? read : write)(open());
