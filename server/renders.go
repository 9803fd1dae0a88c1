package server

import (
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/renders"
)

// newRenderDesk returns the component that watches the files of `rollcall render`.
func (s *Server) newRenderDesk(c *cores) *renders.Desk {
	return renders.New(renders.Config{
		State: c.renderState, Log: c.log, Members: c.others(), Resolutions: c.triageState.Resolutions, Version: c.versionWithMD5,
		Now: func() int64 { return c.clock.Now().Wall }, Logger: s.logger.With("component", "problems"),
	})
}

// versionWithMD5 implements [renders.Config.Version].
func (c *cores) versionWithMD5(config problem.Config, md5 string) problem.Config {
	stored := c.configs.Peek(catalog.Key{Namespace: config.Namespace, Group: config.Group, DataID: config.DataID}.Canonical())
	if stored == nil {
		return config
	}
	v := stored.Newest()
	if same := stored.WithMD5(catalog.ParseMD5(md5)); same != nil && md5 != "" {
		v = same
	}
	config.Version, config.Gray = v.Number, v.GrayName()
	return config
}
