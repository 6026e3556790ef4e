// A node for the workload `broadcast`. It resends each message to each of its neighbours until that neighbour confirms the
// message. In this way, every message reaches every node. NewNode and On are defined in node.go.
package main

import (
	"sync"
	"time"
)

// Set is a set of messages.
type Set map[int]bool

// Without returns the messages that are in s but not in other.
func (s Set) Without(other Set) []int {
	rest := []int{} // A nil slice would be encoded as JSON null instead of [].
	for message := range s {
		if !other[message] {
			rest = append(rest, message)
		}
	}
	return rest
}

func (s Set) Add(messages ...int) {
	for _, message := range messages {
		s[message] = true
	}
}

func main() {
	node := NewNode()
	var mu sync.Mutex // Guards messages and neighbours.
	messages := Set{}
	neighbours := map[string]Set{} // The name of each neighbour, and the messages that it has confirmed.

	On(node, "topology", func(request struct{ Topology map[string][]string }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		for _, name := range request.Topology[node.ID] {
			neighbours[name] = Set{}
		}
		return nil, nil
	})

	On(node, "broadcast", func(request struct{ Message int }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		messages.Add(request.Message)
		return nil, nil
	})

	On(node, "read", func(struct{}) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		return Body{"messages": messages.Without(nil)}, nil
	})

	On(node, "tell", func(request struct{ Messages []int }) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		messages.Add(request.Messages...)
		return nil, nil
	})

	tell := func(name string, news []int) {
		if err := node.Ask(name, Body{"type": "tell", "messages": news}, nil); err != nil {
			return // Perhaps the network was cut. A later round tries again.
		}
		mu.Lock()
		defer mu.Unlock()
		neighbours[name].Add(news...)
	}

	node.Every(100*time.Millisecond, func() {
		mu.Lock()
		defer mu.Unlock()
		for name, confirmed := range neighbours {
			if news := messages.Without(confirmed); len(news) > 0 {
				go tell(name, news)
			}
		}
	})
	node.Run()
}
