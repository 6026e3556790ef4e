// An example node that generates unique ids. Each id consists of the node's name, the node's start time and a counter.
"use strict";

const { Node } = require("./node.js");

const node = new Node();
const start = Date.now(); // Keeps ids unique after a restart, which resets the counter.
let last = 0;

node.on("generate", () => ({ id: `${node.id}-${start}-${++last}` }));

node.run();
