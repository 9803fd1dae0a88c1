package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/configs"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

var (
	errUnsettled = errors.New("the configurations could not be read at one moment, so their change waits")
	errNoConfig  = errors.New("it does not exist")
	errEncrypted = errors.New("it is encrypted by a plugin of Nacos")
)

// config is a configuration that the template uses. It has a connection of its own, and a goroutine that follows it.
type config struct {
	key      configs.Key
	client   *configs.Client
	stop     context.CancelFunc
	answered chan struct{} // closed after the first attempt to read it

	// Only passes use these fields.
	accepted configs.Config // the version that the program has
	parsed   configs.Config // the version of keys
	keys     *syntax.File

	// job.mu guards the following fields.
	latest configs.Config // the last usable version that the follower has read
	err    error          // why there is no later one
}

// parseConfigName reads DATAID, GROUP/DATAID, GROUP@@DATAID or NAMESPACE/GROUP/DATAID.
func parseConfigName(name string) (configs.Key, error) {
	key := configs.Key{Group: remote.DefaultGroup}
	parts := strings.Split(strings.Replace(name, "@@", "/", 1), "/")
	fields := []*string{&key.Namespace, &key.Group, &key.DataID}
	if len(parts) > len(fields) || slices.Contains(parts, "") {
		return key, fmt.Errorf("%q is not the name of a configuration; write DATAID, GROUP/DATAID or NAMESPACE/GROUP/DATAID", name)
	}
	for i, field := range fields[len(fields)-len(parts):] {
		*field = parts[i]
	}
	return key, nil
}

// config returns the content of a configuration. It is never executed as a template.
func (v *view) config(name string) (string, error) {
	_, version, err := v.version(name)
	return version.Content, err
}

// key returns the value of a key in YAML or properties.
func (v *view) key(name, key string) (string, error) {
	c, version, err := v.version(name)
	if err != nil || v.isLenient {
		return "", err
	}
	if c.parsed != version {
		keys, err := keyedit.Content{DataID: c.key.DataID, Type: version.Type, Text: version.Content}.Read()
		if err != nil {
			return "", fmt.Errorf("configuration %s: %w", name, err)
		}
		c.parsed, c.keys = version, keys
	}
	value, err := c.keys.Get(key)
	if err != nil {
		return "", fmt.Errorf("configuration %s: %w", name, err)
	}
	return value.Text, nil
}

// version returns a configuration, and its version in v.
func (v *view) version(name string) (c *config, version configs.Config, err error) {
	key, err := parseConfigName(name)
	if err != nil {
		return nil, version, err
	}
	if key.Namespace, err = v.namespaceID(v.ctx, key.Namespace); err != nil {
		return nil, version, err
	}
	c = v.configs[key]
	if c == nil {
		if c, err = v.follow(v.ctx, key, name); err != nil {
			return nil, version, err
		}
		v.configs[key] = c
	}
	if version, ok := v.versions[c]; ok {
		return c, version, nil
	}
	select {
	case <-c.answered:
	case <-v.ctx.Done():
		return nil, version, context.Cause(v.ctx)
	}
	v.mu.Lock()
	version, err = cmp.Or(v.reread[c], c.latest), c.err
	v.mu.Unlock()
	if v.withOldConfigs && c.accepted.Exists() {
		version = c.accepted
	}
	v.versions[c] = version
	if version.Exists() || v.isLenient {
		return c, version, nil
	}
	err = fmt.Errorf("configuration %s: %w", name, v.client.WithConfigAdvice(v.ctx, opsv1.ConfigKey(c.key), err))
	if v.template.Name() == configTemplate { // it has no line to name
		v.missing = err
	}
	return nil, version, err
}

// readAgain reads the configurations of v once more, and reports whether v has what the server had at one moment. Otherwise v may
// have half of an atomic change, such as a new certificate with the old key. Each version was current both before and after the
// moment at which this round began, because a read sees every acknowledged write.
func (v *view) readAgain() (isWhole bool, err error) {
	all := slices.Collect(maps.Keys(v.versions))
	if len(all) < 2 || v.withOldConfigs || !slices.ContainsFunc(all, func(c *config) bool { return c.accepted.MD5 != v.versions[c].MD5 }) {
		return true, nil
	}
	ctx, cancel := v.client.RequestContext(v.ctx)
	defer cancel()
	found, errs := make([]configs.Config, len(all)), make([]error, len(all))
	var reading sync.WaitGroup
	for i, c := range all {
		reading.Go(func() { found[i], errs[i] = c.client.Get(ctx, c.key) })
	}
	reading.Wait()
	isWhole = true
	for i, c := range all {
		switch err := errs[i]; {
		case err == nil && checkUsable(found[i]) == nil:
			isWhole = isWhole && found[i].MD5 == v.versions[c].MD5
			v.reread[c] = found[i]
		case err != nil && !errors.Is(err, rollcall.ErrNotFound) && !errors.Is(err, rollcall.ErrForbidden):
			return false, err
		default: // its last version stays, and its follower says why
			v.reread[c] = v.versions[c]
		}
	}
	return isWhole, nil
}

// isAheadOfFollowers reports whether a pass has read a version that its follower has not. If that version is taken back at once,
// the follower asks for no pass.
func (r *renderer) isAheadOfFollowers() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.configs {
		if c.accepted.MD5 != c.latest.MD5 {
			return true
		}
	}
	return false
}

// refusedConfig returns the first configuration of which v has a version that is to replace one of the program, or nil.
func (v *view) refusedConfig() *config {
	return v.firstConfig(func(c *config) bool {
		version, isUsed := v.versions[c]
		return isUsed && c.accepted.Exists() && c.accepted.MD5 != version.MD5
	})
}

// firstConfig returns the first configuration by name that passes a test, or nil.
func (r *renderer) firstConfig(test func(*config) bool) (first *config) {
	for _, c := range r.configs {
		if test(c) && (first == nil || c.key.String() < first.key.String()) {
			first = c
		}
	}
	return first
}

// follow begins to follow a configuration. Each version asks for a pass, whose outcome the server is told.
func (r *renderer) follow(ctx context.Context, key configs.Key, name string) (*config, error) {
	client, err := configs.New(append(r.options, rollcall.WithNamespace(key.Namespace))...)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	c := &config{key: key, client: client, stop: stop, answered: make(chan struct{})}
	answer := sync.OnceFunc(func() { close(c.answered) })
	// store records a version or, with a zero one, only an error or its end.
	store := func(version configs.Config, err error) {
		r.mu.Lock()
		isInUse, wasFine := c.latest.Exists(), c.err == nil
		if version.Exists() {
			c.latest = version
		}
		if err != nil || c.latest.Exists() {
			c.err = err
		}
		r.mu.Unlock()
		r.noteError(err)
		answer()
		if !isInUse { // the template fails with the error
			return
		}
		r.warn("configuration "+name, err)
		if wasFine != (err == nil) {
			r.request()
		}
	}
	status := func(err error) { store(configs.Config{}, err) }
	apply := func(version configs.Config) error {
		if err := checkUsable(version); err != nil {
			status(err)
			return err
		}
		store(version, nil)
		return r.awaitVerdict(ctx)
	}
	r.running.Go(func() {
		defer client.Close()
		if err := client.Follow(ctx, key, apply, status); ctx.Err() == nil {
			status(err)
		}
		<-ctx.Done() // passes use the client
	})
	return c, nil
}

// awaitVerdict waits for a pass that has tried the latest versions, and returns its error.
func (r *renderer) awaitVerdict(ctx context.Context) error {
	for {
		o, err := r.await(ctx)
		if err != nil {
			return err
		}
		if !errors.Is(o.configsErr, errUnsettled) {
			return o.configsErr
		}
		sleep.For(ctx, retryPause)
	}
}

func checkUsable(version configs.Config) error {
	switch {
	case !version.Exists():
		return errNoConfig
	case version.DataKey != "":
		return errEncrypted
	}
	return nil
}
