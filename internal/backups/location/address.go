package location

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// address is a parsed URL of the form s3://BUCKET/PREFIX?endpoint=URL&region=NAME&style=path|host&sse=KIND&kms-key=ID.
type address struct {
	bucket string
	prefix string // empty, or with a slash at its end
	host   string // of the endpoint, with its port
	secure bool
	region string // if empty, the client asks the bucket
	// hostStyle puts the bucket into the host name instead of the path.
	hostStyle bool
	// sse is the kind of encryption that the store is asked for, or empty. kmsKey may name its key.
	sse, kmsKey string
}

const amazonEndpoint = "https://s3.amazonaws.com"

// The values of the option sse, as in the header x-amz-server-side-encryption.
const (
	sseStore = "AES256"
	sseKMS   = "aws:kms"
)

// The endpoints of Alibaba OSS, Tencent COS and Huawei OBS, with their region. All refuse requests in path style.
var (
	alibabaHost = regexp.MustCompile(`^(?:s3\.)?oss-([a-z0-9-]+?)(?:-internal)?\.aliyuncs\.com$`)
	tencentHost = regexp.MustCompile(`^cos(?:-internal)?\.([a-z0-9-]+)\.(?:myqcloud\.com|tencentcos\.cn)$`)
	huaweiHost  = regexp.MustCompile(`^obs\.([a-z0-9-]+)\.myhuaweicloud\.(?:com|eu)$`)
)

func parseAddress(text string, getenv func(string) string) (address, error) {
	var a address
	if strings.Contains(text, "@") {
		return a, errors.New("the URL must not contain credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead")
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "s3" || u.Host == "" || u.Fragment != "" {
		return a, errors.New("the URL is not valid; write s3://BUCKET/PREFIX. For a provider other than AWS, add ?endpoint=https://HOST")
	}
	if err := s3utils.CheckValidBucketNameStrict(u.Host); err != nil {
		return a, fmt.Errorf("%w; write s3://BUCKET/PREFIX?endpoint=https://HOST", err)
	}
	a.bucket = u.Host
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		a.prefix = prefix + "/"
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return a, errors.New("the options of the URL are not valid; separate them with &")
	}
	for name, values := range options {
		if !slices.Contains([]string{"endpoint", "region", "style", "sse", "kms-key"}, name) {
			return a, fmt.Errorf("the URL has the unknown option %.16q; the options are endpoint, region, style, sse and kms-key", name)
		}
		// An unset variable would send the backups and the signed requests to AWS, or end their encryption.
		protects := name == "endpoint" || name == "sse" || name == "kms-key"
		if protects && (len(slices.Compact(values)) > 1 || values[0] == "") {
			return a, fmt.Errorf("the option %s of the URL is empty or repeated; give it one value, or leave it out", name)
		}
	}
	a.sse = options.Get("sse")
	a.kmsKey = options.Get("kms-key")
	if a.sse != "" && a.sse != sseStore && a.sse != sseKMS {
		return a, fmt.Errorf("sse=%.16q is neither %s nor %s", a.sse, sseStore, sseKMS)
	}
	if a.kmsKey != "" && a.sse != sseKMS {
		return a, fmt.Errorf("the option kms-key needs sse=%s", sseKMS)
	}
	endpoint := cmp.Or(options.Get("endpoint"), getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"), amazonEndpoint)
	if err := a.setEndpoint(endpoint); err != nil {
		return a, err
	}
	hostRegion := regionOfHost(a.host)
	a.region = cmp.Or(options.Get("region"), hostRegion, getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"))
	switch style := options.Get("style"); style {
	case "":
		// The certificates of AWS do not cover buckets with a dot in their name.
		a.hostStyle = hostRegion != "" || a.isAmazon() && !strings.Contains(a.bucket, ".")
	case "host", "path":
		a.hostStyle = style == "host"
	default:
		return a, fmt.Errorf("the style %.16q is neither path nor host", style)
	}
	return a, nil
}

func (a *address) setEndpoint(endpoint string) error {
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return errors.New("the endpoint is not valid; write https://HOST or http://HOST:PORT, without a path")
	}
	a.host = strings.ToLower(u.Host)
	a.secure = u.Scheme == "https"
	// The consoles of these stores show the endpoint with the bucket in front.
	if host, found := strings.CutPrefix(a.host, a.bucket+"."); found && regionOfHost(host) != "" {
		a.host = host
	}
	return nil
}

// regionOfHost returns the region of an endpoint of Alibaba OSS, Tencent COS or Huawei OBS, or "" for other hosts.
func regionOfHost(host string) string {
	for _, pattern := range []*regexp.Regexp{alibabaHost, tencentHost, huaweiHost} {
		if match := pattern.FindStringSubmatch(host); match != nil {
			return match[1]
		}
	}
	return ""
}

func (a address) isAmazon() bool {
	return strings.HasSuffix(a.host, ".amazonaws.com") || strings.HasSuffix(a.host, ".amazonaws.com.cn")
}

func (a address) String() string {
	return strings.TrimSuffix("s3://"+a.bucket+"/"+a.prefix, "/")
}
