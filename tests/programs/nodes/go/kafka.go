// An example node for Kafka-style logs. Each log is one value in the key-value service lin-kv, and is changed only by
// compare-and-set. So no message is lost, and all nodes see the same order.
package main

import "errors"

// The codes with which the service refuses a request.
const (
	noSuchKey  = 20
	otherValue = 22
)

// refused returns whether the service refused a request with this code.
func refused(err error, code int) bool {
	var refusal Refusal
	return errors.As(err, &refusal) && refusal.Code == code
}

// read returns the value of a key, or nil if there is none.
func read[Value any](node *Node, key string) (Value, error) {
	var answer struct{ Value Value }
	err := node.Ask("lin-kv", Body{"type": "read", "key": key}, &answer)
	if refused(err, noSuchKey) {
		err = nil
	}
	return answer.Value, err
}

// change replaces the value of a key with update(value). If another request changes the value in the meantime, it retries.
func change[Value any](node *Node, key string, update func(Value) Value) (Value, error) {
	for {
		from, err := read[Value](node, key)
		if err != nil {
			return from, err
		}
		to := update(from)
		body := Body{"type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true}
		if err := node.Ask("lin-kv", body, nil); !refused(err, otherValue) {
			return to, err
		}
	}
}

func main() {
	node := NewNode()

	type send struct {
		Key string
		Msg any
	}
	On(node, "send", func(request send) (Body, error) {
		log, err := change(node, "log "+request.Key, func(log []any) []any {
			return append(log, request.Msg)
		})
		return Body{"offset": len(log) - 1}, err
	})

	On(node, "poll", func(request struct{ Offsets map[string]int }) (Body, error) {
		messages := map[string][][2]any{}
		for key, first := range request.Offsets {
			log, err := read[[]any](node, "log "+key)
			if err != nil {
				return nil, err
			}
			messages[key] = [][2]any{} // A nil slice would be encoded as null instead of [].
			for offset := first; offset < min(first+100, len(log)); offset++ {
				messages[key] = append(messages[key], [2]any{offset, log[offset]})
			}
		}
		return Body{"msgs": messages}, nil
	})

	On(node, "commit_offsets", func(request struct{ Offsets map[string]int }) (Body, error) {
		for key, offset := range request.Offsets {
			_, err := change(node, "committed "+key, func(known *int) *int {
				if known != nil && *known > offset {
					return known
				}
				return &offset
			})
			if err != nil {
				return nil, err
			}
		}
		return nil, nil
	})

	On(node, "list_committed_offsets", func(request struct{ Keys []string }) (Body, error) {
		offsets := map[string]int{}
		for _, key := range request.Keys {
			offset, err := read[*int](node, "committed "+key)
			if err != nil {
				return nil, err
			}
			if offset != nil {
				offsets[key] = *offset
			}
		}
		return Body{"offsets": offsets}, nil
	})

	node.Run()
}
