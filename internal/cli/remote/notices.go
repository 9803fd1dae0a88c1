package remote

import (
	"fmt"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// PrintNotices prints the server's notes and warnings.
func (c *Client) PrintNotices(notices []opsv1.Notice) {
	for _, n := range notices {
		label := "note"
		if n.Warning {
			label = "warning"
		}
		fmt.Fprintf(c.Notes, "%s: %s\n", label, table.Printable(n.Text))
	}
}
