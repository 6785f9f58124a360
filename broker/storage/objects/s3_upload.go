package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

const contentType = "application/octet-stream"

// checksum returns the Content-MD5 header of a body.
func checksum(body []byte) *string {
	sum := md5.Sum(body)
	return new(base64.StdEncoding.EncodeToString(sum[:]))
}

// upload writes an object. If the server supports that, an existing object is not replaced.
func (s *s3Store) upload(ctx context.Context, key string, r io.Reader, size int64) error {
	if size > partSize {
		return s.uploadInParts(ctx, key, r, size)
	}
	b, err := io.ReadAll(io.LimitReader(r, size+1))
	if err != nil {
		return err
	}
	if int64(len(b)) != size {
		return fmt.Errorf("read %d bytes from the source, expected %d", len(b), size)
	}
	return s.ifAbsent(putObject, func(condition ...requestOption) error {
		_, err := s.client(ctx).PutObject(ctx, &s3.PutObjectInput{Bucket: &s.Bucket, Key: &key, Body: bytes.NewReader(b),
			ContentType: new(contentType), ContentMD5: checksum(b)}, condition...)
		return err
	})
}

// uploadInParts makes the requests of a multipart upload itself. If the server rejects the condition, the last request can
// then be repeated without reading r again.
func (s *s3Store) uploadInParts(ctx context.Context, key string, r io.Reader, size int64) error {
	var started *s3.CreateMultipartUploadOutput
	err := s.ifAbsent(startUpload, func(condition ...requestOption) (err error) {
		request := &s3.CreateMultipartUploadInput{Bucket: &s.Bucket, Key: &key, ContentType: new(contentType)}
		started, err = s.client(ctx).CreateMultipartUpload(ctx, request, condition...)
		return err
	})
	if err != nil {
		return err
	}
	parts, err := s.putParts(ctx, key, started.UploadId, r, size)
	if err == nil {
		err = s.ifAbsent(completeUpload, func(condition ...requestOption) error {
			_, err := s.client(ctx).CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &s.Bucket, Key: &key,
				UploadId: started.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts}}, condition...)
			return err
		})
	}
	if err != nil {
		s.abort(ctx, key, started.UploadId)
	}
	return err
}

// abort deletes the parts of a failed upload, even if ctx has ended. It may fail, because leftover parts only take up space.
func (s *s3Store) abort(ctx context.Context, key string, id *string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_, _ = s.client(ctx).AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &s.Bucket, Key: &key, UploadId: id})
}

func (s *s3Store) putParts(ctx context.Context, key string, id *string, r io.Reader, size int64) ([]types.CompletedPart, error) {
	var parts []types.CompletedPart
	buffer := make([]byte, partSize)
	for done := int64(0); done < size; done += partSize {
		b, number := buffer[:min(partSize, size-done)], int32(len(parts)+1)
		if n, err := io.ReadFull(r, b); err != nil {
			return nil, fmt.Errorf("read %d bytes from the source, expected %d: %w", done+int64(n), size, err)
		}
		part, err := s.client(ctx).UploadPart(ctx, &s3.UploadPartInput{Bucket: &s.Bucket, Key: &key, UploadId: id,
			PartNumber: &number, Body: bytes.NewReader(b), ContentMD5: checksum(b)})
		if err != nil {
			return nil, err
		}
		parts = append(parts, types.CompletedPart{PartNumber: &number, ETag: part.ETag})
	}
	// A source may report a failed verification only at its end.
	extra, err := io.ReadAll(io.LimitReader(r, 1))
	if len(extra) > 0 {
		return nil, fmt.Errorf("the source has more than the expected %d bytes", size)
	}
	return parts, err
}
