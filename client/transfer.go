package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Export writes all shared facts of one moment whose keys begin with start, as a list of
// [api.KVEntry] in JSON: a backup for [Client.Import].
func (c *Client) Export(ctx context.Context, start string, to io.Writer) error {
	return c.download(ctx, "export", transferPath(start), to)
}

// download copies an answer of any length. what names it in errors.
func (c *Client) download(ctx context.Context, what, path string, to io.Writer) error {
	resp, err := c.exchange(ctx, http.MethodGet, path, "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err = io.Copy(to, resp.Body); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// Import writes the shared facts of a list of [api.KVEntry] in JSON while it reads it, and puts
// prefix before their keys. If it fails, the facts that it has written stay. It can be repeated.
func (c *Client) Import(ctx context.Context, prefix string, from io.Reader) (api.ImportReport, error) {
	return upload[api.ImportReport](ctx, c, "import", transferPath(prefix), from)
}

// upload sends JSON of any length, and returns the report. what names it in errors.
func upload[T any](ctx context.Context, c *Client, what, path string, from io.Reader) (report T, err error) {
	resp, err := c.exchange(ctx, http.MethodPost, path, "application/json", io.NopCloser(from))
	if err != nil {
		return report, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&report); err != nil {
		return report, fmt.Errorf("%s: %w", what, err)
	}
	return report, unconfirmed(resp)
}

func transferPath(prefix string) string {
	path := api.Prefix + "kv"
	if prefix != "" {
		path += "?" + url.Values{"prefix": {prefix}}.Encode()
	}
	return path
}
