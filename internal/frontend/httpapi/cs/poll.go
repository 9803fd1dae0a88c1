package cs

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
)

// The separators in probes and their answers.
const (
	fieldEnd = "\x02"
	entryEnd = "\x01"
)

const (
	// A poll is answered pollMargin before the client gives up. As in Nacos it waits for at
	// least minWait.
	pollMargin = 500 * time.Millisecond
	minWait    = 10 * time.Second
	maxWait    = 10 * time.Minute
	// maxEntry is the length of the longest valid entry of a probe, in bytes.
	maxEntry = 4*(256+128+128) + 64
)

// parseProbe decodes the field Listening-Configs. The keys share no memory with it.
func parseProbe(probe string, limit int) ([]configs.Known, error) {
	invalid := modern.InvalidParameter("invalid probeModify")
	if strings.Contains(probe, "%") { // some clients encode it twice
		if again, err := url.QueryUnescape(probe); err == nil {
			probe = again
		}
	}
	count := strings.Count(probe, entryEnd)
	if count > limit {
		return nil, modern.InvalidParameter(fmt.Sprintf("invalid probeModify: it has %d keys, and the limit is %d (configs.max-client-listens)", count, limit))
	} else if isBlank(probe) {
		return nil, invalid
	}
	keys := make([]configs.Known, count)
	for i := range keys { // as in Nacos, a last entry without its end is ignored
		var entry string
		entry, probe, _ = strings.Cut(probe, entryEnd)
		if n := strings.Count(entry, fieldEnd); n < 2 || n > 3 || len(entry) > maxEntry {
			return nil, invalid
		}
		key := &keys[i].Key
		key.DataID, entry, _ = strings.Cut(strings.Clone(entry), fieldEnd)
		key.Group, entry, _ = strings.Cut(entry, fieldEnd)
		entry, key.Namespace, _ = strings.Cut(entry, fieldEnd)
		if entry != "null" { // how some SDKs write the MD5 of a missing configuration
			keys[i].MD5 = catalog.ParseMD5(entry)
		}
	}
	return keys, nil
}

// encodeChanged returns the keys as the answer to a probe.
func encodeChanged(keys []catalog.Key) string {
	var b strings.Builder
	for _, key := range keys {
		b.WriteString(key.DataID + fieldEnd + key.Group)
		if key.Namespace != "" {
			b.WriteString(fieldEnd + key.Namespace)
		}
		b.WriteString(entryEnd)
	}
	return url.QueryEscape(b.String())
}

// waitTime returns how long a poll with the header Long-Pulling-Timeout waits.
func waitTime(timeout string) (time.Duration, error) {
	millis, err := strconv.ParseInt(timeout, 10, 64)
	if err != nil {
		return 0, modern.InvalidParameter(fmt.Sprintf("the header Long-Pulling-Timeout is %.40q; give a number of milliseconds", timeout))
	}
	return max(time.Duration(min(max(millis, 0), maxWait.Milliseconds()))*time.Millisecond-pollMargin, minWait), nil
}

// poll answers with the keys of a probe whose content has changed, and waits if there are none.
func (c call) poll() error {
	x := c.x
	keys, err := parseProbe(c.param("Listening-Configs"), c.Store.Config().MaxClientListens)
	if err != nil {
		return err
	}
	longest, err := c.longestWait()
	if err != nil {
		return err
	}
	client := c.reader()
	client.Program = x.UserAgent()
	client.Opener = x.Caller()
	asSent := c.resolveNulls(keys)
	keys, forbidden := c.splitForbidden(keys, &client)
	if len(forbidden) > 0 {
		end := c.Store.RefusePoll(client, forbidden)
		defer end()
	}

	var changed []catalog.Key
	wait := func(ctx context.Context) {
		probe := keys
		keys = nil // so that their memory is free while the poll waits
		changed, err = c.Store.Poll(ctx, client, probe, longest)
	}
	if longest == 0 {
		wait(x.Context())
	} else if full := x.LongPoll(wait); full != nil {
		err = full
	}
	if err != nil { // a limit of this server; the client tries another one
		x.SetHeader("Retry-After", "2")
		return &modern.Fault{Status: 503, Code: modern.ServerError, Data: "the poll is refused: " + err.Error()}
	}
	c.sendChanged(changed, asSent)
	return nil
}

// noteRefusedPoll shows the keys of a poll without valid credentials as refused listens.
func (c call) noteRefusedPoll() {
	keys, err := parseProbe(c.param("Listening-Configs"), c.Store.Config().MaxClientListens)
	if err != nil {
		return
	}
	client := c.reader()
	client.Program = c.x.UserAgent()
	c.resolveNulls(keys)
	end := c.Store.RefusePoll(client, keys)
	end()
}

// timeoutHeader has the time after which the client gives up a poll, in milliseconds.
const timeoutHeader = "Long-Pulling-Timeout"

// longestWait returns how long a poll may wait, or 0 if the client wants an answer at once.
func (c call) longestWait() (time.Duration, error) {
	timeout := c.x.Header(timeoutHeader)
	if timeout == "" || strings.EqualFold(c.x.Header("Long-Pulling-Timeout-No-Hangup"), "true") {
		return 0, nil
	}
	return waitTime(timeout)
}

// sendChanged answers a poll with the changed keys, as the client has sent them.
func (c call) sendChanged(changed []catalog.Key, asSent map[catalog.Key]catalog.Key) {
	rights := c.x.Caller().Rights() // they may have ended while the poll waited
	changed = slices.DeleteFunc(changed, func(key catalog.Key) bool { return !rights.Allow(auth.Read, resource(key)) })
	for i, key := range changed {
		if sent, resolved := asSent[key]; resolved {
			changed[i] = sent
		}
	}
	c.noCache()
	body := ""
	if c.x.Header(timeoutHeader) == "" {
		c.setProbeHeaders(changed)
	} else if len(changed) > 0 {
		body = encodeChanged(changed) + "\n"
	}
	c.x.AnswerString(200, typeJSON, body)
}

// resolveNulls applies [call.resolveNull] to keys, so that a poll agrees with a read. It returns the
// original of each key that it has changed.
func (c call) resolveNulls(keys []configs.Known) (asSent map[catalog.Key]catalog.Key) {
	for i := range keys {
		sent := keys[i].Key
		keys[i].Key = c.resolveNull(sent)
		if keys[i].Key == sent {
			continue
		}
		if asSent == nil {
			asSent = map[catalog.Key]catalog.Key{}
		}
		asSent[keys[i].Key] = sent
	}
	return asSent
}

// splitForbidden separates the keys that the caller may not read, so that they count as unchanged.
// Those that exist are reported to operators.
func (c call) splitForbidden(keys []configs.Known, client *catalog.Client) (allowed, forbidden []configs.Known) {
	rights := c.x.Caller().Rights()
	reported := false
	noted := ""
	allowed = slices.DeleteFunc(keys, func(h configs.Known) bool {
		if r := resource(h.Key); rights.Allow(auth.Read, r) {
			if r.Namespace != noted {
				noted = r.Namespace
				c.x.NoteAnonymous(noted)
			}
			return false
		}
		forbidden = append(forbidden, h)
		if c.Store.Peek(h.Key).Exists() {
			c.Store.NoteRefusal(h.Key, client)
			if !reported {
				c.x.Caller().Report(c.cause("listen"), auth.Read, resource(h.Key))
				reported = true
			}
		}
		return true
	})
	return allowed, forbidden
}

// setProbeHeaders answers a poll without a timeout, as the predecessor of Nacos made them.
func (c call) setProbeHeaders(changed []catalog.Key) {
	var old strings.Builder
	for _, key := range changed {
		old.WriteString(key.DataID + ":" + key.Group + ";")
	}
	c.x.SetHeader("Probe-Modify-Response", old.String())
	c.x.SetHeader("Probe-Modify-Response-New", encodeChanged(changed))
}
