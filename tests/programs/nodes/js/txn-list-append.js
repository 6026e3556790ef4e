// A node for the workload `txn-list-append`. The first node runs all transactions, one after the other. The other nodes forward
// their transactions to it.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const lists = new Map();

function execute([operation, key, value]) {
  const list = lists.get(key) ?? [];
  if (operation === "r") return [operation, key, list];
  lists.set(key, [...list, value]);
  return [operation, key, value];
}

// This handler is synchronous, so transactions cannot interleave.
node.on("run", ({ txn }) => ({ txn: txn.map(execute) }));

node.on("txn", async ({ txn }) => {
  const answer = await node.ask(node.all[0], { type: "run", txn });
  return { txn: answer.txn };
});

node.run();
