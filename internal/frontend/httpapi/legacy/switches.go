package legacy

import (
	"encoding/json"
	"maps"
	"reflect"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// switchJSON is the form of the switches in 0.9. Switches that later versions do not
// have always show the defaults of 0.9.
type switchJSON struct {
	HealthCheckEnabled       bool                 `json:"healthCheckEnabled"`
	PushJavaVersion          string               `json:"pushJavaVersion"`
	MySQLHealthParams        registry.ProbeParams `json:"mysqlHealthParams"`
	DistroThreshold          float32              `json:"distroThreshold"`
	PushPythonVersion        string               `json:"pushPythonVersion"`
	TCPHealthParams          registry.ProbeParams `json:"tcpHealthParams"`
	HealthCheckWhiteList     []string             `json:"healthCheckWhiteList"`
	LimitedURLMap            map[string]int       `json:"limitedUrlMap"`
	Masters                  []string             `json:"masters"`
	DefaultHealthCheckMode   string               `json:"defaultHealthCheckMode"`
	Owners                   []string             `json:"owners"`
	PushCVersion             string               `json:"pushCVersion"`
	CacheMillisMap           struct{}             `json:"cacheMillisMap"`
	DisableAddIP             bool                 `json:"disableAddIP"`
	AllDomNameCache          bool                 `json:"allDomNameCache"`
	TrafficTengineVersion    string               `json:"trafficSchedulingTengineVersion"`
	ClientBeatInterval       int64                `json:"clientBeatInterval"`
	EnableStandalone         bool                 `json:"enableStandalone"`
	IncrementalList          []string             `json:"incrementalList"`
	DefaultCacheMillis       int64                `json:"defaultCacheMillis"`
	TrafficCVersion          string               `json:"trafficSchedulingCVersion"`
	DomStatusPeriod          int64                `json:"domStatusSynchronizationPeriodMillis"`
	CheckTimes               int                  `json:"checkTimes"`
	SendBeatOnly             bool                 `json:"sendBeatOnly"`
	DistroServerExpired      int64                `json:"distroServerExpiredMillis"`
	DistroEnabled            bool                 `json:"distroEnabled"`
	HTTPHealthParams         registry.ProbeParams `json:"httpHealthParams"`
	ProtectThreshold         int                  `json:"protectThreshold"`
	Token                    string               `json:"token"`
	AdWeightMap              map[string]int       `json:"adWeightMap"`
	PushCacheMillisMap       struct{}             `json:"pushCacheMillisMap"`
	TrafficJavaVersion       string               `json:"trafficSchedulingJavaVersion"`
	DefaultPushCacheMillis   int64                `json:"defaultPushCacheMillis"`
	PushGoVersion            string               `json:"pushGoVersion"`
	Name                     string               `json:"name"`
	TrafficPythonVersion     string               `json:"trafficSchedulingPythonVersion"`
	ServerStatusPeriodMillis int64                `json:"serverStatusSynchronizationPeriodMillis"`
	EnableAuthentication     bool                 `json:"enableAuthentication"`
	EnableCache              bool                 `json:"enableCache"`
}

// laterNames maps switches to the names that they have in later versions.
var laterNames = map[string]string{
	"domStatusSynchronizationPeriodMillis": "serviceStatusSynchronizationPeriodMillis",
}

// shownSwitches converts the switches to the form of this API.
func (a *API) shownSwitches(s *registry.Switches) switchJSON {
	return switchJSON{
		HealthCheckEnabled: s.HealthCheckEnabled, PushJavaVersion: s.PushJavaVersion,
		MySQLHealthParams: s.MySQLHealthParams, DistroThreshold: s.DistroThreshold,
		PushPythonVersion: s.PushPythonVersion, TCPHealthParams: s.TCPHealthParams,
		HealthCheckWhiteList: notNil(s.HealthCheckWhiteList), LimitedURLMap: s.LimitedURLMap,
		Masters: notNil(s.Masters), DefaultHealthCheckMode: "client", Owners: []string{},
		PushCVersion: s.PushCVersion, DisableAddIP: s.DisableAddIP, AllDomNameCache: true,
		TrafficTengineVersion: "2.0.0", ClientBeatInterval: s.ClientBeatInterval,
		EnableStandalone: s.EnableStandalone, IncrementalList: notNil(s.IncrementalList),
		DefaultCacheMillis: a.cacheMillis(s), TrafficCVersion: "1.0.5",
		DomStatusPeriod: s.ServiceStatusSynchronizationPeriodMillis, CheckTimes: s.CheckTimes,
		SendBeatOnly: s.SendBeatOnly, DistroServerExpired: s.DistroServerExpiredMillis,
		DistroEnabled: s.DistroEnabled, HTTPHealthParams: s.HTTPHealthParams,
		AdWeightMap: s.AdWeightMap, TrafficJavaVersion: "4.5.0",
		DefaultPushCacheMillis: s.DefaultPushCacheMillis, PushGoVersion: s.PushGoVersion,
		Name: "00-00---000-VIPSRV_SWITCH_DOMAIN-000---00-00", TrafficPythonVersion: "9999.0.0",
		ServerStatusPeriodMillis: s.ServerStatusSynchronizationPeriodMillis,
		EnableAuthentication:     s.EnableAuthentication, EnableCache: true,
	}
}

func notNil(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

// switches answers with all switches.
func (a *API) switches(x *httpd.Exchange) {
	b, err := json.Marshal(a.shownSwitches(a.core.Switches()))
	if err != nil {
		a.fail(x, err)
		return
	}
	x.JSON(200, b)
}

// switchEntries maps the entries of updateSwitch to the parameter with the value and to
// the name of the switch in the core.
var switchEntries = map[string]struct{ param, entry string }{
	"distroThreshold":                      {"distroThreshold", "distroThreshold"},
	"clientBeatInterval":                   {"clientBeatInterval", "clientBeatInterval"},
	"pushVersion":                          {"version", "pushVersion"},
	"pushCacheMillis":                      {"millis", "pushCacheMillis"},
	"defaultCacheMillis":                   {"millis", "defaultCacheMillis"},
	"masters":                              {"names", "masters"},
	"distro":                               {"enabled", "distro"},
	"check":                                {"enabled", "check"},
	"domStatusSynchronizationPeriodMillis": {"millis", "serviceStatusSynchronizationPeriodMillis"},
	"serverStatusSynchronizationPeriodMillis": {"millis", "serverStatusSynchronizationPeriodMillis"},
	"healthCheckTimes":                        {"times", "healthCheckTimes"},
	"disableAddIP":                            {"disableAddIP", "disableAddIP"},
	"sendBeatOnly":                            {"sendBeatOnly", "sendBeatOnly"},
	"limitedUrlMap":                           {"limitedUrls", "limitedUrlMap"},
	"enableStandalone":                        {"enableStandalone", "enableStandalone"},
	"batch":                                   {"json", "batch"},
}

// updateSwitch sets a switch permanently, or with debug=true until the next start.
// Switches that only 0.9 has are refused as unknown.
func (a *API) updateSwitch(x *httpd.Exchange) {
	p := x.Params()
	entry, value, err := a.switchOf(p)
	if err == nil {
		err = a.core.SetSwitch(x.Context(), cause(x, "updateSwitch"), entry, value, p.BoolStrict("debug", false))
	}
	if err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}

// switchOf reads the name of the core's switch and its new value.
func (a *API) switchOf(p *httpd.Params) (entry, value string, err error) {
	name, err := p.Required("entry")
	if err != nil {
		return "", "", err
	}
	known, ok := switchEntries[name]
	if !ok {
		return "", "", illegal("update entry not found: %s", name)
	}
	kind := ""
	if name == "pushVersion" {
		if kind, err = p.Required("type"); err != nil {
			return "", "", err
		}
		kind += ":"
	}
	if value, err = p.Required(known.param); err != nil {
		return "", "", err
	}
	if p.Optional("dom", "") != "" && known.param == "millis" {
		return "", "", illegal("Param 'dom' is illegal, %s cannot be set for a single service.", name)
	}
	if name == "batch" {
		value, err = a.batch(value)
	}
	return known.entry, kind + value, err
}

// batch merges a JSON object of switches into the current ones, and returns them in the
// form of 1.x. Only values that differ from those that this API shows are merged,
// because 0.9 does not have all switches of 1.x.
func (a *API) batch(text string) (string, error) {
	s := a.core.Switches()
	var given map[string]any
	if err := json.Unmarshal([]byte(text), &given); err != nil || given == nil {
		return "", malformed("json", "it is not a JSON object")
	}
	present, err := fields(a.shownSwitches(s))
	if err != nil {
		return "", err
	}
	next, err := fields(s)
	if err != nil {
		return "", err
	}
	maps.DeleteFunc(given, func(name string, value any) bool { return reflect.DeepEqual(value, present[name]) })
	for name, value := range given {
		if later, ok := laterNames[name]; ok {
			name = later
		}
		if _, ok := next[name]; ok {
			next[name] = value
		}
	}
	data, err := json.Marshal(next)
	return string(data), err
}

// fields converts v to a map through JSON.
func fields(v any) (map[string]any, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var m map[string]any
	err = json.Unmarshal(data, &m)
	return m, err
}
