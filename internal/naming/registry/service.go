package registry

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Kind says which instances a service may hold.
type Kind uint8

// KindAny is the kind of services that no v2, v3 or gRPC call has given one.
const (
	KindAny Kind = iota
	KindEphemeral
	KindPersistent
)

// ServiceInfo holds the settings of a service. It is immutable in a [Store].
type ServiceInfo struct {
	Metadata Metadata `json:"metadata,omitempty"`
	// ProtectThreshold is the share of healthy instances at or below which look-ups show all instances as healthy. It
	// should be from 0 to 1; 1.x stores any number.
	ProtectThreshold float32  `json:"protectThreshold"`
	Selector         Selector `json:"selector"`
	Kind             Kind     `json:"kind,omitempty"`
	// Disabled services refuse look-ups (0.9 and 1.x).
	Disabled bool `json:"disabled,omitempty"`
	// Set is true if somebody chose these settings. It is false for a service that was created by its first instance.
	Set bool `json:"set,omitempty"`
	// Legacy holds the settings of the 0.9 API; nil when it set none.
	Legacy *LegacyInfo `json:"legacy,omitempty"`
}

// blankInfo returns the settings of a service that nobody has configured.
func blankInfo(kind Kind) *ServiceInfo {
	return &ServiceInfo{Selector: Selector{Type: SelectorNone}, Kind: kind}
}

// LegacyInfo holds settings that only the 0.9 API reads and writes.
type LegacyInfo struct {
	Owners             []string `json:"owners,omitempty"`
	Token              string   `json:"token,omitempty"`
	HealthCheckMode    string   `json:"healthCheckMode,omitempty"`
	EnableHealthCheck  bool     `json:"enableHealthCheck,omitempty"`
	DisableClientBeat  bool     `json:"disableClientBeat,omitempty"`
	ResetWeight        bool     `json:"resetWeight,omitempty"`
	UseSpecifiedURL    bool     `json:"useSpecifiedURL,omitempty"`
	ModifiedWallMillis int64    `json:"modified,omitempty"`
}

// Cluster is a group of instances within a service, with its probe settings. It is
// immutable in a [Store].
type Cluster struct {
	Name     string      `json:"name"`
	Checker  HealthCheck `json:"checker"`
	Metadata Metadata    `json:"metadata,omitempty"`
	// CheckPort is probed when UseInstancePort is false.
	CheckPort       int32 `json:"checkPort"`
	UseInstancePort bool  `json:"useInstancePort"`
	// DefaultPort and SiteGroup have no effect. The 0.9 API and the catalog show them.
	DefaultPort int32  `json:"defaultPort"`
	SiteGroup   string `json:"siteGroup,omitempty"`
}

// defaultClusterPort is Nacos' default of defIPPort and defCkport.
const defaultClusterPort = 80

// NewCluster returns the settings of a cluster that nobody has configured: a
// TCP probe on the instance's own port.
func NewCluster(name string) *Cluster {
	return &Cluster{
		Name: name, Checker: HealthCheck{Type: CheckTCP},
		CheckPort: defaultClusterPort, UseInstancePort: true, DefaultPort: defaultClusterPort,
	}
}

// CheckType is the kind of server-side probe of a cluster.
type CheckType string

// The probes of Nacos.
const (
	CheckTCP   CheckType = "TCP"
	CheckHTTP  CheckType = "HTTP"
	CheckMySQL CheckType = "MYSQL"
	CheckNone  CheckType = "NONE"
)

// HealthCheck is the probe of a cluster. Only the fields of its type are used.
type HealthCheck struct {
	Type CheckType `json:"type"`
	// Path, Headers ("k:v" pairs joined by "|") and ExpectedCode are for HTTP.
	Path         string `json:"path,omitempty"`
	Headers      string `json:"headers,omitempty"`
	ExpectedCode int    `json:"expectedResponseCode,omitempty"`
	// User, Password and Command are for MYSQL.
	User     string `json:"user,omitempty"`
	Password string `json:"pwd,omitempty"`
	Command  string `json:"cmd,omitempty"`
}

// Selector selects instances by labels of the caller. The zero value is the selector
// "none".
type Selector struct {
	Type       string   `json:"type"`
	Expression string   `json:"expression,omitempty"`
	Labels     []string `json:"labels,omitempty"`
}

// The selector types of Nacos.
const (
	SelectorNone  = "none"
	SelectorLabel = "label"
)

// maxExpression bounds a label expression, in bytes.
const maxExpression = 4096

// NewSelector returns a selector, or an error when it is invalid. A label expression is
// CONSUMER.label.x = PROVIDER.label.x, joined by &. An empty one filters nothing.
func NewSelector(kind, expression string) (Selector, error) {
	switch kind {
	case "", SelectorNone:
		return Selector{Type: SelectorNone}, nil
	case SelectorLabel:
		if len(expression) > maxExpression {
			return Selector{}, command.Refuse(command.InvalidSelector, "selector", "",
				"Param 'selector' is illegal, its expression has %d bytes and may have %d.", len(expression), maxExpression)
		}
		labels, err := parseLabels(expression)
		if err != nil {
			return Selector{}, err
		}
		return Selector{Type: SelectorLabel, Expression: expression, Labels: labels}, nil
	default:
		return Selector{}, command.Refuse(command.InvalidSelector, "selector", kind,
			"not match any type of selector! type %q is neither %q nor %q", kind, SelectorNone, SelectorLabel)
	}
}

func parseLabels(expression string) ([]string, error) {
	text := strings.Join(strings.Fields(expression), "")
	if text == "" {
		return nil, nil
	}
	var labels []string
	for term := range strings.SplitSeq(text, "&") {
		consumer, provider, _ := strings.Cut(term, "=")
		c, okC := strings.CutPrefix(consumer, "CONSUMER.label.")
		p, okP := strings.CutPrefix(provider, "PROVIDER.label.")
		if !okC || !okP || c == "" || c != p {
			return nil, command.Refusal(command.InvalidSelector, "selector", expression, phrase.New("selector-invalid", "parse expression failed!",
				"选择器应写成 CONSUMER.label.zone = PROVIDER.label.zone 的形式。"))
		}
		labels = append(labels, c)
	}
	return labels, nil
}
