// A node of a grow-only set (G-Set). Each node has a copy of the set, and merges the other nodes' copies into its own. So all
// copies eventually become equal. NewNode, On and Body are defined in node.go.
package main

import (
	"sync"
	"time"
)

func main() {
	node := NewNode()
	var mu sync.Mutex // Guards the set.
	set := map[int]bool{}

	add := func(elements ...int) {
		mu.Lock()
		defer mu.Unlock()
		for _, element := range elements {
			set[element] = true
		}
	}

	list := func() []int {
		mu.Lock()
		defer mu.Unlock()
		elements := []int{} // A nil slice would be encoded in JSON as null, not as [].
		for element := range set {
			elements = append(elements, element)
		}
		return elements
	}

	On(node, "add", func(request struct{ Element int }) (Body, error) {
		add(request.Element)
		return nil, nil
	})

	On(node, "read", func(struct{}) (Body, error) {
		return Body{"value": list()}, nil
	})

	On(node, "merge", func(request struct{ Elements []int }) (Body, error) {
		add(request.Elements...)
		return nil, nil
	})

	node.Every(200*time.Millisecond, func() {
		for _, other := range node.Others() {
			node.Send(other, Body{"type": "merge", "elements": list()})
		}
	})
	node.Run()
}
