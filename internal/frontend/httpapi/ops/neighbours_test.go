package ops_test

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// A process listens before it registers. Until then, its configurations seem to be those of its neighbour.
func TestConfigurationOfALateNeighbour(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	startDubbo(r, "stock", "127.0.0.1")
	r.must(http.MethodPost, "/nacos/v1/cs/configs?dataId=mail-prod.yaml&group=g&content=a")
	client, _ := r.connect(`{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"module":"config","AppName":"unknown"},"abilityTable":{}}`)
	listen := func(on bool) {
		client.Call(t, "ConfigBatchListenRequest", fmt.Sprintf(
			`{"listen":%t,"configListenContexts":[{"dataId":"mail-prod.yaml","group":"g","tenant":"","md5":"%x"}]}`, on, md5.Sum([]byte("a"))))
	}
	configsOf := func(name string) []opsv1.ApplicationConfig {
		return ask[opsv1.Application](r, "application", "application="+name).Configs
	}
	waittest.Until(t, "stock remembers the configuration without a listener", func() bool {
		listen(true)
		listen(false)
		return len(configsOf("stock")) == 1
	})

	listen(true)
	startDubbo(r, "mail", "127.0.0.1")
	waittest.Until(t, "mail has its configuration", func() bool { return len(configsOf("mail")) == 1 })
	if got := configsOf("stock"); len(got) > 0 {
		t.Errorf("stock has the configurations of its neighbour: %+v", got)
	}
}
