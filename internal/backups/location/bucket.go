package location

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
)

const (
	// stallTimeout ends a request on whose connection no byte has moved for so long. A limit for the
	// whole request would depend on the size of the file and the speed of the link. Some stores are silent
	// while they join the parts of a large file.
	stallTimeout = time.Minute
	// attempts is how often a request is sent if the network or the store fails.
	attempts = 3
	// maxListed limits the memory of a list.
	maxListed = 200_000
)

// bucket is a [Store] below a prefix of an S3-compatible bucket.
type bucket struct {
	address
	client     *minio.Core
	transport  *http.Transport
	putOptions minio.PutObjectOptions
}

func newBucket(a address, getenv func(string) string) (*bucket, error) {
	transport := &http.Transport{
		Proxy:              http.ProxyFromEnvironment,
		DialContext:        dialWithStallTimeout(stallTimeout),
		IdleConnTimeout:    stallTimeout / 2,
		DisableCompression: true, // checksums cover the stored bytes
	}
	return newBucketWithTransport(a, getenv, transport)
}

func newBucketWithTransport(a address, getenv func(string) string, transport *http.Transport) (*bucket, error) {
	lookup := minio.BucketLookupPath
	if a.hostStyle {
		lookup = minio.BucketLookupDNS
	}
	client, err := minio.NewCore(a.host, &minio.Options{
		Creds:  credentials.New(&credentialChain{sources: credentialSources(a, getenv)}),
		Secure: a.secure, Region: a.region, BucketLookup: lookup, Transport: checkedLists{transport}, MaxRetries: attempts,
	})
	if err != nil {
		return nil, fmt.Errorf("the endpoint is not valid: %w", err)
	}
	// By default the library replaces each host of AWS with its dual-stack twin, which private DNS and
	// lists of allowed hosts often lack.
	client.SetS3EnableDualstack(strings.Contains(a.host, ".dualstack."))
	b := &bucket{address: a, client: client, transport: transport, putOptions: minio.PutObjectOptions{DisableContentSha256: true}}
	switch a.sse {
	case sseStore:
		b.putOptions.ServerSideEncryption = encrypt.NewSSE()
	case sseKMS:
		b.putOptions.ServerSideEncryption, err = encrypt.NewSSEKMS(a.kmsKey, nil)
	}
	return b, err
}

func (b *bucket) Close() { b.transport.CloseIdleConnections() }

func (b *bucket) List(ctx context.Context, prefix string) ([]File, error) {
	var files []File
	options := minio.ListObjectsOptions{Prefix: b.prefix + prefix, FetchOwner: new(false)}
	for object := range b.client.ListObjectsIter(ctx, b.bucket, options) {
		if object.Err != nil {
			return nil, b.explain("list", "", object.Err)
		}
		if len(files) == maxListed {
			return nil, fmt.Errorf("list %s: it has more than %d files; use a separate prefix for the backups", b, maxListed)
		}
		if name := strings.TrimPrefix(object.Key, b.prefix); !strings.Contains(name, "/") {
			files = append(files, File{Name: name, Size: object.Size, Modified: object.LastModified})
		}
	}
	return files, ctx.Err() // the library ends a cancelled list without an error
}

func (b *bucket) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{bucket: b, name: name}
	parts := &partWriter{last: newPart(nil), send: func(p *part) error { return u.sendPart(ctx, p) }}
	err := write(parts)
	if err == nil {
		err = u.finish(ctx, parts.last)
	}
	if err != nil {
		u.abort(ctx)
	}
	return err
}

func (b *bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, _, err := b.client.GetObject(ctx, b.bucket, b.prefix+name, minio.GetObjectOptions{})
	return body, b.explain("read", name, err)
}

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.explain("remove", name, b.client.RemoveObject(ctx, b.bucket, b.prefix+name, minio.RemoveObjectOptions{}))
}

// RemoveUnfinished aborts multipart uploads. Their parts are in no list of files, but are billed.
func (b *bucket) RemoveUnfinished(ctx context.Context, match func(name string) bool) error {
	const page = 1000 // the next call gets the rest
	list, err := b.client.ListMultipartUploads(ctx, b.bucket, b.prefix, "", "", "/", page)
	if err != nil {
		return b.explain("list the unfinished uploads of", "", err)
	}
	for _, unfinished := range list.Uploads {
		name, isBelow := strings.CutPrefix(unfinished.Key, b.prefix)
		if !isBelow || !match(name) {
			continue
		}
		if err := b.client.AbortMultipartUpload(ctx, b.bucket, unfinished.Key, unfinished.UploadID); err != nil {
			return b.explain("abort the upload of", name, err)
		}
	}
	return nil
}

// explain adds the action, the file and advice to an error of the client. It returns nil for nil.
func (b *bucket) explain(action, name string, err error) error {
	if err == nil {
		return nil
	}
	subject := strings.TrimSuffix(b.String()+"/"+name, "/")
	if answer, ok := errors.AsType[minio.ErrorResponse](err); ok && answer.StatusCode != 0 {
		return fmt.Errorf("%s %s: %s answered %d %.64s: %s", action, subject, b.host, answer.StatusCode, answer.Code, b.adviceFor(action, answer))
	}
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Timeout() { // of a dial, too
		return fmt.Errorf("%s %s: %s did not answer in time", action, subject, b.host)
	}
	if request, ok := errors.AsType[*url.Error](err); ok && !errors.Is(err, errNoCredentials) {
		err = request.Err // without the long URL
	}
	return fmt.Errorf("%s %s: %w", action, subject, err)
}

// adviceFor says what to do about a refusal. It replaces the messages about credentials, in which
// some stores repeat them.
func (b *bucket) adviceFor(action string, answer minio.ErrorResponse) string {
	message := fmt.Sprintf("%.500s", strings.Join(strings.Fields(answer.Message), " "))
	switch answer.Code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken":
		return "check the access key and its secret"
	case "AccessDenied":
		if message == "" {
			return b.adviceForDenial(action, message)
		}
		return strings.TrimSuffix(message, ".") + "; " + b.adviceForDenial(action, message)
	case "NoSuchBucket":
		return "create the bucket first"
	case "RequestTimeTooSkewed":
		return "correct the clock of this machine"
	case "PathStyleDomainForbidden", "SecondLevelDomainForbidden", "VirtualHostDomainRequired":
		return "add style=host to the options of the URL"
	case "PublicEndpointForbidden":
		return "this account may not use the public endpoint; use the internal one, such as endpoint=https://s3.oss-cn-hangzhou-internal.aliyuncs.com"
	case "NoSuchKey":
		if action == "list" {
			return "the endpoint seems to include the bucket name. For the host NAME.DOMAIN, write s3://NAME/PREFIX?endpoint=https://DOMAIN&style=host"
		}
	}
	return message
}

// adviceForDenial names the permissions that may be missing. message is that of the store.
func (b *bucket) adviceForDenial(action, message string) string {
	const forKMS = "kms:GenerateDataKey and kms:Decrypt for the KMS key"
	switch {
	case strings.Contains(message, "kms:"):
		return "allow " + forKMS
	case action != "write":
		return "check the access key, and that it may list, read, write and delete objects"
	case b.sse == sseKMS:
		return "check that the access key may write objects, and has " + forKMS
	case b.sse == "":
		return "check that the access key may write objects. If the bucket requires server-side encryption, add sse=AES256 or sse=aws:kms to the options of the URL"
	default:
		return "check that the access key may write objects, and that the bucket allows sse=" + b.sse
	}
}

// dialWithStallTimeout returns a dialer whose connections fail after the timeout without progress.
func dialWithStallTimeout(timeout time.Duration) func(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: timeout}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return stallConn{conn, timeout}, nil
	}
}

// stallConn extends both deadlines with each call, because the read of an answer is already
// waiting while the request is written.
type stallConn struct {
	net.Conn
	timeout time.Duration
}

func (c stallConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // fails only if Read does
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // fails only if Write does
	return c.Conn.Write(p)
}
