// A node for the workload `broadcast`. It resends every message to its neighbours until they confirm it, so that the message
// eventually reaches every node.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const messages = new Set();
const neighbours = new Map(); // The name of each neighbour, and the messages that it has confirmed.

node.on("topology", ({ topology }) => {
  for (const name of topology[node.id]) neighbours.set(name, new Set());
});

node.on("broadcast", ({ message }) => {
  messages.add(message);
});

node.on("read", () => ({ messages: [...messages] }));

node.on("tell", (body) => {
  for (const message of body.messages) messages.add(message);
});

async function tell(name, confirmed) {
  const news = [...messages].filter((message) => !confirmed.has(message));
  if (news.length === 0) return;
  try {
    await node.ask(name, { type: "tell", messages: news });
    for (const message of news) confirmed.add(message);
  } catch {
    // Perhaps the network was cut. A later round tries again.
  }
}

node.every(100, () => {
  for (const [name, confirmed] of neighbours) tell(name, confirmed);
});
node.run();
