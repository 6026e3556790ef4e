// A node for the workload `txn-rw-register`, which tests transactions on registers. The first node runs all transactions, one
// at a time. The other nodes forward their transactions to the first node.
package main

import "sync"

// Transaction is a list of operations. Each operation consists of a function ("r" or "w"), a key and a value.
type Transaction struct{ Txn [][3]any }

func main() {
	node := NewNode()
	var mu sync.Mutex // Guards the registers. Each transaction holds this lock from start to end.
	registers := map[any]any{}

	On(node, "run", func(request Transaction) (Body, error) {
		mu.Lock()
		defer mu.Unlock()
		for i, operation := range request.Txn {
			function, key, value := operation[0], operation[1], operation[2]
			if function == "r" {
				request.Txn[i][2] = registers[key]
			} else {
				registers[key] = value
			}
		}
		return Body{"txn": request.Txn}, nil
	})

	On(node, "txn", func(request Transaction) (Body, error) {
		var done Transaction
		err := node.Ask(node.All[0], Body{"type": "run", "txn": request.Txn}, &done)
		return Body{"txn": done.Txn}, err
	})

	node.Run()
}
