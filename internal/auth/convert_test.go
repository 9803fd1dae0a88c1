package auth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// mixedLog is the log of a cluster that has a member of v1.4.
type mixedLog struct{ directLog }

func (l mixedLog) Propose(ctx context.Context, data []byte) (any, error) {
	name := command.Name(data)
	if name == "auth/convert" || name == "auth/record" {
		return nil, errors.New("a member does not know " + name)
	}
	return l.directLog.Propose(ctx, data)
}

const longCreator = "somebody-with-a-name-that-is-longer-than-an-entry-has-room-for"

// work leaves facts of each kind.
func (o admins) work() {
	o.Helper()
	ctx := o.Context()
	apply(o, o.Directory, &CreateUser{Name: longCreator, Hash: "h", Admin: true})
	o.token(longCreator, "ci", "stage:*:*")
	o.token("bob", "gone", "*")
	o.must(o.DeleteToken(ctx, by("root"), "gone"))
	again := Permission{Role: "dev", Resource: "stage:*:*", Action: "w"}
	o.must(o.AddPermission(ctx, by("root"), again))
	o.must(o.AddPermission(ctx, by("root"), Permission{Role: "dev", Resource: "stage:*:*", Action: "r"}))
	o.must(o.RetireNamespace(ctx, by("root"), "stage"))
	o.must(o.DropPermission(ctx, by("root"), again))
	o.must(o.AddPermission(ctx, by("root"), again))
}

// wantFacts expects the facts of [admins.work], in the form of v1.4 or in their own fields.
func (o admins) wantFacts(areConverted bool) {
	o.Helper()
	o.wantTokens("ci of " + longCreator)
	doc := o.document()
	var leftOvers []string
	for _, h := range o.leftOversIn(doc, "stage") {
		leftOvers = append(leftOvers, h.describe(doc))
	}
	if want := []string{"dev (eve) r stage:*:*", "token:ci rw stage:*:*"}; !slices.Equal(leftOvers, want) {
		o.Errorf("got the left-overs %q, want %q", leftOvers, want)
	}
	owners := doc.converted().FormerOwners
	if len(owners) != 1 {
		o.Fatalf("got the former owners %v", owners)
	}
	if owner, _ := o.formerOwner(owners[0].Fingerprint); owner != "token:gone" {
		o.Errorf("got the former owner %q", owner)
	}
	text := snapshot(o, o.Directory)
	for _, field := range []string{`"converted"`, `"creator"`, `"formerOwners"`, `"leftOvers"`} {
		if strings.Contains(text, field) != areConverted {
			o.Errorf("want %s only after the conversion: %s", field, text)
		}
	}
	if areConverted && len(doc.Revoked) != 2 {
		o.Errorf("got the revocations %q, want a token and a permission", doc.Revoked)
	}
}

// newSite returns accounts that are converted, or have a member of v1.4.
func newSite(t *testing.T, isConverted bool) admins {
	o := newAdmins(t)
	if !isConverted {
		o.log = mixedLog{directLog{o.Directory}}
	}
	o.convert(t.Context())
	return o
}

func TestConversion(t *testing.T) {
	o := newSite(t, false)
	o.work()
	o.wantFacts(false)
	for range 2 {
		apply(t, o.Directory, &Convert{})
		o.wantFacts(true)
	}
}

func TestConversionOvertakesAChange(t *testing.T) {
	for at := range 24 {
		o := newAdmins(t)
		o.log = mixedUntilConverted{&overtakenLog{directLog{o.Directory}, at, func() { apply(t, o.Directory, &Convert{}) }}}
		o.work()
		apply(t, o.Directory, &Convert{})
		o.wantTokens("ci of " + longCreator)
		if doc := o.document(); len(doc.LeftOvers) != 2 {
			t.Errorf("converted before command %d: got the left-overs %v", at, doc.LeftOvers)
		}
	}
}

// mixedUntilConverted leaves the conversion to another member.
type mixedUntilConverted struct{ *overtakenLog }

func (l mixedUntilConverted) Propose(ctx context.Context, data []byte) (any, error) {
	if command.Name(data) == "auth/convert" {
		return nil, errors.New("not yet")
	}
	return l.overtakenLog.Propose(ctx, data)
}

func TestFactsCrossFormats(t *testing.T) {
	for _, isSourceConverted := range []bool{false, true} {
		for _, isTargetConverted := range []bool{false, true} {
			t.Run(fmt.Sprint(isSourceConverted, isTargetConverted), func(t *testing.T) {
				source := newSite(t, isSourceConverted)
				source.work()

				sent, err := json.Marshal(source.Shared())
				source.must(err)
				var copied Shared
				source.must(json.Unmarshal(sent, &copied))
				follower := newSite(t, isTargetConverted)
				follower.Follow(&copied, "root")
				follower.wantFacts(isTargetConverted)

				restored := newSite(t, isTargetConverted)
				backup, err := readDocument(strings.NewReader(snapshot(t, source.Directory)))
				source.must(err)
				restored.replace(*backup.encodedLike(restored.document()), nil)
				restored.wantFacts(isTargetConverted)
			})
		}
	}
}

func TestNewTokensRemoveNoRevocation(t *testing.T) {
	o := newAdmins(t)
	o.token("bob", "kept", "*")
	o.token("bob", "leaked", "*")
	leaked := o.document().Tokens[1].fingerprint()
	o.must(o.DeleteToken(t.Context(), by("root"), "leaked"))
	fill := func(from, n int) {
		c := &Revoke{}
		for i := range n {
			c.Fingerprints = append(c.Fingerprints, strconv.Itoa(from+i))
		}
		o.must(o.Apply(c))
	}
	fill(0, maxRevoked-4)
	for range 3 {
		o.token("root", "job", "*")
		o.must(o.DeleteToken(t.Context(), by("root"), "job"))
	}
	o.token("root", "new", "*")
	if !slices.Contains(o.document().Revoked, leaked) || !slices.Contains(o.Shared().Revoked, leaked) {
		t.Errorf("a revocation is forgotten after %d others", maxRevoked-1)
	}
	fill(maxRevoked, maxRevoked)
	o.wantTokens("kept of bob, new of root")
}
