package opswire

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/activesettings"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestRefusalOf(t *testing.T) {
	refused := func(code command.Code) error {
		return fmt.Errorf("context that the caller does not need: %w", command.Refuse(code, "", "", "the reason"))
	}
	tests := []struct {
		name   string
		err    error
		status int
		text   string
	}{
		{"refusal", Refusef(418, "no %s", "coffee"), 418, "no coffee"},
		{"invalid", refused(command.InvalidWeight), 400, "the reason"},
		{"expired", auth.Refuse(auth.TokenExpired, "the reason"), 401, "the reason"},
		{"forbidden key", &configs.ForbiddenError{}, 403, new(configs.ForbiddenError).Error()},
		{"forbidden mark", &traffic.MarkForbiddenError{}, 403, new(traffic.MarkForbiddenError).Error()},
		{"prune", configs.ErrPruneForbidden, 403, configs.ErrPruneForbidden.Error()},
		{"undo", configs.ErrUndoForbidden, 403, configs.ErrUndoForbidden.Error()},
		{"no silence", triage.ErrNoSilence, 404, triage.ErrNoSilence.Error()},
		{"no pushes", inspect.ErrNoPushes, 404, inspect.ErrNoPushes.Error()},
		{"past", fmt.Errorf("too early%w", &inspect.PastError{}), 400, "too early"},
		{"unconfirmed", activesettings.ErrAmbiguous, 409, activesettings.ErrAmbiguous.Error()},
		{"large body", httpd.ErrBodyTooLarge, 413, httpd.ErrBodyTooLarge.Error()},
		{"too late", context.DeadlineExceeded, 503, "the server is stopping, or the request took too long; try again"},
		{"cancelled", fmt.Errorf("read: %w", context.Canceled), 503, "the server is stopping, or the request took too long; try again"},
	}
	for _, tt := range tests {
		r := RefusalOf(tt.err)
		if r == nil || r.Status != tt.status || r.Error() != tt.text {
			t.Errorf("%s: RefusalOf = %+v, want %d %q", tt.name, r, tt.status, tt.text)
		}
	}
}

func TestStatusOfEachCode(t *testing.T) {
	for status, codes := range map[int][]command.Code{
		400: {
			command.InvalidArgument, command.InvalidServiceName, command.InvalidClusterName, command.InvalidWeight, command.InvalidMetadata,
			command.MetadataTooLarge, command.InvalidSelector, command.ServiceDisabled, command.KindMismatch, command.HealthChecked,
			command.RegistrationDisabled, command.InvalidSwitch, command.ClientClosed, command.LimitExceeded, command.MalformedSwitch,
			command.RefusedName, command.InvalidBeatTimes, command.ValueMissing, command.ValueTooLong, command.InvalidConfigName,
		},
		404: {
			command.ServiceNotFound, command.ClusterNotFound, command.InstanceNotFound, command.NamespaceNotFound, command.UnknownSwitch,
			command.ConfigNotFound,
		},
		409: {command.ServiceExists, command.ServiceNotEmpty, command.NamespaceExists, command.NamespaceNotEmpty, command.ConfigConflict, command.RestartInProgress},
		413: {command.ContentTooLarge},
		422: {command.InvalidSyntax},
		503: {command.Unavailable},
	} {
		for _, code := range codes {
			if got := RefusalOf(command.Refuse(code, "", "", "the reason")).Status; got != status {
				t.Errorf("code %d has the status %d, want %d", code, got, status)
			}
		}
	}
}

func TestStatusOfReason(t *testing.T) {
	for reason, want := range map[auth.Reason]int{
		auth.NoCredentials: 401, auth.BadCredentials: 401, auth.BadToken: 401, auth.TokenExpired: 401, auth.Forbidden: 403,
		auth.NotFound: 404, auth.Exists: 409, auth.Throttled: 429, auth.Unavailable: 503, auth.Invalid: 400,
	} {
		if got := RefusalOf(auth.Refuse(reason, "the reason")).Status; got != want {
			t.Errorf("reason %v has the status %d, want %d", reason, got, want)
		}
	}
}

func TestEveryRefusalHasACode(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want string
	}{
		{command.Refusal(command.Unavailable, "", "", phrase.New("no-leader", "the reason", "集群当前没有 Leader，请稍后重试。")), "no-leader"},
		{command.Refuse(command.Unavailable, "", "", "the reason"), "general-try-again"},
		{command.Refuse(command.InvalidSyntax, "", "", "the reason"), "general-invalid"},
		{command.Refuse(command.ServiceNotFound, "", "", "the reason"), "general-not-found"},
		{command.Refuse(command.ServiceExists, "", "", "the reason"), "general-conflict"},
		{command.Refuse(command.ContentTooLarge, "", "", "the reason"), "general-too-large"},
		{auth.Refuse(auth.NoCredentials, "the reason"), "general-unauthenticated"},
		{auth.Refuse(auth.Forbidden, "the reason"), "general-forbidden"},
		{Refusef(500, "the reason"), "general-failure"},
	} {
		if got := RefusalOf(tt.err).Body.ErrorCode; got == nil || got.Code != tt.want {
			t.Errorf("%#v has the code %+v, want %s", tt.err, got, tt.want)
		}
	}
}

func TestRefusalOfKeepsTheWait(t *testing.T) {
	r := RefusalOf(&auth.Error{Reason: auth.Throttled, Text: "wait", RetryAfter: time.Minute})
	if r.Status != 429 || r.RetryAfter != time.Minute {
		t.Errorf("RefusalOf = %+v, want 429 with a wait of a minute", r)
	}
}

func TestInternalErrorsAreNotShown(t *testing.T) {
	if r := RefusalOf(errors.New("open /var/lib/rollcall/raft: permission denied")); r != nil {
		t.Errorf("RefusalOf = %+v, want nil", r)
	}
}
