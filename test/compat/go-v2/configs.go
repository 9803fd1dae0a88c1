package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/config_client"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// configOrder has the members of the commands for configurations.
type configOrder struct {
	DataID  string `json:"dataId"`
	Content string `json:"content"`
	CasMD5  string `json:"casMd5"`
}

// configs runs the commands for configurations. The first one creates the client.
type configs struct {
	param  vo.NacosClientParam
	out    *printer
	client config_client.IConfigClient
}

func (c *configs) obey(o *order, a *answer) (err error) {
	if c.client == nil {
		if name, value, ok := strings.Cut(os.Getenv("SDK_LABEL"), "="); ok {
			setOption(c.param.ClientConfig, "AppConnLabels", map[string]string{name: value})
		}
		if c.client, err = clients.NewConfigClient(c.param); err != nil {
			return err
		}
	}
	param := vo.ConfigParam{DataId: o.DataID, Group: o.Group, Content: o.Content, CasMd5: o.CasMD5}
	switch o.Op {
	case "config_anew": // later commands use a second client, and this one stays connected
		c.client = nil
		return nil
	case "config_get":
		a.Text, err = c.client.GetConfig(param)
		return err
	case "config_publish":
		return done(c.client.PublishConfig(param))
	case "config_remove":
		return done(c.client.DeleteConfig(param))
	case "config_listen":
		param.OnChange = func(_, _, dataID, content string) {
			c.out.print(map[string]string{"dataId": dataID, "text": content})
		}
		return c.client.ListenConfig(param)
	}
	return fmt.Errorf("no order %q", o.Op)
}
