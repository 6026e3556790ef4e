// A node for the workload `pn-counter`, a counter that goes up and down. Every node sums its increments and its decrements
// separately, and regularly sends all sums that it knows to the other nodes. A sum never decreases. So a node that has two values
// for the same sum keeps the larger one, which is the newer one.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const sums = {}; // What each node has added, and what it has taken away.

node.on("add", ({ delta }) => {
  const { up, down } = sums[node.id] ?? { up: 0, down: 0 };
  sums[node.id] = { up: up + Math.max(delta, 0), down: down + Math.max(-delta, 0) };
});

node.on("read", () => ({ value: Object.values(sums).reduce((total, { up, down }) => total + up - down, 0) }));

node.on("merge", (body) => {
  for (const [name, { up, down }] of Object.entries(body.sums)) {
    const known = sums[name] ?? { up: 0, down: 0 };
    sums[name] = { up: Math.max(up, known.up), down: Math.max(down, known.down) };
  }
});

node.every(200, () => {
  for (const other of node.others()) node.send(other, { type: "merge", sums });
});
node.run();
