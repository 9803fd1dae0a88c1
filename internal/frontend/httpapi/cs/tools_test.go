package cs

import (
	"strings"
	"testing"
)

func (r rig) forms() rig { return r.with("Content-Type", "application/x-www-form-urlencoded") }

func TestReadsAcceptTheOtherNameOfTheNamespace(t *testing.T) {
	r := newRig(t, false)
	r.publish("public/G/db", "live")
	r.publish("dev/G/db", "draft")
	r.expect(200, "GET /v1/cs/configs?dataId=db&group=G&namespaceId=dev", "", "draft")
	r.expect(200, "GET /v2/cs/config?dataId=db&group=G&tenant=dev", "", "draft")
	r.expect(200, "GET /v1/cs/configs?dataId=db&group=G&tenant=public&namespaceId=dev", "", "live")
}

func TestNamespaceNull(t *testing.T) {
	r := newRig(t, false).forms()
	r.expect(200, "POST /v1/cs/configs", "dataId=a&group=G&tenant=null&content=first", "true")
	r.expect(200, "GET /v1/cs/configs?dataId=a&group=G", "", "first")
	r.expect(200, "GET /v2/cs/config?dataId=a&group=G&namespaceId=NULL", "", "first")
	// A listener must agree with the read, or it would read again and again.
	listen := r.polling().with("Long-Pulling-Timeout-No-Hangup", "true")
	held := r.store.Peek(keyOf("public/G/a")).Current.MD5.String()
	if got := listen.ask(200, "POST /v1/cs/configs/listener", "Listening-Configs=a%02G%02"+held+"%02null%01"); got != "" {
		t.Errorf("a current listener is told of %q", got)
	}
	listen.expect(200, "POST /v1/cs/configs/listener", "Listening-Configs=a%02G%02%02null%01", "a%02G%02null%01")

	// Nacos does not convert the namespace of this deletion.
	r.expect(200, "DELETE /v1/cs/configs?dataId=a&group=G&tenant=null", "", "true")
	r.expect(200, "GET /v1/cs/configs?dataId=a&group=G", "", "first")

	r.publish("null/G/stored", "old")
	r.publish("public/G/stored", "other")
	r.expect(200, "POST /v1/cs/configs", "dataId=stored&group=G&tenant=null&content=new", "true")
	r.expect(200, "GET /v1/cs/configs?dataId=stored&group=G&tenant=null", "", "new")
	r.expect(200, "GET /v1/cs/configs?dataId=stored&group=G", "", "other")
}

func TestUpdateMetadata(t *testing.T) {
	const path, key = "/v3/admin/cs/config", "dataId=cipher-db&groupName=G&namespaceId=dev"
	anybody := newRig(t, true).forms()
	r := anybody.as("writer", "rw dev:*:*")
	r.expect(404, "PUT "+path+"/metadata", key+"&desc=new", "not exist")
	r.expect(200, "POST "+path, key+"&content=secret&encryptedDataKey=k&appName=shop&desc=old&configTags=a", "true")
	r.expect(200, "PUT "+path+"/metadata", key+"&desc=new", "true")
	anybody.as("reader", "r dev:*:*").ask(403, "PUT "+path+"/metadata", key+"&desc=other")
	for _, want := range []string{`"content":"secret"`, `"encryptedDataKey":"k"`, `"appName":"shop"`, `"desc":"new"`, `"configTags":"a"`} {
		r.expect(200, "GET "+path+"?"+key, "", want)
	}
}

func TestNamedGrayReleases(t *testing.T) {
	const path, key = "/v3/admin/cs/config/gray?", "dataId=a&groupName=G"
	r := newRig(t, false).forms()
	r.publish("public/G/a", "normal")
	r.expect(404, "GET "+path+key+"&grayName=east", "", "not found")
	for _, content := range []string{"first", "second"} {
		r.expect(200, "POST "+path, key+"&grayName=east&grayRuleExp=region%3Dhz&grayVersion=1.0.0&content="+content, "true")
		for _, want := range []string{`"content":"` + content, `"grayName":"east"`, `\"type\":\"tagv2\"`, "region=hz"} {
			r.expect(200, "GET "+path+key+"&grayName=east", "", want)
		}
	}
	for form, want := range map[string]string{
		"&grayRuleExp=a%3Db":                         "grayName",
		"&grayName=west":                             "grayRuleExp",
		"&grayName=a+b&grayRuleExp=a%3Db":            "is not valid",
		"&grayName=west&grayRuleExp=a%3Db,c":         "key=value",
		"&grayName=west&grayRuleExp=a&grayType=x":    "must be beta",
		"&grayName=west&grayRuleExp=region%3Dhz":     "already uses this rule",
		"&grayName=east&grayRuleExp=region%3Dothers": "another rule",
	} {
		r.expect(400, "POST "+path, key+"&content=x"+form, want)
	}
	r.expect(200, "POST "+path, key+"&grayName=first&grayType=tag&grayRuleExp=canary&content=tagged", "true")
	r.expect(200, "GET /v1/cs/configs?dataId=a&group=G&tag=canary", "", "tagged")
	r.expect(200, "DELETE "+path+key+"&grayName=east", "", "true")
	r.expect(200, "DELETE "+path+key+"&grayName=tag_canary", "", "true")
	if config := r.store.Peek(keyOf("public/G/a")); len(config.Gray) > 0 || config.Current.Content != "normal" {
		t.Errorf("after the deletions there are %d releases and the content %q", len(config.Gray), config.Current.Content)
	}
}

func TestAttributesInV3(t *testing.T) {
	r := newRig(t, false)
	const key = "?groupName=g&dataId=a"
	r.publish("public/g/untagged", "x")
	r.ask(200, "POST /v3/admin/cs/config"+key+"&content=x&desc=pay&configTags=eu,team-pay&schema=s", "")
	r.with("betaIps", "10.0.0.1").ask(200, "POST /v3/admin/cs/config"+key+"&content=y&srcUser=alice", "")
	for query, want := range map[string]string{
		key:                                      `"schema":"s"`,
		"/beta" + key:                            `"createUser":"alice"`,
		"/list?search=blur&configTags=team*":     `"desc":"pay","configTags":"eu,team-pay"`,
		"/list?search=blur&configTags=*":         `"totalCount":1`,
		"/list?search=accurate&configTags=team*": `"totalCount":0`,
	} {
		r.expect(200, "GET /v3/admin/cs/config"+query, "", want)
	}
}

func TestIgnoredPriorityIsReported(t *testing.T) {
	r := newRig(t, false)
	const publish = "POST /v3/admin/cs/config/gray?groupName=g&dataId=a&content=x"
	r.expect(200, publish+"&grayName=hz&grayRuleExp=region%3Dhz&grayPriority=1", "", `"message":"success"`)
	r.expect(200, publish+"&grayName=a&grayRuleExp=zone%3Da&grayPriority=100", "", priorityIgnored)
}

func TestExportNamesWhatItLeavesOut(t *testing.T) {
	r := newRig(t, false)
	r.publish("public/g/..", "x")
	r.publish("public/g/a", "x")
	exported := r.ask(200, "GET /v3/admin/cs/config/export", "")
	imported := r.upload(200, "POST /v3/admin/cs/config/import?namespaceId=dev", []byte(exported))
	if !strings.Contains(imported, `"succCount":1`) || !strings.Contains(imported, "MISSING-CONFIGURATIONS.txt") {
		t.Errorf("the import of the export answers %s", imported)
	}
}
