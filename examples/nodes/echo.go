// A node of a distributed system. Every node runs this program, and the nodes communicate only by messages.
//
// A message is one line of JSON: its sender, its recipient, and its body.
//
//	{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": "Hello"}}
//
// Messages to this node arrive on standard input. Every line that this program prints is sent as a message.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
)

type Body = map[string]any

type Message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

var myName string
var allNames []any

func send(dest string, body Body) {
	line, err := json.Marshal(Message{myName, dest, body})
	if err != nil {
		panic(err)
	}
	fmt.Println(string(line))
}

func reply(message Message, body Body) {
	// Copy the request's `msg_id`, so that the sender can match the answer to its request.
	body["in_reply_to"] = message.Body["msg_id"]
	send(message.Src, body)
}

func main() {
	lines := bufio.NewReader(os.Stdin)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return
		}
		var message Message
		if err := json.Unmarshal(line, &message); err != nil {
			panic(err)
		}
		body := message.Body
		switch body["type"] {
		case "init":
			// The first message tells a node its own name and the names of all nodes.
			myName, allNames = body["node_id"].(string), body["node_ids"].([]any)
			// Standard output is for messages only. Standard error is saved in runs/latest/nodes/NAME/stderr.log.
			fmt.Fprintln(os.Stderr, "I am", myName, "of", allNames)
			reply(message, Body{"type": "init_ok"})

		case "echo":
			reply(message, Body{"type": "echo_ok", "echo": body["echo"]})

		// The next exercise: every answer to "generate" needs an id that no node has returned before.
		//     schism run --program ./THIS --workload unique-ids
		// case "generate":
		//     reply(message, Body{"type": "generate_ok", "id": ...})

		default:
			// The error code 10 means that this node does not support the request, and has done nothing.
			reply(message, Body{"type": "error", "code": 10, "text": fmt.Sprint("unknown type ", body["type"])})
		}
	}
}
