package servertest

import "github.com/rollcall-registry/rollcall/server"

// WithNacosGeneration sets [server.Config.NacosGeneration]. Without this option, a new server has generation 2.
func WithNacosGeneration(generation int) Option {
	return func(c *server.Config) { c.NacosGeneration = generation }
}
