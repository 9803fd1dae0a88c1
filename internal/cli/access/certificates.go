package access

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/settings"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func CertificatesCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "certificates [add CERTIFICATE USER|delete CERTIFICATE]",
		Short: "List which client certificates stand for users, add or delete one",
		Long: `List the client certificates that stand for a user, add or delete one. Clients that
show such a certificate need no other login. CERTIFICATE is a PEM file, or the
subject of the certificate, such as 'CN=billing,O=Example'. Certificates with the
same subject stand for the same user, so a renewed one needs no change.`,
		Example: `  rollcall certificates add billing.pem billing
  rollcall certificates delete CN=billing`,
	}
	cmd.Args = verbs(cmd, map[string]int{"": 0, "add": 2, "delete": 1})
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if len(args) == 0 {
			return listCertificates(ctx, c)
		}
		subject, err := certificateSubject(args[1])
		if err != nil {
			return err
		}
		form := url.Values{"subject": {subject}}
		if args[0] == "delete" {
			return submitChange(ctx, c, http.MethodDelete, "/certificates", form, subject+" no longer stands for a user")
		}
		form.Set("user", args[2])
		return submitChange(ctx, c, http.MethodPost, "/certificates", form, subject+" stands for "+args[2])
	})
}

// certificateSubject returns the subject of the first certificate in a PEM file. A text with
// an equals sign is a subject already.
func certificateSubject(text string) (string, error) {
	if strings.Contains(text, "=") {
		return text, nil
	}
	content, err := settings.ReadText(text)
	if err != nil {
		return "", fmt.Errorf("certificate: %w", err)
	}
	block, _ := pem.Decode(content)
	if block == nil || block.Type != "CERTIFICATE" {
		return "", fmt.Errorf("certificate: %s holds no certificate in PEM", text)
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return "", fmt.Errorf("certificate: %s: %w", text, err)
	}
	return certificate.Subject.String(), nil
}

func listCertificates(ctx context.Context, c *remote.Client) error {
	var list opsv1.Certificates
	if err := c.Get(ctx, "/certificates", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "CERTIFICATE", "USER")
		for _, certificate := range list.Certificates {
			table.Row(w, certificate.Subject, certificate.User)
		}
	})
}
