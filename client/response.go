package client

import "net/http"

// OnResponse makes a client call a function with each response, whose body it must not read. isRefusal is set if an
// agent has said why it refuses the request. Calls may be concurrent. It must be called before the client is used.
func (c *Client) OnResponse(do func(resp *http.Response, isRefusal bool)) { c.responded = &do }

// noteResponse calls that function. failure is nil for a success.
func (c *Client) noteResponse(resp *http.Response, failure *Error) {
	if c.responded != nil {
		(*c.responded)(resp, failure != nil && (failure.Reason != "" || failure.Message == wantsTLSMessage))
	}
}
