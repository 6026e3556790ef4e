// Serves a model to schism, and counts the questions.

package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
)

// The variables that tell this program, when schism starts it, which model to serve, and where to count.
const (
	modelVariable = "PEERS_MODEL"
	countVariable = "PEERS_COUNT"
)

// Appends a byte to the file of counts for each question, because schism ends a model without warning. Stops at the limit.
func serve(name string) error {
	m := models[slices.IndexFunc(models, func(m model) bool { return m.name == name })]
	count, err := os.OpenFile(os.Getenv(countVariable), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer count.Close()
	questions, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for range limit + 1 {
		var asked struct {
			State []int64
			Call  *struct {
				call
				Returned *int64
			}
		}
		if err := questions.Decode(&asked); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		answer := map[string]any{"states": [][]int64{m.initial}, "observes": m.observes}
		if asked.Call != nil {
			if _, err := count.Write([]byte{'.'}); err != nil {
				return err
			}
			states := [][]int64{}
			if next, result := m.apply(asked.State, asked.Call.call); asked.Call.Returned == nil || *asked.Call.Returned == result {
				states = append(states, next)
			}
			answer = map[string]any{"states": states}
		}
		if err := answers.Encode(answer); err != nil {
			return err
		}
	}
	return nil
}
