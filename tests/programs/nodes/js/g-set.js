// A node for the workload `g-set`, a grow-only set. Every node has a copy of the set, and merges the copies of the others into
// its own.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const elements = new Set();

node.on("add", ({ element }) => {
  elements.add(element);
});

node.on("read", () => ({ value: [...elements] }));

node.on("merge", (body) => {
  for (const element of body.elements) elements.add(element);
});

node.every(200, () => {
  for (const other of node.others()) node.send(other, { type: "merge", elements: [...elements] });
});
node.run();
