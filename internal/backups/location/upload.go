package location

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // S3 defines Content-MD5
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// partSize is the memory that an upload needs. S3 requires at least 5 MiB, and allows 10,000 parts.
	partSize = 8 << 20
	// abortTimeout limits the attempt to abort a failed upload, which delays a shutdown.
	abortTimeout = 2 * time.Second
)

// partWriter cuts a stream into parts. The last part stays in buffer.
type partWriter struct {
	send   func(part []byte) error
	buffer []byte
}

func (w *partWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(w.buffer) == partSize {
			if err := w.send(w.buffer); err != nil {
				return len(p) - len(rest), err
			}
			w.buffer = w.buffer[:0]
		}
		n := min(len(rest), partSize-len(w.buffer))
		if len(w.buffer)+n > partSize/32 && cap(w.buffer) < partSize {
			w.buffer = append(make([]byte, 0, partSize), w.buffer...) // growing in steps would leave 30 MiB of garbage
		}
		w.buffer = append(w.buffer, rest[:n]...)
		rest = rest[n:]
	}
	return len(p), nil
}

// upload sends one file: in one request if it has one part, and otherwise as a multipart upload.
//
// Each request has a length, Content-MD5 and a signed SHA-256, which all stores accept. The higher
// level of the library would send aws-chunked bodies, which Alibaba OSS refuses.
type upload struct {
	*bucket
	name  string
	id    string // of the multipart upload; empty before its first part
	parts []minio.CompletePart
}

func (u *upload) key() string { return u.prefix + u.name }

func (u *upload) sendPart(ctx context.Context, part []byte) error {
	if u.id == "" {
		id, err := u.client.NewMultipartUpload(ctx, u.bucket.bucket, u.key(), minio.PutObjectOptions{})
		if err != nil {
			return u.explain("write", u.name, err)
		}
		u.id = id
	}
	number := len(u.parts) + 1
	md5Base64, sha256Hex := checksums(part)
	options := minio.PutObjectPartOptions{Md5Base64: md5Base64, Sha256Hex: sha256Hex, DisableContentSha256: true}
	stored, err := u.client.PutObjectPart(ctx, u.bucket.bucket, u.key(), u.id, number, bytes.NewReader(part), int64(len(part)), options)
	if err != nil {
		return u.explain("write", u.name, err)
	}
	u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
	return nil
}

// finish sends the last part, and makes the file appear.
func (u *upload) finish(ctx context.Context, last []byte) error {
	if u.id == "" {
		md5Base64, sha256Hex := checksums(last)
		options := minio.PutObjectOptions{DisableContentSha256: true}
		_, err := u.client.PutObject(ctx, u.bucket.bucket, u.key(), bytes.NewReader(last), int64(len(last)), md5Base64, sha256Hex, options)
		return u.explain("write", u.name, err)
	}
	if err := u.sendPart(ctx, last); err != nil {
		return err
	}
	_, err := u.client.CompleteMultipartUpload(ctx, u.bucket.bucket, u.key(), u.id, u.parts, minio.PutObjectOptions{})
	return u.explain("write", u.name, err)
}

// abort tries to delete the parts of a failed upload, even if ctx has ended.
func (u *upload) abort(ctx context.Context) {
	if u.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_ = u.client.AbortMultipartUpload(ctx, u.bucket.bucket, u.key(), u.id) // RemoveUnfinished tries again
}

func checksums(data []byte) (md5Base64, sha256Hex string) {
	md5Sum := md5.Sum(data) //nolint:gosec // see the import
	sha256Sum := sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(sha256Sum[:])
}
