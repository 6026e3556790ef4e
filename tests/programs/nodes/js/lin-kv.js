// A test node that speaks Maelstrom's protocol and implements a linearizable key-value store. It forwards every request to the
// service lin-kv, a linearizable store that schism provides to all nodes.
"use strict";

const { Node } = require("./node.js");

const node = new Node();

node.on("read", async ({ key }) => {
  const { value } = await node.ask("lin-kv", { type: "read", key });
  return { value };
});

node.on("write", async ({ key, value }) => {
  await node.ask("lin-kv", { type: "write", key, value });
});

node.on("cas", async ({ key, from, to }) => {
  await node.ask("lin-kv", { type: "cas", key, from, to });
});

node.run();
