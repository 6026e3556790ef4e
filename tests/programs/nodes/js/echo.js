// A Maelstrom node for the echo workload: it answers every request with the text of that request.
"use strict";

const { Node } = require("./node.js");

const node = new Node();

node.on("echo", ({ echo }) => ({ echo }));

node.run();
