package httpd

import "strings"

// AgentKind is the family of a client library, as its User-Agent or Client-Version
// header names it.
type AgentKind uint8

// The kinds that Nacos 1.4 distinguishes; every other client is UnknownAgent.
const (
	UnknownAgent AgentKind = iota
	JavaAgent
	DNSAgent
	CAgent
	JavaSDKAgent
	ServerAgent // a member of a Nacos cluster
	TengineAgent
	GoAgent
	CSharpAgent
)

// agentPrefixes maps the start of the header to the kind, case-sensitively.
// "Nacos-go-client" is the first release of the CoreDNS plugin, which was later
// renamed "Nacos-DNS"; "nacos-go-sdk" is the Go client from the time of Nacos 0.9.
var agentPrefixes = [...]struct {
	prefix string
	kind   AgentKind
}{
	{"Nacos-Java-Client", JavaAgent},
	{"Nacos-DNS", DNSAgent},
	{"Nacos-go-client", DNSAgent},
	{"Nacos-C-Client", CAgent},
	{"vip-client4cpp", CAgent},
	{"Nacos-SDK-Java", JavaSDKAgent},
	{"Nacos-Server", ServerAgent},
	{"unit-nginx", TengineAgent},
	{"Nacos-Go-Client", GoAgent},
	{"nacos-go-sdk", GoAgent},
	{"Nacos-CSharp-Client", CSharpAgent},
}

// Agent is the library and version that a client reports. The zero value is an
// unknown client.
type Agent struct {
	Kind    AgentKind
	Version Version
}

// ParseAgent reads an agent from the two headers. It uses User-Agent, with two
// exceptions in which it uses Client-Version:
//   - User-Agent is missing or names only the runtime ("Java/1.8.0_281"), as with
//     clients from the time of Nacos 0.9.
//   - Client-Version is the User-Agent followed by a version, as with nacos-naming 1.x
//     for Node.
//
// A version that cannot be parsed is 0.0.0.
func ParseAgent(userAgent, clientVersion string) Agent {
	text := agentText(userAgent, clientVersion)
	for i := range agentPrefixes {
		if rest, ok := strings.CutPrefix(text, agentPrefixes[i].prefix); ok {
			return Agent{Kind: agentPrefixes[i].kind, Version: agentVersion(rest)}
		}
	}
	return Agent{}
}

// agentText returns the header that identifies the client, see ParseAgent.
func agentText(userAgent, clientVersion string) string {
	if userAgent == "" || clientVersion != "" && runtimeAgent(userAgent) {
		return clientVersion
	}
	if rest, ok := strings.CutPrefix(clientVersion, userAgent); ok && strings.HasPrefix(rest, ":") {
		return clientVersion
	}
	return userAgent
}

// runtimeAgent reports whether ua is the default User-Agent of an HTTP library.
func runtimeAgent(ua string) bool {
	return strings.HasPrefix(ua, "Java/") || strings.HasPrefix(ua, "Go-http-client/")
}

// agentVersion parses the version after ":v", or after ":" as some clients from the
// time of Nacos 0.9 write it.
func agentVersion(rest string) Version {
	if _, v, ok := strings.Cut(rest, ":v"); ok {
		version, _ := ParseVersion(v)
		return version
	}
	_, v, _ := strings.Cut(rest, ":")
	version, _ := ParseVersion(v)
	return version
}

// groupedSince is the first version of the Java client that reads grouped service
// names.
var groupedSince = Version{Major: 1}

// GroupedNames reports whether this is a Java client of 1.0.0 or later. Lists and
// pushes to such a client carry group@@service in dom and hosts[].serviceName, and its
// PUT of an instance fails if the instance does not exist.
func (a Agent) GroupedNames() bool {
	return a.Kind == JavaAgent && !a.Version.Less(groupedSince)
}

// RegistersWithPUT reports whether a PUT of an instance by this client is a registration.
// That is true of Java clients before 1.0.0, which have no call to update an instance, and of
// nacos-naming 1.x for Node, which reports itself as Java client 0.1.0.
func (a Agent) RegistersWithPUT() bool {
	return a.Kind == JavaAgent && a.Version.Major == 0 && a.Version != Version{}
}

// PushVersions are the lowest client versions that receive UDP pushes. The operator
// can change all of them except CSharp. The switch for DNS is pushPythonVersion.
type PushVersions struct {
	Java, DNS, C, Go, CSharp Version
}

// ParsePushVersions parses the lowest versions from the texts of the switches. A text
// that cannot be parsed is 0.0.0, which admits every client of that kind.
func ParsePushVersions(java, dns, c, golang, csharp string) PushVersions {
	version := func(text string) Version {
		v, _ := ParseVersion(text)
		return v
	}
	return PushVersions{
		Java: version(java), DNS: version(dns), C: version(c), Go: version(golang), CSharp: version(csharp),
	}
}

// PushEligible reports whether this client may receive UDP pushes.
func (a Agent) PushEligible(lowest PushVersions) bool {
	switch a.Kind {
	case JavaAgent:
		return !a.Version.Less(lowest.Java)
	case DNSAgent:
		return !a.Version.Less(lowest.DNS)
	case CAgent:
		return !a.Version.Less(lowest.C)
	case GoAgent:
		return !a.Version.Less(lowest.Go)
	case CSharpAgent:
		return !a.Version.Less(lowest.CSharp)
	default:
		return false
	}
}

// Version is the three numbers by which client versions are compared.
type Version struct {
	Major, Minor, Patch int
}

// versionLimit caps each number of a Version, so that a long run of digits
// cannot overflow.
const versionLimit = 1_000_000

// ParseVersion parses major.minor.patch, separated by any of ". - _ / ; :". Each part
// ends at its first non-digit, and the patch may be missing. If the minor part is
// missing or a number exceeds versionLimit, it returns 0.0.0 and false.
func ParseVersion(s string) (v Version, ok bool) {
	var parts [3]int
	n := 0
	for rest := s; n < len(parts) && rest != ""; n++ {
		part := rest
		if i := strings.IndexAny(rest, ".-_/;:"); i >= 0 {
			part = rest[:i]
			rest = rest[i+1:]
		} else {
			rest = ""
		}
		for i := 0; i < len(part) && part[i] >= '0' && part[i] <= '9'; i++ {
			parts[n] = parts[n]*10 + int(part[i]-'0')
			if parts[n] > versionLimit {
				return Version{}, false
			}
		}
	}
	if n < 2 {
		return Version{}, false
	}
	return Version{parts[0], parts[1], parts[2]}, true
}

// Less reports whether v is older than w.
func (v Version) Less(w Version) bool {
	if v.Major != w.Major {
		return v.Major < w.Major
	}
	if v.Minor != w.Minor {
		return v.Minor < w.Minor
	}
	return v.Patch < w.Patch
}
