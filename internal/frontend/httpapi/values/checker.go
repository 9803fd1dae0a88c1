package values

import (
	"encoding/json"
	"errors"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// checkerJSON is a health check in the format of 1.x.
type checkerJSON struct {
	Type         registry.CheckType `json:"type"`
	Path         string             `json:"path"`
	Headers      string             `json:"headers"`
	ExpectedCode *int               `json:"expectedResponseCode"`
	User         string             `json:"user"`
	Password     string             `json:"pwd"`
	Command      string             `json:"cmd"`
}

// defaultHTTPCode is the status that an HTTP health check expects by default. Source:
// Nacos healthcheck.impl.Http.
const defaultHTTPCode = 200

// ParseChecker parses a health check. As in 1.4.8, a missing or unknown type means
// NONE, and only invalid JSON is refused.
func ParseChecker(text string) (registry.HealthCheck, error) {
	var c checkerJSON
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return registry.HealthCheck{}, malformedChecker(err)
	}
	switch c.Type {
	case registry.CheckTCP:
		return registry.HealthCheck{Type: registry.CheckTCP}, nil
	case registry.CheckHTTP:
		code := defaultHTTPCode
		if c.ExpectedCode != nil {
			code = *c.ExpectedCode
		}
		return registry.HealthCheck{Type: registry.CheckHTTP, Path: c.Path, Headers: c.Headers, ExpectedCode: code}, nil
	case registry.CheckMySQL:
		return registry.HealthCheck{Type: registry.CheckMySQL, User: c.User, Password: c.Password, Command: c.Command}, nil
	case registry.CheckNone:
	}
	return registry.HealthCheck{Type: registry.CheckNone}, nil
}

func malformedChecker(err error) error {
	reason := "it is not a JSON object"
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		reason = "its field " + wrong.Field + " has the type " + wrong.Value
	}
	return command.Refuse(command.InvalidMetadata, "healthChecker", "", "Param 'healthChecker' is illegal, %s.", reason)
}

// Checker is a health check as answers show it. Only the members of its type are present.
type Checker struct {
	Type         registry.CheckType `json:"type"`
	Path         *string            `json:"path,omitempty"`
	Headers      *string            `json:"headers,omitempty"`
	ExpectedCode *int               `json:"expectedResponseCode,omitempty"`
	User         *string            `json:"user,omitempty"`
	Password     *string            `json:"pwd,omitempty"`
	Command      *string            `json:"cmd,omitempty"`
}

// ShowChecker returns a health check as answers show it.
func ShowChecker(c registry.HealthCheck) Checker {
	shown := Checker{Type: c.Type}
	switch c.Type {
	case registry.CheckHTTP:
		shown.Path = &c.Path
		shown.Headers = &c.Headers
		shown.ExpectedCode = &c.ExpectedCode
	case registry.CheckMySQL:
		shown.User = &c.User
		shown.Password = &c.Password
		shown.Command = &c.Command
	case registry.CheckTCP, registry.CheckNone:
	}
	return shown
}
