//go:build integration

package console_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// testErrors provokes the errors that users meet, and checks that the console has them in Chinese. It
// fails when an error loses its code on the way.
func testErrors(t *testing.T, chromium context.Context) {
	s := servertest.New(t, servertest.WithOwnHost(), func(c *server.Config) { c.Auth.Enabled, c.Auth.AdminPassword = true, password })
	p := newTab(t, chromium, s.URL(), "status of 4")
	p.login("nacos")
	p.click("#user-menu button", "中文")
	p.see("h1", "概览")
	long := strings.Repeat("x", 300)
	for _, tt := range []struct{ request, body, want string }{
		{"PUT config?dataId=a.yaml", "a: 1", ""},
		{"GET service?service=none", "", "命名空间 public 中没有服务"},
		{"PUT config?dataId=a b", "x", "Data ID “a b”包含“ ”"},
		{"PUT config?dataId=a&description=" + long, "x", "描述有 300 个字符，最多 128 个"},
		{"PUT config?dataId=a&tags=a,b,c,d,e,f", "x", "有 6 个标签"},
		{"PUT config?dataId=a", " ", "不能为空白"},
		{"PUT config?dataId=a.yaml&ifVersion=7", "a: 2", "其他人刚刚修改了 public/DEFAULT_GROUP/a.yaml（当前为 v1）"},
		{"PUT config?dataId=a.yaml", "a: : 1", "YAML 第 1 行第 4 列有语法错误：此处不能出现冒号"},
		{"PUT config?dataId=a.yaml", "a:\n\tb: 1", "Tab"},
		{"PUT config?dataId=a.yaml", "a: `b`", "保留字符"},
		{"PUT config?dataId=a.yaml", "a: 1\na: 2", "键与第 1 行重复"},
		{"PUT config?dataId=a.yaml", "a:\n  b: 1\n c: 2", "缩进不一致"},
		{"PUT config?dataId=a.yaml", "a: 1\nb：2\nc: 3", "缺少英文冒号"},
		{"PUT config?dataId=a.json", `{"a":1,}`, "多了逗号"},
		{"PUT config?dataId=a.json", `{"a":1 "b":2}`, "缺少英文逗号"},
		{"PUT config?dataId=a.xml", "<a><b></a>", "不匹配"},
		{"PUT config/gray?dataId=a.yaml&percent=200", "a: 2", "百分比应为 0 到 100 的整数"},
		{"PUT config/gray?dataId=a.yaml&label=x", "a: 2", "标签“x”不是"},
		{"PUT config/gray?dataId=a.yaml&addresses=10.0.0.0/8", "a: 2", "“10.0.0.0/8”不是客户端地址"},
		{"DELETE config/gray?dataId=a.yaml&gray=beta", "", "灰度发布已经结束"},
		{"POST configs/apply", `{"changes":[{"dataId":"b","content":"x"},{"dataId":"c.json","content":"{"}]}`, "DEFAULT_GROUP/c.json：JSON 第 1 行"},
		{"POST configs/import", "text", "不是 ZIP 文件"},
		{"POST namespaces?id=dev", "", ""},
		{"POST namespaces?id=dev", "", "命名空间 dev 已存在"},
		{"POST namespaces?name=" + long, "", "名称有 300 个字符"},
		{"POST ../../nacos/v1/ns/instance?namespaceId=dev&serviceName=a&ip=127.0.0.1&port=1&username=nacos&password=" + password, "", ""},
		{"DELETE namespaces/dev", "", "还有 1 个服务"},
		{"DELETE service?namespace=dev&service=a", "", "仍有实例"},
		{"POST service?service=b", "", ""},
		{"POST service?service=b", "", "已存在"},
		{"POST service?service=a b", "", "不能包含空格"},
		{"PATCH service?service=b&selector=x", "", "选择器应写成"},
		{"GET clients/x", "", "已断开连接"},
		{"PUT switches/defaultCacheMillis?value=1", "", "不能小于 1000"},
		{"PUT switches/pushGoVersion?value=x", "", "版本号应写成"},
		{"POST users?name=nacos&password=x", "", "用户“nacos”已存在"},
		{"POST users?name=a b&password=x", "", "用户名“a b”无效"},
		{"POST users?name=a&password=" + long, "", "密码最多 72 字节"},
		{"DELETE users/nacos", "", "唯一的管理员"},
		{"POST permissions?role=x&action=r&resource=*", "", "角色 x 不存在"},
		{"POST tokens?name=a b&grant=r *", "", "名称“a b”无效"},
		{"POST tokens?name=a&grant=r *&ttl=x", "", "12h 或 90d 的形式"},
	} {
		method, path, _ := strings.Cut(tt.request, " ")
		got := evaluate[string](p, fmt.Sprintf(`(async () => {
			const api = %s
			return api.request(%q, api.address(%q), %q || undefined).then(() => '', (error) => error.message)
		})()`, module("api.js"), method, path, tt.body))
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%.80s with %q: got %q, want %q", tt.request, tt.body, got, tt.want)
		}
	}
	for code, want := range map[string]string{
		`{code: "push-sent-twice"}`:                                      "仍未收到确认",
		`{code: "probe-failed", values: {probe: "TCP a", cause: "EOF"}}`: "TCP a：EOF",
		`{code: "no-beat", values: {duration: "1m0s"}}`:                  "已 1 分钟没有心跳",
		`{code: "no-beat", values: {duration: "1h0m30s"}}`:               "已 1 小时 30 秒没有心跳",
		`undefined`:             "服务端原始信息：English",
		`{code: "constructor"}`: "服务端原始信息：English",
		`{code: "probe-failed", values: {probe: "TCP a"}, cause: {code: "new"}}`: "服务端原始信息：English",
	} {
		if got := evaluate[string](p, fmt.Sprintf(`(async () => %s.serverCause("English", %s))()`, module("errors.js"), code)); !strings.Contains(got, want) {
			t.Errorf("the code %s is shown as %q, want %q", code, got, want)
		}
	}
	p.see("#menu a[href$='/zh-CN/troubleshooting.md']", "故障排查")
	p.open("#/history")
	p.see(".history", "创建管理员 nacos")
	p.see(".history", "a.yaml v1 新增")
}
