package grpcv2

import (
	"errors"
	"testing"
)

// The target of every call is decoded while login is on.
func TestDecodeTargetAllocatesNothing(t *testing.T) {
	body := []byte(`{"headers":{},"serviceName":"s","instance":{"metadata":{"dubbo.endpoints":"[{\"port\":20880}]"}}}`)
	if n := testing.AllocsPerRun(10, func() { _, _ = DecodeTarget(body) }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}

func TestDecodeTarget(t *testing.T) {
	got, err := DecodeTarget([]byte(`{"headers":{"accessToken":"t"},"namespace":"n","serviceName":"s","groupName":"g","instance":{"serviceName":"other"},"groupKeyPattern":"n>>g>>*"}`))
	if err != nil || got.Namespace != "n" || got.Name.Value != "s" || got.Group.Value != "g" || got.Pattern != "n>>g>>*" || got.Headers["accessToken"] != "t" {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := DecodeTarget([]byte(`{}`)); err != nil || got.Headers != nil || got.Name.Given {
		t.Errorf("empty body: got %+v, %v", got, err)
	}
	if _, err := DecodeTarget([]byte(`null`)); !errors.Is(err, ErrNull) {
		t.Errorf("null: got %v", err)
	}
	if _, err := DecodeTarget([]byte(`{"headers":[]}`)); err == nil {
		t.Error("headers that are an array were accepted")
	}
}

// FuzzDecodeService checks that both decoders find the same service.
func FuzzDecodeService(f *testing.F) {
	f.Add([]byte(`{"headers":{"a":"b"},"namespace":"n","serviceName":"s","groupName":"g","instance":{"serviceName":"other"}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		got, err := DecodeService(body)
		if want, targetErr := DecodeTarget(body); targetErr == nil && (err != nil || got != want.Service) {
			t.Errorf("got %+v, %v; want %+v", got, err, want.Service)
		}
	})
}
