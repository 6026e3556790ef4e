// A node of a grow-only counter (G-Counter). Each node adds only to its own sum, and keeps copies of the other nodes' sums.
// A sum never decreases, so the larger of two copies is the newer one. NewNode, On and Body are defined in node.go.
package main

import (
	"sync"
	"time"
)

func main() {
	node := NewNode()
	var mu sync.Mutex        // Guards sums.
	sums := map[string]int{} // What each node has added.

	On(node, "add", func(request struct{ Delta int }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		sums[node.ID] += request.Delta
		return nil, nil
	})

	On(node, "read", func(struct{}) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		total := 0
		for _, sum := range sums {
			total += sum
		}
		return Body{"value": total}, nil
	})

	On(node, "merge", func(request struct{ Sums map[string]int }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		for name, sum := range request.Sums {
			sums[name] = max(sum, sums[name])
		}
		return nil, nil
	})

	node.Every(200*time.Millisecond, func() {
		mu.Lock()
		defer mu.Unlock()
		for _, other := range node.Others() {
			node.Send(other, Body{"type": "merge", "sums": sums})
		}
	})
	node.Run()
}
