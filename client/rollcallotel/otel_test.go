package rollcallotel_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/clienttest"
	"github.com/rollcall-registry/rollcall/client/rollcallotel"
)

// meter sums the recorded values. For histograms it counts them.
type meter struct {
	noop.Meter
	mu     sync.Mutex
	values map[string]int64
	broken string               // name of the instrument whose creation fails
	bounds map[string][]float64 // bucket boundaries of the histograms
}

func (m *meter) add(name string, n int64, set attribute.Set) {
	var labels []string
	for iter := set.Iter(); iter.Next(); {
		labels = append(labels, iter.Attribute().Value.String())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.values[strings.TrimPrefix(name, "rollcall.client.")+"{"+strings.Join(labels, ",")+"}"] += n
}

func (m *meter) fault(name string) error {
	if name == m.broken {
		return errors.New("no " + name)
	}
	return nil
}

type counter struct {
	noop.Int64Counter
	meter *meter
	name  string
}

func (c counter) Add(_ context.Context, n int64, o ...metric.AddOption) {
	c.meter.add(c.name, n, metric.NewAddConfig(o).Attributes())
}

func (m *meter) Int64Counter(name string, _ ...metric.Int64CounterOption) (metric.Int64Counter, error) {
	return counter{meter: m, name: name}, m.fault(name)
}

type upDown struct {
	noop.Int64UpDownCounter
	counter counter
}

func (u upDown) Add(ctx context.Context, n int64, o ...metric.AddOption) { u.counter.Add(ctx, n, o...) }

func (m *meter) Int64UpDownCounter(name string, _ ...metric.Int64UpDownCounterOption) (metric.Int64UpDownCounter, error) {
	return upDown{counter: counter{meter: m, name: name}}, m.fault(name)
}

type histogram struct {
	noop.Float64Histogram
	meter *meter
	name  string
}

func (h histogram) Record(_ context.Context, _ float64, o ...metric.RecordOption) {
	h.meter.add(h.name, 1, metric.NewRecordConfig(o).Attributes())
}

func (m *meter) Float64Histogram(name string, o ...metric.Float64HistogramOption) (metric.Float64Histogram, error) {
	if m.bounds != nil {
		m.bounds[name] = metric.NewFloat64HistogramConfig(o...).ExplicitBucketBoundaries()
	}
	return histogram{meter: m, name: name}, m.fault(name)
}

func TestMetrics(t *testing.T) {
	recorded := &meter{values: map[string]int64{}}
	r := clienttest.New()
	m, err := rollcallotel.New(recorded)
	if err != nil {
		t.Fatal(err)
	}
	c := r.Client(t, rollcall.WithMetrics(m))
	if _, err := c.Watch(t.Context(), rollcall.Service{Name: "orders"}); err != nil {
		t.Fatal(err)
	}
	r.Fail(rollcall.ErrForbidden)
	if _, err := c.Lookup(t.Context(), rollcall.Service{Name: "stock"}); err == nil {
		t.Fatal("Lookup succeeded, want an error")
	}
	m.Dropped("push_stale")
	value := func(name string) int64 {
		recorded.mu.Lock()
		defer recorded.mu.Unlock()
		return recorded.values[name]
	}
	check := func(name string, want int64) {
		t.Helper()
		if got := value(name); got != want {
			t.Errorf("%s is %d, want %d", name, got, want)
		}
	}
	for begun := time.Now(); value("update.duration{}") == 0 && time.Since(begun) < time.Minute; { // recorded just after Watch returns
		runtime.Gosched()
	}
	check("operation.duration{watch,ok}", 1)
	check("operation.duration{lookup,forbidden}", 1)
	check("update.duration{}", 1)
	check("dropped{push_stale}", 1)
	check("connects{grpc}", 1)
	check("connected{}", 1)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	check("connected{}", 0)
}

func TestFaults(t *testing.T) {
	if _, err := rollcallotel.New(&meter{broken: "rollcall.client.connected"}); err == nil {
		t.Error("no error although an instrument could not be created")
	}
}

// Durations are recorded in seconds. The default boundaries of OpenTelemetry (5, 10, 25 and
// so on) would put all of them into the first bucket.
func TestBucketsFitSeconds(t *testing.T) {
	recorded := &meter{bounds: make(map[string][]float64)}
	if _, err := rollcallotel.New(recorded); err != nil {
		t.Fatal(err)
	}
	if len(recorded.bounds) != 2 {
		t.Errorf("%d histograms, want 2", len(recorded.bounds))
	}
	for name, bounds := range recorded.bounds {
		if len(bounds) < 5 || bounds[0] > 0.001 || bounds[len(bounds)-1] < 1 {
			t.Errorf("%s has the boundaries %v, want them to cover 1 ms to 1 s", name, bounds)
		}
	}
}
