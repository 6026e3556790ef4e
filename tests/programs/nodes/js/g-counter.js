// A node for the workload `g-counter`, a counter that only grows. Every node keeps the sum of its own increments, and copies of
// the other nodes' sums. Sums never decrease, so the larger of two copies is the newer one.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const sums = {}; // What each node has added.

node.on("add", ({ delta }) => {
  sums[node.id] = (sums[node.id] ?? 0) + delta;
});

node.on("read", () => ({ value: Object.values(sums).reduce((total, sum) => total + sum, 0) }));

node.on("merge", (body) => {
  for (const [name, sum] of Object.entries(body.sums)) sums[name] = Math.max(sum, sums[name] ?? 0);
});

node.every(200, () => {
  for (const other of node.others()) node.send(other, { type: "merge", sums });
});
node.run();
