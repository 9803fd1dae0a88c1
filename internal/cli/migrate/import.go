// Package migrate has the commands that take over from another registry: import and mirror.
package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/namespaces"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func ImportCommand(p *program.Process) *cobra.Command {
	f := &mirrorFlags{}
	cmd := &cobra.Command{
		Use:   "import --from SERVER",
		Short: "Copy the stored data of another registry",
		Long: `Take over once what another registry stores for good: its namespaces, the settings of
its services (protect threshold, metadata, selector) and its persistent instances.
Instances with a running client come by "rollcall mirror". What is at --server
already stays; importing again changes what has changed there. Services that cannot
be imported are skipped and named at the end; the exit status is then 1.`,
		Example: `  rollcall import --from nacos://10.0.0.1:8848`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 || f.from == "" {
				return errors.New("import: name the other registry with --from")
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "The other `registry`, such as nacos://10.0.0.1:8848.")
	flags.StringVar(&f.user, "from-user", "", "The user to log in there as.")
	flags.StringVar(&f.passwordFile, "from-password-file", "", "The `file` with that user's password.")
	return remote.SDKCommand(p, cmd, "auto", func(ctx context.Context, c *remote.Client, _ []string) error {
		from, err := sourceRegistry(c, f)
		if err != nil {
			return &program.UsageError{Err: err}
		}
		return importFrom(ctx, c, from)
	})
}

// imported counts what has been taken over.
type imported struct {
	Namespaces int `json:"namespaces"`
	Services   int `json:"services"`
	Instances  int `json:"instances"`
	// Failed names the services that were not imported, or only in part.
	Failed []string `json:"failed,omitempty"`
	faults []string // one line for each of them
}

// fail records that a service was not imported.
func (i *imported) fail(service rollcall.Service, err error) {
	i.Failed = append(i.Failed, service.String())
	i.faults = append(i.faults, table.Printable(fmt.Sprintf("%s: %v", service, err)))
}

func importFrom(ctx context.Context, c *remote.Client, from *remote.Client) error {
	var done imported
	list, err := from.Namespaces(ctx)
	if err != nil {
		return err
	}
	for _, n := range list {
		if n.ID == remote.PublicNamespace {
			continue
		}
		there, err := namespaces.Exists(ctx, c, n.ID)
		if err != nil {
			return err
		}
		if !there {
			if n.Description, err = namespaces.Description(ctx, from, n); err != nil {
				return err
			}
			if err := quietly(c, func(c *remote.Client) error { return namespaces.Create(ctx, c, n.ID, n.Name, n.Description) }); err != nil {
				return err
			}
			done.Namespaces++
		}
	}
	err = from.WithFailoverSDK(ctx, func(theirs *rollcall.Client) error {
		return c.WithFailoverSDK(ctx, func(ours *rollcall.Client) error {
			for _, n := range list {
				if err := importServices(ctx, c, from, theirs, ours, n.ID, &done); err != nil {
					return fmt.Errorf("namespace %s: %w", n.ID, err)
				}
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	err = c.Show(done, func(w io.Writer) {
		fmt.Fprintf(w, "imported %d namespaces, the settings of %d services and %d persistent instances\n", done.Namespaces, done.Services, done.Instances)
	})
	if err != nil || len(done.faults) == 0 {
		return err
	}
	return fmt.Errorf("these services were not imported, or only in part:\n%s", strings.Join(done.faults, "\n"))
}

// quietly calls f with a client that prints nothing.
func quietly(c *remote.Client, f func(c *remote.Client) error) error {
	silent := *c
	silent.Out = io.Discard
	return f(&silent)
}

// importServices takes over the services of a namespace.
func importServices(ctx context.Context, c *remote.Client, from *remote.Client, theirs, ours *rollcall.Client, namespace string, done *imported) error {
	names, err := theirs.WatchServices(ctx, rollcall.Pattern{Namespace: namespace, Group: "*"})
	if err != nil {
		return from.WithAdvice(ctx, err)
	}
	defer names.Close()
	for _, service := range names.Services() {
		switch err := importService(ctx, c, from, theirs, ours, service, done); {
		case err == nil:
		case ctx.Err() == nil && concernsOne(err):
			done.fail(service, err)
		default:
			return fmt.Errorf("%s: %w", service, err)
		}
	}
	return nil
}

// importService takes over the settings and the persistent instances of a service.
func importService(ctx context.Context, c *remote.Client, from *remote.Client, theirs, ours *rollcall.Client, service rollcall.Service, done *imported) error {
	if strings.HasSuffix(service.Group, "@") { // g@@@s would be read as service @s of group g
		return fmt.Errorf("%w: the group ends with @", rollcall.ErrInvalidArgument)
	}
	// The look-up comes first because it checks the name. With @@ in it, the request for
	// the settings would name another service.
	instances, err := theirs.Lookup(ctx, service)
	if err != nil {
		return from.WithAdvice(ctx, err)
	}
	changed, err := importSettings(ctx, c, from, service)
	if err != nil {
		return err
	}
	if changed {
		done.Services++
	}
	for instance := range instances.All() {
		if instance.Ephemeral || instance.Metadata[rollcall.MirroredFrom] != "" {
			continue
		}
		if _, err := ours.Register(ctx, service, *instance); err != nil {
			return c.WithAdvice(ctx, err)
		}
		done.Instances++
	}
	return nil
}

// concernsOne reports whether other services may be imported after err. They cannot if a server
// is unavailable or refuses the user.
func concernsOne(err error) bool {
	if refused, ok := errors.AsType[*remote.StatusError](err); ok {
		return !refused.Denied() && refused.Status <= http.StatusInternalServerError
	}
	for _, general := range []error{rollcall.ErrUnauthorized, rollcall.ErrForbidden, rollcall.ErrServerNotReady} {
		if errors.Is(err, general) {
			return false
		}
	}
	_, refused := errors.AsType[*rollcall.ServerError](err)
	return refused || errors.Is(err, rollcall.ErrInvalidArgument) || errors.Is(err, rollcall.ErrConflict)
}

// serviceSettings are what can be set for a service. 1.x to 3.x name them alike.
type serviceSettings struct {
	ProtectThreshold float64           `json:"protectThreshold"`
	Metadata         map[string]string `json:"metadata"`
	Selector         json.RawMessage   `json:"selector"`
}

// standard reports whether nobody has set anything.
func (s *serviceSettings) standard() bool {
	var selector struct{ Type string }
	_ = json.Unmarshal(s.Selector, &selector) // one that cannot be read is not standard
	return s.ProtectThreshold == 0 && len(s.Metadata) == 0 && (selector.Type == "" || selector.Type == "none")
}

func importSettings(ctx context.Context, c *remote.Client, from *remote.Client, service rollcall.Service) (changed bool, err error) {
	name := url.Values{"namespaceId": {service.Namespace}, "groupName": {service.Group}, "serviceName": {service.Name}}
	answer, err := from.CallNacos(ctx, "service settings",
		remote.Call{Method: http.MethodGet, Path: "/nacos/v1/ns/service", Query: name}, remote.Call{Method: http.MethodGet, Path: "/nacos/v3/admin/ns/service", Query: name})
	if err != nil {
		return false, err
	}
	var settings serviceSettings
	if err := json.Unmarshal(answer, &settings); err != nil {
		return false, from.ReadError(ctx, err)
	}
	if settings.standard() {
		return false, nil
	}
	metadata, err := json.Marshal(settings.Metadata)
	if err != nil {
		return false, err
	}
	name.Set("protectThreshold", strconv.FormatFloat(settings.ProtectThreshold, 'g', -1, 64))
	name.Set("metadata", string(metadata))
	if len(settings.Selector) > 0 {
		name.Set("selector", string(settings.Selector))
	}
	const path = "/nacos/v1/ns/service"
	_, err = c.Read(ctx, http.MethodPost, path, name)
	if _, refused := errors.AsType[*remote.StatusError](err); refused { // it is there already
		_, err = c.Read(ctx, http.MethodPut, path, name)
	}
	return err == nil, err
}
