// An example node that generates unique ids. Each id consists of the node's name, its start time and a counter.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const start = Date.now(); // It tells a restarted node from its earlier self.
let last = 0;

node.on("generate", () => ({ id: `${node.id}-${start}-${++last}` }));

node.run();
