//go:build integration

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
)

// seal checks that a sealing is complete or has had no effect, and that each version still gives applications its bytes.
func (d *diskTrial) seal() {
	const name = "leak.yaml"
	contents := []string{"password: an earlier one", "password: " + leaked}
	d.startWithData()
	for _, content := range contents {
		d.publish(d.t, name, content)
	}
	var reported outcome
	d.disk.during(func() {
		reported = d.request(http.MethodPost, "/configs/seal", `{"configs":[{"dataId":"leak.yaml","keys":["password"]}]}`)
		if reported == succeeded {
			d.awaitPurgeOrFault()
		}
	})
	d.writeAndRestart()
	_, stored := d.operate(http.MethodGet, "/config?version=1&dataId="+name, "")
	isSealed := bytes.Contains(stored, []byte("SEALED("))
	d.checkEffect("after a restart, the sealing", reported, isSealed)
	d.wantState(current)
	for _, m := range d.members {
		until(d.t, "the files of "+m.IP+" have the secret unless it was sealed", func() bool { return (filesWith(m, leaked) == nil) == isSealed })
		if got := d.contentAt(m, name); got != contents[1] {
			d.t.Errorf("%s gives applications %q", m.IP, got)
		}
		for i, content := range contents {
			_, opened := m.operate(http.MethodGet, fmt.Sprintf("/config/opened?dataId=%s&version=%d", name, i+1), "")
			if !bytes.Contains(opened, []byte(content)) {
				d.t.Errorf("%s has lost version %d: %s", m.IP, i+1, opened)
			}
		}
	}
}
