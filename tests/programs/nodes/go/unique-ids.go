// A node that generates unique IDs. Each ID combines the node's name, the time at which the node started, and a counter.
package main

import (
	"fmt"
	"sync/atomic"
	"time"
)

func main() {
	node := NewNode()
	start := time.Now().UnixNano() // Keeps IDs unique when a restart resets the counter.
	var last atomic.Int64

	On(node, "generate", func(struct{}) (Body, error) {
		return Body{"id": fmt.Sprintf("%s-%d-%d", node.ID, start, last.Add(1))}, nil
	})

	node.Run()
}
