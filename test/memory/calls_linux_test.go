//go:build integration && !race

package memory

import (
	"archive/zip"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// call is a request, and the status that it gets from a server that is not overloaded.
type call struct {
	name, method, target, contentType, body string
	status                                  int
}

// viaGRPC is the method of a gRPC call, whose target is its type.
const viaGRPC = "gRPC"

const (
	typeForm = "application/x-www-form-urlencoded"
	typeJSON = "application/json"
	nacos    = "/nacos/v1/cs/configs"
	operator = "/rollcall/v1"
)

// numbered returns n texts of a format, which gets their numbers, joined by a separator.
func numbered(n int, format, separator string) string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(list, separator)
}

// fill repeats a text up to size bytes.
func fill(text string, size int) string { return strings.Repeat(text, size/len(text)) }

// archive returns a ZIP file. entries alternates names and contents.
func archive(entries ...string) string {
	var data strings.Builder
	z := zip.NewWriter(&data)
	for i := 0; i < len(entries); i += 2 {
		w, _ := z.Create(entries[i]) // writing to memory does not fail
		_, _ = io.WriteString(w, entries[i+1])
	}
	_ = z.Close()
	return data.String()
}

func get(name, target string) call {
	return call{name: name, method: "GET", target: target, status: 200}
}

func put(target, content string) call {
	return call{method: "PUT", target: operator + target, body: content}
}

// manyKeys returns the largest YAML whose keys can be read.
func manyKeys(sc scale, prefix string) string {
	return numbered(sc.items, prefix+"%06d: "+fill("v", sc.content/sc.items-12), "\n")
}

// manyEdits returns a request with a number of edits of each of the four kinds.
func manyEdits(each int) string {
	return `{"from":{"dataId":"b.yaml"},"edits":[` + strings.Join([]string{
		numbered(each, `{"op":"set","key":"a0000%02d","value":"1"}`, ","),
		numbered(each, `{"op":"delete","key":"a0001%02d"}`, ","),
		numbered(each, `{"op":"add","key":"new.k%d","value":"1"}`, ","),
		numbered(each, `{"op":"copy","key":"b%06d"}`, ","),
	}, ",") + "]}"
}

// stored returns the requests that fill the server.
func stored(sc scale) []call {
	lines := sc.content / 25
	list := []call{
		{method: "POST", target: nacos, contentType: typeForm, body: "group=g&dataId=key&content=x&encryptedDataKey=" + fill("0", 32_000)}, // has ID 1
		put("/config?group=g&dataId=lines", numbered(lines, "key%07d = old value", "\n")),
		put("/config?group=g&dataId=lines", numbered(lines, "key%07d = new value", "\n")),
		put("/config?namespace=keys&dataId=a.yaml", manyKeys(sc, "a")),
		put("/config?namespace=keys&dataId=b.yaml", manyKeys(sc, "b")),
		put("/config?group=g&dataId=escapes", fill("<", sc.content)),
		put("/config/gray?group=g&dataId=escapes&tag=a", fill(">", sc.content)),
		{method: "POST", target: operator + "/configs/apply?namespace=many", body: `{"changes":[` + numbered(sc.items, `{"dataId":"c%d","content":"x"}`, ",") + "]}"},
	}
	for i := range sc.ballast {
		list = append(list, put(fmt.Sprint("/config?namespace=ballast&dataId=b", i/2), fmt.Sprint(i, fill("b", sc.content))))
	}
	// The instances share their metadata in memory, but not in answers. They are ephemeral, so that the
	// server probes no address, and stay for an hour without heartbeats.
	metadata := url.QueryEscape(`{"preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000","k":"` + fill("v", 60_000) + `"}`)
	for i := range sc.instances {
		form := fmt.Sprintf("serviceName=s&ip=127.0.0.1&port=%d&clusterName=c%d&metadata=%s", i+1, i%2, metadata)
		list = append(list, call{method: "POST", target: "/nacos/v1/ns/instance", contentType: typeForm, body: form})
	}
	return list
}

// calls returns the worst input that is known for each kind of call.
func calls(sc scale) []call {
	check := func(name, dataID, content string, status int) call {
		return call{name, "PUT", operator + "/config?dryRun=true&dataId=" + dataID, "", content, status}
	}
	apply := func(name, changes string) call {
		return call{name, "POST", operator + "/configs/apply", typeJSON, `{"dryRun":true,"changes":[` + changes + "]}", 200}
	}
	importing := func(name, data string, status int) call {
		return call{name, "POST", operator + "/configs/import?dryRun=true", "", data, status}
	}
	tagPrefix := "%TAG ! " + fill("t", 200_000) + "\n---\n" + strings.Repeat("- !a 1\n", 40_000)
	var large, small []string
	for i := range sc.write / sc.content {
		large = append(large, fmt.Sprint("g/large", i), fill("x", sc.content))
	}
	for i := range sc.items {
		small = append(small, fmt.Sprint("g/c", i), "x")
	}
	small = append(small, ".metadata.yml", "metadata:\n"+numbered(sc.items, "- dataId: c%d\n  group: g\n  type: text\n", ""))
	upload := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n" + archive(large...) + "\r\n--b--\r\n"
	keys := "{" + numbered(sc.body/16, `"%x":1`, ",") + "}"
	return []call{
		check("YAML tag prefix", "a.yaml", tagPrefix, 200),
		check("YAML keys", "a.yaml", "["+numbered(sc.items, "k%d: 1", ",")+"]", 200),
		check("JSON placeholders", "a.json", "["+fill("@a@,", sc.content/8), 422),
		check("TOML values", "a.toml", "a = ["+strings.Repeat("1,", sc.items)+"]", 200),
		check("XML attributes", "a.xml", "<a"+strings.Repeat(` b=""`, 10*sc.items)+"/>", 200),
		check("properties", "a.properties", fill("a\\\n", sc.content), 200),
		apply("apply of large contents", numbered(sc.write/sc.content, `{"dataId":"a%d","content":"`+fill("x", sc.content)+`"}`, ",")),
		apply("apply of many contents", numbered(sc.items, `{"dataId":"a%d","content":"x"}`, ",")),
		// Long edits are not refused but run in turn, so these are few. TestLongestEditsTakeTurns has the most.
		{"edits of keys", "POST", operator + "/config/keys?dryRun=true&diff=true&namespace=keys&dataId=a.yaml", typeJSON, manyEdits(1), 200},
		importing("import of large contents", archive(large...), 200),
		importing("import of many contents", archive(small...), 200),
		importing("import with a tag prefix", archive(".metadata.yml", tagPrefix), 400),
		{"Nacos import", "POST", nacos + "?import=true&policy=SKIP", "multipart/form-data; boundary=b", upload, 200},
		{"Nacos publish that is not UTF-8", "POST", nacos, typeForm, "group=g&dataId=a&content=" + fill("\xff", sc.content), 400},
		{"clone of a data key", "POST", nacos + "?clone=true&tenant=public", typeJSON, "[" + numbered(max(sc.items, 5000), `{"cfgId":1,"dataId":"a%d"}`, ",") + "]", 400},

		get("details", nacos+"?show=all&group=g&dataId=escapes"),
		get("read as JSON", "/nacos/v2/cs/config?group=g&dataId=escapes"),
		get("configuration with a gray release", operator+"/config?group=g&dataId=escapes"),
		get("list with contents", operator+"/configs?group=g&content=true"),
		get("Nacos list with contents", nacos+"?search=blur&group=g&dataId=l*"),
		get("old version", "/nacos/v1/cs/history/previous?group=g&dataId=lines&id=3"),
		get("difference", operator+"/config/diff?group=g&dataId=lines"),
		get("keys with a value", operator+"/config/keys?namespace=keys&dataId=a.yaml&key=a000001"),
		get("export", operator+"/configs/export?group=g"),
		get("export of many", nacos+"?exportV2=true&tenant=many&dataId=c1*"),
		get("page of many", operator+"/configs?namespace=many&limit=10000"),
		get("search for tags", operator+"/configs?namespace=many&tag="+strings.Repeat("a,", 30_000)),
		get("search with stars", nacos+"?search=blur&tenant=many&dataId="+strings.Repeat("*", 60_000)),
		get("search in contents", operator+"/configs?text="+strings.Repeat("%3C", 1000)+"x"),

		get("catalog of services", "/nacos/v1/ns/catalog/services?withInstances=true&pageNo=1&pageSize=10"),
		get("services with instances", "/nacos/v3/admin/ns/service/list?withInstances=true"),
		get("instances of a cluster", "/nacos/v3/admin/ns/instance/list?serviceName=s&clusterName=c0"),
		get("instances for operators", operator+"/instances?service=s"),
		get("Prometheus targets", "/prometheus"),
		get("look-up", "/nacos/v1/ns/instance/list?serviceName=s"),
		get("history", operator+"/history?limit=10000"),
		{"metadata with many keys", "POST", "/nacos/v1/ns/instance", typeForm, "serviceName=t&ip=127.0.0.1&port=1&metadata=" + keys, 400},

		{"gRPC publish", viaGRPC, grpcv2.ConfigPublish, "", `{"group":"g","dataId":"b","content":"` + fill(`x\n`, sc.content) + `"}`, 200},
		{"gRPC query", viaGRPC, grpcv2.ConfigQuery, "", `{"group":"g","dataId":"lines"}`, 200},
		{"gRPC look-up", viaGRPC, grpcv2.ServiceQuery, "", `{"serviceName":"s","groupName":"DEFAULT_GROUP"}`, 200},
		{"gRPC metadata with many keys", viaGRPC, grpcv2.InstanceType, "", `{"type":"registerInstance","serviceName":"t","groupName":"g","instance":{"ip":"127.0.0.1","port":1,"metadata":` + keys + "}}", 400},
	}
}
