package grpcapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

func TestConfigCompareAndSet(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		r.set("dev/g/a", "first")
		for _, step := range []struct{ content, known, want string }{{"second", "first", "second"}, {"third", "first", "second"}} {
			got := c.publish("dev/g/a", step.content, fmt.Sprintf(`,"casMd5":%q`, catalog.Sum(step.known)))
			if succeeded := got.body["success"] == true; succeeded != (step.content == step.want) {
				t.Errorf("%s in place of %s: got %v", step.content, step.known, got)
			}
			expect(t, "content", c.get("dev/g/a"), step.want)
		}
		c.publish("dev/g/a", "fourth", `,"casMd5":" "`)
		expect(t, "with a blank MD5", c.get("dev/g/a"), "fourth")
	})
}

func TestConfigQueryHasWhatWasPublished(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		c.publish("dev/g/a", "{}", `,"additionMap":{"type":"json","appName":"shop","use":"u","effect":"e","schema":"s","encryptedDataKey":"key"}`)
		v := r.configs.Peek(parseKey("dev/g/a")).Current
		a := v.Attributes()
		expect(t, "attributes", strings.Join([]string{a.App, a.Use, a.Effect, a.Schema}, " "), "shop u e s")
		got := c.ask(grpcv2.ConfigQuery, "dev/g/a", "").body
		if got["md5"] != catalog.Sum("{}").String() || got["contentType"] != "json" || got["encryptedDataKey"] != "key" || got["lastModified"] != float64(v.At) {
			t.Errorf("got %v", got)
		}
	})
}

func TestConfigQueryForAGrayVersion(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		r.set("dev/g/a", "normal")
		c.publish("dev/g/a", "tagged", `,"additionMap":{"tag":"blue"}`)
		c.publish("dev/g/a", "beta", `,"additionMap":{"betaIps":"10.2.2.2"}`)
		for _, tt := range []struct{ language, ip, tag, want string }{
			{"Java", "10.1.1.1", "", "0 normal false <nil>"},
			{"Java", "10.1.1.1", "blue", "0 tagged false blue"},
			{"Python", "10.1.1.1", "blue", "0 tagged false <nil>"}, // it cannot decode a tag
			{"Java", "10.1.1.1", "green", "300 <nil> false green"},
			{"Java", "10.2.2.2", "", "0 beta true <nil>"},
		} {
			got := r.configClient(tt.language, tt.ip, "").ask(grpcv2.ConfigQuery, "dev/g/a", fmt.Sprintf(`,"tag":%q`, tt.tag))
			expect(t, fmt.Sprint(tt), fmt.Sprintf("%d %v %v %v", got.code(), got.body["content"], got.body["beta"], got.body["tag"]), tt.want)
		}
	})
}

func TestConfigRefusals(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.java()
		for _, tt := range []struct {
			got     answer
			code    int
			message string
		}{
			{c.publish("dev/g/a b", "x", ""), 400, "Param check invalid:"},
			{c.publish("a b/g/a", "x", ""), 400, "Param check invalid:"},
			{c.publish("dev/g/", "x", ""), 400, "invalid dataId"},
			{c.publish("dev//a", "x", ""), 400, "invalid group"},
			{c.ask(grpcv2.ConfigPublish, "dev/g/a", ""), 400, "content is blank : null"},
			{c.ask(grpcv2.ConfigRemove, "dev/g/a", `,"tag":"a b"`), 0, "invalid tag"},
		} {
			if message, _ := tt.got.body["message"].(string); tt.got.body["success"] == true || tt.got.code() != tt.code || !strings.HasPrefix(message, tt.message) {
				t.Errorf("got %v, want %d %s", tt.got, tt.code, tt.message)
			}
		}
		expect(t, "a listen to an invalid name", c.listen("dev/g/a", "dev/g/a b"), "400")
	})
}

func TestListenerIsKnownToOperators(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := r.configClient("Java", "10.1.1.1", `,"AppName":"shop"`)
		c.listen("dev/g/a")
		got := c.session.(*client).configs.reader.Load()
		if got.ID != string(c.id()) || got.App != "shop" || got.Program != "Nacos-Java-Client:v3" || got.Address != "10.1.1.1" {
			t.Errorf("got %+v", got)
		}
	})
}
