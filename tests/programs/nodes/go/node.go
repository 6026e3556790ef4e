// A small library for Go nodes that speak Maelstrom's protocol. It adds the ID of the request to every answer, so a handler only
// has to return the content of the answer.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"sync"
	"time"
)

// Body is the content of a message.
type Body map[string]any

// with returns a copy that has one more field.
func (b Body) with(field string, value any) Body {
	more := Body{}
	maps.Copy(more, b)
	more[field] = value
	return more
}

// Refusal is an error answer. The codes 0 (timeout) and 13 (crash) mean that the request may still have taken effect.
type Refusal struct {
	Code int
	Text string
}

func (r Refusal) Error() string { return r.Text }

// Node is the node that this process runs. Its name (ID) and the names of all nodes (All) are set by the init message, which
// arrives before any other request.
type Node struct {
	ID  string
	All []string

	handlers map[string]func(json.RawMessage) (Body, error)
	ready    chan struct{} // Closed once the node knows its name.

	mu         sync.Mutex // Guards standard output and the fields below.
	lastNumber int
	waiting    map[int]chan json.RawMessage
}

type message struct {
	Src  string          `json:"src"`
	Dest string          `json:"dest"`
	Body json.RawMessage `json:"body"`
}

type header struct {
	Type      string
	MsgID     *int `json:"msg_id"`
	InReplyTo *int `json:"in_reply_to"`
}

func NewNode() *Node {
	node := &Node{
		handlers: map[string]func(json.RawMessage) (Body, error){},
		ready:    make(chan struct{}),
		waiting:  map[int]chan json.RawMessage{},
	}
	type names struct {
		ID  string   `json:"node_id"`
		All []string `json:"node_ids"`
	}
	On(node, "init", func(names names) (Body, error) {
		node.ID, node.All = names.ID, names.All
		close(node.ready)
		return nil, nil
	})
	return node
}

// On registers the handler for one type of request. The handler's result is sent as the answer.
func On[Request any](node *Node, kind string, handler func(Request) (Body, error)) {
	node.handlers[kind] = func(body json.RawMessage) (Body, error) {
		var request Request
		if err := json.Unmarshal(body, &request); err != nil {
			return nil, Refusal{12, err.Error()}
		}
		return handler(request)
	}
}

// Send sends a message that needs no answer.
func (n *Node) Send(dest string, body Body) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.write(dest, body)
}

func (n *Node) write(dest string, body Body) {
	text, err := json.Marshal(body)
	if err != nil {
		log.Panic(err)
	}
	if err := json.NewEncoder(os.Stdout).Encode(message{n.ID, dest, text}); err != nil {
		log.Panic(err)
	}
}

// Ask sends a request and waits up to one second for the reply. If answer is not nil, Ask decodes the reply into it.
func (n *Node) Ask(dest string, body Body, answer any) error {
	arrived := make(chan json.RawMessage, 1)
	n.mu.Lock()
	n.lastNumber++
	number := n.lastNumber
	n.waiting[number] = arrived
	n.write(dest, body.with("msg_id", number))
	n.mu.Unlock()

	select {
	case text := <-arrived:
		var refusal struct {
			Type string
			Refusal
		}
		if err := json.Unmarshal(text, &refusal); err != nil {
			return err
		}
		if refusal.Type == "error" {
			return refusal.Refusal
		}
		if answer == nil {
			return nil
		}
		return json.Unmarshal(text, answer)
	case <-time.After(time.Second):
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.waiting, number)
		return Refusal{0, dest + " did not answer"}
	}
}

// Every starts a timer that calls `action` at intervals of `pause`. The timer starts once the node knows its name.
func (n *Node) Every(pause time.Duration, action func()) {
	go func() {
		<-n.ready
		for range time.Tick(pause) {
			action()
		}
	}()
}

// Others returns the names of all other nodes.
func (n *Node) Others() []string {
	var others []string
	for _, name := range n.All {
		if name != n.ID {
			others = append(others, name)
		}
	}
	return others
}

// Run answers requests until the input ends.
func (n *Node) Run() {
	input := json.NewDecoder(os.Stdin)
	for {
		var request message
		if err := input.Decode(&request); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		var header header
		if err := json.Unmarshal(request.Body, &header); err != nil {
			log.Fatal(err)
		}
		switch {
		case header.InReplyTo != nil:
			n.arrived(*header.InReplyTo, request.Body)
		case header.Type == "init":
			n.handle(request, header) // Everything else waits until the node knows its name.
		default:
			go n.handle(request, header)
		}
	}
}

func (n *Node) arrived(number int, answer json.RawMessage) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if arrived, ok := n.waiting[number]; ok {
		delete(n.waiting, number)
		arrived <- answer
	}
}

func (n *Node) handle(request message, header header) {
	answer := n.answer(header.Type, request.Body)
	if header.MsgID != nil {
		n.Send(request.Src, answer.with("in_reply_to", *header.MsgID))
	}
}

func (n *Node) answer(kind string, body json.RawMessage) Body {
	handler, ok := n.handlers[kind]
	if !ok {
		return Body{"type": "error", "code": 10, "text": fmt.Sprint("this node does not know ", kind)}
	}
	answer, err := handler(body)
	if err != nil {
		refusal := Refusal{13, err.Error()}
		errors.As(err, &refusal)
		return Body{"type": "error", "code": refusal.Code, "text": refusal.Text}
	}
	return answer.with("type", kind+"_ok")
}
