package cs

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// resourceOps marks the calls in this file, which are for administrators.
const resourceOps httpd.Resource = "/v3/admin/cs/ops"

// cacheWait is how long clients have to report their caches, as in Nacos.
const cacheWait = time.Second

// done answers a call of /ops. v1 has the status as its text.
func (c call) done(text string) error {
	if c.version == 1 {
		c.x.AnswerString(200, typeText, "200")
		return nil
	}
	return c.answer(text)
}

// reload answers when this member has all acknowledged changes. Nacos reloads its cache from the
// database instead.
func (c call) reload() error {
	if err := c.sync(); err != nil {
		return err
	}
	return c.done("the configurations of this server are current")
}

// setLogLevel sets the level of a logger. As in Nacos, an unknown logger or level has no effect.
func (c call) setLogLevel() error {
	for _, name := range []string{"logName", "logLevel"} {
		if c.param(name) == "" {
			return modern.MissingParameter(name)
		}
	}
	if level, ok := values.ParseLevel(c.param("logLevel")); ok && c.Levels != nil {
		c.Levels.SetLevel(c.param("logName"), level)
	}
	return c.done("ok")
}

// clientCaches answers with what the clients at an address report of a configuration. Without a
// key they report only their settings.
func (c call) clientCaches() error {
	if c.param("ip") == "" {
		return modern.MissingParameter("ip")
	}
	key := catalog.Key{Namespace: c.param(c.namespace), Group: c.param(c.group), DataID: c.param("dataId")}
	if err := configs.CheckKey(key); err != nil && key.DataID != "" {
		return err
	} else if err != nil {
		key = catalog.Key{}
	}
	ctx, cancel := context.WithTimeout(c.x.Context(), cacheWait)
	defer cancel()
	return c.answer(c.ClientCaches(ctx, c.param("ip"), key))
}
