//! A node of a distributed system. Every node runs this program, and the nodes communicate only by messages.
//!
//! A message is one line of JSON: its sender, its receiver and its body.
//!
//! ```json
//! {"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "Hello"}}
//! ```
//!
//! Messages to this node arrive on standard input. Every line that this program prints is sent as a message.

#![allow(clippy::print_stdout, clippy::print_stderr)]

use std::io;

use serde_json::{Value, json};

/// What a node knows about itself.
#[derive(Default)]
struct Node {
    name: Value,
    all: Value,
}

impl Node {
    fn send(&self, dest: &Value, body: Value) {
        println!(
            "{}",
            json!({ "src": self.name, "dest": dest, "body": body })
        );
    }

    fn reply(&self, message: &Value, mut body: Value) {
        // Copy the request's `msg_id`, so that the sender can match the answer to its request.
        body["in_reply_to"] = message["body"]["msg_id"].clone();
        self.send(&message["src"], body);
    }

    fn receive(&mut self, message: &Value) {
        let body = &message["body"];
        match body["type"].as_str().unwrap_or_default() {
            "init" => {
                // The first message tells a node its own name and the names of all nodes.
                self.name = body["node_id"].clone();
                self.all = body["node_ids"].clone();
                // Standard output is for messages only. Standard error is saved in runs/latest/nodes/NAME/stderr.log.
                eprintln!("I am {} of {}", self.name, self.all);
                self.reply(message, json!({ "type": "init_ok" }));
            }
            "echo" => self.reply(message, json!({ "type": "echo_ok", "echo": body["echo"] })),

            // The next exercise: every answer to "generate" needs an id that no node has returned before.
            //     schism run --program ./THIS --workload unique-ids
            // "generate" => self.reply(message, json!({ "type": "generate_ok", "id": ... })),
            other => {
                // The error code 10 means that this node does not support the request, and has done nothing.
                let text = format!("unknown type {other}");
                self.reply(
                    message,
                    json!({ "type": "error", "code": 10, "text": text }),
                );
            }
        }
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut node = Node::default();
    for line in io::stdin().lines() {
        node.receive(&serde_json::from_str(&line?)?);
    }
    Ok(())
}
