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
	resp, err := c.exchange(ctx, http.MethodGet, transferPath(start), "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err = io.Copy(to, resp.Body); err != nil {
		return fmt.Errorf("export: %w", err)
	}
	return nil
}

// Import writes the shared facts of a list of [api.KVEntry] in JSON while it reads it, and puts
// prefix before their keys. If it fails, the facts that it has written stay. It can be repeated.
func (c *Client) Import(ctx context.Context, prefix string, from io.Reader) (api.ImportReport, error) {
	var report api.ImportReport
	resp, err := c.exchange(ctx, http.MethodPost, transferPath(prefix), "application/json", io.NopCloser(from))
	if err != nil {
		return report, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&report); err != nil {
		return report, fmt.Errorf("import: %w", err)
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
