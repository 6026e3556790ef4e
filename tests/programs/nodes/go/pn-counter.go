// A replicated counter that goes up and down. Every node sums its increments and its decrements separately. It regularly sends the
// other nodes its own sums and the sums that it has received. A sum never shrinks, so the larger of two copies is the newer one.
// NewNode and On are defined in node.go.
package main

import (
	"sync"
	"time"
)

// Sums is what a node has added, and what it has taken away.
type Sums struct{ Up, Down int }

func main() {
	node := NewNode()
	var mu sync.Mutex // mu guards sums.
	sums := map[string]Sums{}

	On(node, "add", func(request struct{ Delta int }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		own := sums[node.ID]
		sums[node.ID] = Sums{own.Up + max(request.Delta, 0), own.Down + max(-request.Delta, 0)}
		return nil, nil
	})

	On(node, "read", func(struct{}) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		total := 0
		for _, sum := range sums {
			total += sum.Up - sum.Down
		}
		return Body{"value": total}, nil
	})

	On(node, "merge", func(request struct{ Sums map[string]Sums }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		for name, sum := range request.Sums {
			known := sums[name]
			sums[name] = Sums{max(sum.Up, known.Up), max(sum.Down, known.Down)}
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
