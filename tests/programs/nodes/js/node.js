// A small library for nodes that speak Maelstrom's protocol. It reads incoming messages, and pairs each answer with its request
// by message ID. A program that uses the library provides a handler for each type of request.
"use strict";

const readline = require("node:readline");

/** An error answer. Its code says whether the request may have taken effect: the codes 0 and 13 mean that it may have. */
class Refusal extends Error {
  constructor(code, text) {
    super(text);
    this.code = code;
  }
}

class Node {
  id = null;
  all = [];
  #handlers = new Map();
  #waiting = new Map();
  #lastNumber = 0;

  constructor() {
    this.on("init", (body) => {
      this.id = body.node_id;
      this.all = body.node_ids;
    });
  }

  /** Registers the handler for a type of request. The handler's return value is the answer. */
  on(type, handler) {
    this.#handlers.set(type, handler);
  }

  send(dest, body) {
    process.stdout.write(JSON.stringify({ src: this.id, dest, body }) + "\n");
  }

  /** Sends a request and waits up to one second for its answer. */
  ask(dest, body) {
    const number = ++this.#lastNumber;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiting.delete(number);
        reject(new Refusal(0, `${dest} did not answer`));
      }, 1000);
      this.#waiting.set(number, (answer) => {
        clearTimeout(timer);
        this.#waiting.delete(number);
        if (answer.type === "error") reject(new Refusal(answer.code, answer.text));
        else resolve(answer);
      });
      this.send(dest, { ...body, msg_id: number });
    });
  }

  /** Calls `action` at regular intervals. The calls begin after the node has learned its own ID from the `init` message. */
  every(milliseconds, action) {
    const timer = setInterval(() => this.id && action(), milliseconds);
    timer.unref(); // This timer must not keep the program alive after standard input closes.
  }

  others() {
    return this.all.filter((name) => name !== this.id);
  }

  run() {
    readline.createInterface({ input: process.stdin }).on("line", (line) => {
      const { src, body } = JSON.parse(line);
      if ("in_reply_to" in body) this.#waiting.get(body.in_reply_to)?.(body);
      else this.#handle(src, body);
    });
  }

  async #handle(src, body) {
    const answer = await this.#answer(body);
    if ("msg_id" in body) this.send(src, { ...answer, in_reply_to: body.msg_id });
  }

  async #answer(body) {
    const handler = this.#handlers.get(body.type);
    if (!handler) return { type: "error", code: 10, text: `this node does not know ${body.type}` };
    try {
      return { ...(await handler(body)), type: `${body.type}_ok` };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error; // Any other error is a bug: crash with a stack trace.
      return { type: "error", code: error.code, text: error.message };
    }
  }
}

module.exports = { Node, Refusal };
