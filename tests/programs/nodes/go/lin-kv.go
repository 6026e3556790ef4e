// A store that behaves like a single copy: it keeps all values in lin-kv, a linearizable key-value service that schism
// provides to node programs.
package main

func main() {
	node := NewNode()

	On(node, "read", func(request struct{ Key any }) (Body, error) {
		var answer struct{ Value any }
		err := node.Ask("lin-kv", Body{"type": "read", "key": request.Key}, &answer)
		return Body{"value": answer.Value}, err
	})

	On(node, "write", func(request struct{ Key, Value any }) (Body, error) {
		err := node.Ask("lin-kv", Body{"type": "write", "key": request.Key, "value": request.Value}, nil)
		return nil, err
	})

	On(node, "cas", func(request struct{ Key, From, To any }) (Body, error) {
		body := Body{"type": "cas", "key": request.Key, "from": request.From, "to": request.To}
		return nil, node.Ask("lin-kv", body, nil)
	})

	node.Run()
}
