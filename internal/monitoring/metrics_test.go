package monitoring

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestBuildInfo(t *testing.T) {
	var text strings.Builder
	if _, err := NewMetrics("v1.2.3").Write(&text); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf("rollcall_build_info{goversion=%q,version=%q} 1\n", runtime.Version(), "v1.2.3")
	if !strings.Contains(text.String(), want) {
		t.Errorf("the metrics lack %s%s", want, &text)
	}
}
