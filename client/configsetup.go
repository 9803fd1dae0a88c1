package rollcall

import (
	"github.com/rollcall-registry/rollcall/client/internal/auth"
	"github.com/rollcall-registry/rollcall/client/internal/configwire"
	"github.com/rollcall-registry/rollcall/client/internal/grpcmode"
	"github.com/rollcall-registry/rollcall/client/internal/httpmode"
)

// ConfigSetup lets package configs use the options of this package.
//
// Deprecated: ConfigSetup returns an internal type. Use configs.New instead.
func ConfigSetup(options []Option) (configwire.Setup, error) {
	c, err := build(options)
	if err != nil {
		return configwire.Setup{}, err
	}
	s := configwire.Setup{
		Namespace: c.cfg.namespace, Group: c.cfg.group, Backoff: c.cfg.backoff, Logger: c.logger,
		CacheDir: c.cfg.diskDir, CacheMaxAge: c.cfg.diskMaxAge, PublicError: public,
	}
	if c.servers == nil {
		return s, invalid("WithTransport serves no configurations; use package configstest")
	}
	s.Refresh = c.refresh
	c.auth = auth.NewForConfigs(c.cfg.credentials, httpmode.NewLogin(c.callerConfig()))
	if c.cfg.protocol != HTTP {
		cfg := c.grpcConfig()
		cfg.Tenant = c.cfg.namespace
		s.GRPC = grpcmode.NewConfigs(cfg)
	}
	if c.cfg.protocol != GRPC {
		s.HTTP = httpmode.NewConfigs(c.callerConfig())
	}
	return s, nil
}
