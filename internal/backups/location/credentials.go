package location

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// roleTimeout limits a request for the credentials of a role. Outside of AWS, nothing answers.
const roleTimeout = 5 * time.Second

var errNoCredentials = errors.New("there are no credentials for the bucket; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE")

// credentialSources returns the sources of credentials in the order in which the tools of AWS use them:
// environment variables, the credentials file, and the role of the pod, container or instance.
func credentialSources(a address, getenv func(string) string) []credentials.Provider {
	id := strings.TrimSpace(getenv("AWS_ACCESS_KEY_ID")) // a Secret that was made with echo ends in a line break
	secret := strings.TrimSpace(getenv("AWS_SECRET_ACCESS_KEY"))
	if id != "" || secret != "" {
		token := strings.TrimSpace(getenv("AWS_SESSION_TOKEN"))
		value := credentials.Value{AccessKeyID: id, SecretAccessKey: secret, SessionToken: token, SignerType: credentials.SignatureV4}
		return []credentials.Provider{&credentials.Static{Value: value}}
	}
	profile := cmp.Or(getenv("AWS_PROFILE"), "default")
	if path := getenv("AWS_SHARED_CREDENTIALS_FILE"); path != "" {
		return []credentials.Provider{&credentials.FileAWSCredentials{Filename: path, Profile: profile}}
	}
	var sources []credentials.Provider
	if home := cmp.Or(getenv("HOME"), getenv("USERPROFILE")); home != "" {
		path := filepath.Join(home, ".aws", "credentials")
		if _, err := os.Stat(path); err == nil {
			sources = append(sources, &credentials.FileAWSCredentials{Filename: path, Profile: profile})
		}
	}
	if mayHaveRole(a, getenv) {
		sources = append(sources, &credentials.IAM{Client: &http.Client{Timeout: roleTimeout}, Region: a.region})
	}
	return sources
}

// mayHaveRole reports whether AWS is asked for the credentials of a role. Other stores would not
// accept them.
func mayHaveRole(a address, getenv func(string) string) bool {
	named := cmp.Or(getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
	usesMetadata := !strings.EqualFold(getenv("AWS_EC2_METADATA_DISABLED"), "true")
	return a.isAmazon() && (named != "" || usesMetadata)
}

// credentialChain uses the first source that has credentials. The chain of the library would hide
// the errors of the sources and send anonymous requests.
type credentialChain struct {
	sources []credentials.Provider
	current credentials.Provider // the library serializes the calls
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	c.current = nil
	failure := errNoCredentials
	for _, source := range c.sources {
		value, err := source.RetrieveWithCredContext(cc)
		if err == nil && value.AccessKeyID != "" && value.SecretAccessKey != "" {
			c.current = source
			return value, nil
		}
		if err != nil {
			failure = fmt.Errorf("%w; %w", failure, withoutSecrets(source, err))
		}
	}
	return credentials.Value{}, failure
}

func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// withoutSecrets replaces the error of a credentials file, because its parser quotes lines.
func withoutSecrets(source credentials.Provider, err error) error {
	file, isFile := source.(*credentials.FileAWSCredentials)
	if _, unreadable := errors.AsType[*fs.PathError](err); !isFile || unreadable {
		return err
	}
	return fmt.Errorf("%s has no valid profile [%s] with aws_access_key_id and aws_secret_access_key", file.Filename, file.Profile)
}
