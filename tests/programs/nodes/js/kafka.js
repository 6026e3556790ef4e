// A node with Kafka-style logs that lose no message. Each log is one value in lin-kv, schism's linearizable key-value service. The
// node updates this value with compare-and-set.
"use strict";

const { Node } = require("./node.js");

// The codes with which the service refuses a request.
const NO_SUCH_KEY = 20;
const OTHER_VALUE = 22;

const node = new Node();

/** Returns the value of a key, or `null` if there is none. */
async function read(key) {
  try {
    return (await node.ask("lin-kv", { type: "read", key })).value;
  } catch (error) {
    if (error.code === NO_SUCH_KEY) return null;
    throw error;
  }
}

/** Replaces the value of a key with `update(value)`. If another node changed the value first, reads it again and retries. */
async function change(key, update) {
  for (;;) {
    const from = await read(key);
    const to = update(from);
    try {
      await node.ask("lin-kv", { type: "cas", key, from, to, create_if_not_exists: true });
      return to;
    } catch (error) {
      if (error.code !== OTHER_VALUE) throw error;
    }
  }
}

node.on("send", async ({ key, msg }) => {
  const log = await change(`log ${key}`, (log) => [...(log ?? []), msg]);
  return { offset: log.length - 1 };
});

node.on("poll", async ({ offsets }) => {
  const msgs = {};
  for (const [key, first] of Object.entries(offsets)) {
    const log = (await read(`log ${key}`)) ?? [];
    msgs[key] = log.slice(first, first + 100).map((msg, i) => [first + i, msg]);
  }
  return { msgs };
});

node.on("commit_offsets", async ({ offsets }) => {
  for (const [key, offset] of Object.entries(offsets)) {
    await change(`committed ${key}`, (known) => Math.max(known ?? 0, offset));
  }
});

node.on("list_committed_offsets", async ({ keys }) => {
  const offsets = {};
  for (const key of keys) {
    const offset = await read(`committed ${key}`);
    if (offset !== null) offsets[key] = offset;
  }
  return { offsets };
});

node.run();
