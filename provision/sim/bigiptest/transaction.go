package bigiptest

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"time"
)

const transactionTimeout = 120 * time.Second

type transaction struct {
	id       int64
	user     string
	start    time.Time
	state    string
	commands []*call
}

func (t *transaction) reply(c *call) props {
	return props{
		"transId": t.id, "state": t.state, "timeoutSeconds": int(transactionTimeout.Seconds()), "asyncExecution": false,
		"validateOnly": c.body["validateOnly"] == true, "executionTimeout": 300, "executionTime": 0, "failureReason": "",
		"kind": "tm:transactionstate", "selfLink": c.link(fmt.Sprint("transaction/", t.id)),
	}
}

func (t *transaction) expired(d *Device) bool {
	return d.options.Now().Sub(t.start) >= transactionTimeout
}

func findTransaction(c *call, id string) (*transaction, error) {
	n, _ := strconv.ParseInt(id, 10, 64)
	if t := c.device.transactions[n]; t != nil && t.user == c.user.name && !t.expired(c.device) {
		return t, nil
	}
	return nil, &refusal{status: 404, apiError: 2, message: "Transaction " + id + " not found"} // Unverified: the text.
}

// enqueue only notes a command: what is wrong with it shows at the commit. Unverified: a GET is queued
// too, and so fails the commit.
func enqueue(c *call, id string) (any, error) {
	t, err := findTransaction(c, id)
	if err != nil {
		return nil, err
	}
	if t.state != "STARTED" {
		return nil, badRequest("Transaction %s is %s", id, t.state)
	}
	t.commands = append(t.commands, c)
	n := len(t.commands)
	return props{
		"method": c.request.Method, "uri": "https://localhost" + c.request.URL.Path, "body": c.body, "evalOrder": n, "commandId": n,
		"kind": "tm:transaction:commandsstate", "selfLink": c.link(fmt.Sprintf("transaction/%d/commands/%d", t.id, n)),
	}, nil
}

func serveTransaction(c *call, id string) (any, error) {
	d, method := c.device, c.request.Method
	if id == "" && method == http.MethodPost {
		maps.DeleteFunc(d.transactions, func(_ int64, t *transaction) bool { return t.expired(d) })
		d.serial++
		t := &transaction{id: d.serial, user: c.user.name, start: d.options.Now(), state: "STARTED"}
		d.transactions[t.id] = t
		return t.reply(c), nil
	}
	t, err := findTransaction(c, id)
	switch {
	case err != nil:
		return nil, err
	case method == http.MethodGet:
		return t.reply(c), nil
	case method == http.MethodDelete:
		delete(d.transactions, t.id)
		return nil, nil
	case c.body["state"] != "VALIDATING" || t.state != "STARTED":
		return nil, invalidValue("state", c.body["state"])
	case len(t.commands) == 0:
		return nil, &refusal{status: 404, apiError: 2, message: "there is no command to commit in the transaction."}
	}
	t.state = "VALIDATING"
	reply, err := c.write(len(t.commands), func() (any, error) { return t.run(c) })
	if t.state == "VALIDATING" {
		t.state = "FAILED"
	}
	return reply, err
}

// run applies all commands or none. Unverified: each must be valid after those before it, where a
// device may check only the result.
func (t *transaction) run(c *call) (any, error) {
	s := c.device.store
	for _, command := range t.commands {
		command.phase = c.phase
		var refused *refusal
		if _, err := command.apply(); errors.As(err, &refused) {
			s.rollback()
			if refused.status >= 500 {
				return nil, err
			}
			return nil, &refusal{status: 400, apiError: 2, message: "transaction failed:" + refused.message}
		}
	}
	if c.body["validateOnly"] == true {
		s.rollback()
		t.state = "STARTED"
		reply := t.reply(c)
		reply["state"] = "COMPLETED"
		return reply, nil
	}
	for _, command := range t.commands {
		command.log(t.id)
	}
	c.device.commit()
	t.state, t.commands = "COMPLETED", nil
	return t.reply(c), nil
}
