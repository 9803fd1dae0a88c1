package syntax

import (
	"strings"
	"testing"
)

// deleteUnused deletes a key as the only edit.
func deleteUnused(f *File, name string) (*File, error) {
	after, err := f.Delete(name)
	if err != nil {
		return nil, err
	}
	return after, after.CheckUnused(name)
}

func TestDeleteKey(t *testing.T) {
	for _, c := range []struct{ typ, content, key, want string }{
		{asYAML, "# licence\na: 1\nb: 2\n", "a", "# licence\nb: 2\n"},
		{asYAML, "a: 1\n# stays\n\n# goes\nb: 2 # goes\n# stays\nc: 3", "b", "a: 1\n# stays\n\n# stays\nc: 3"},
		{asYAML, "a: 1\nb:\n  c:\n    d: 1", "b.c.d", "a: 1\n"},
		{asYAML, "b:\n  c:\n    d: 1\n  e: {}\nz: 1", "b.c.d", "b:\n  e: {}\nz: 1"},
		{asYAML, "l:\n- a\n- b: |\n    x\nz: 1\n", "l", "z: 1\n"},
		{asYAML, "l: [\n  a\n]\nz: 1\n", "l", "z: 1\n"},
		{asYAML, "a:\n  b: 1\n#links:\n  # note\nc: 1", "a.b", "#links:\n  # note\nc: 1"},
		{asYAML, "a:\n  b: 1\n  # goes\n#links:\n\n  # note\nc: 1", "a.b", "#links:\n\n  # note\nc: 1"},
		{asYAML, "l:\n- a\n#- b\n  # goes\n- c\n  # goes\nz: 1", "l", "z: 1"},
		{asYAML, "a:\n  b: \"x\n# c\n    #y\"\n  k: 1\n", "a.b", "a:\n  k: 1\n"},
		{asYAML, "cache:\nz: 1\n", "cache", "z: 1\n"},
		{asYAML, "a: 1\nb: ${a:2}\n", "a", "b: ${a:2}\n"},
		{asYAML, "db-host: ${db-host}\nb: ${DB_HOST}\n", "db-host", "b: ${DB_HOST}\n"},
		{asYAML, "a: 1\n---\nspring.profiles: dev\nmock: true\n", "mock", "a: 1\n---\nspring.profiles: dev\n"},
		{asProperties, "# licence\na=1\nb=2\n", "a", "# licence\nb=2\n"},
		{asProperties, "a=1\n# stays\n\n! goes\n  # goes\nb=2\nc=3", "b", "a=1\n# stays\n\nc=3"},
		{asProperties, "a=x,\\\n#y\nb=2\n", "b", "a=x,\\\n#y\n"},
		{asProperties, "l[0]=a\nm=1\nl[1]=b,\\\n  c\n", "l", "m=1\n"},
		{asProperties, "a=1\n#---\nb=2\nc=3\nd=4", "c", "a=1\n#---\nb=2\nd=4"},
	} {
		for _, save := range []func(string) string{
			func(s string) string { return s },
			func(s string) string { return byteOrderMark + strings.ReplaceAll(s, "\n", "\r\n") },
		} {
			got, err := deleteUnused(mustRead(t, c.typ, save(c.content)), c.key)
			if err != nil {
				t.Errorf("%s in %q: %v", c.key, save(c.content), err)
			} else if got.Content() != save(c.want) {
				t.Errorf("%s in %q: got %q, want %q", c.key, save(c.content), got.Content(), save(c.want))
			}
		}
	}
}

func TestRefusedDeletions(t *testing.T) {
	for _, c := range []struct{ typ, content, key, want string }{
		{asYAML, "a: hush\nz: 1", "b", `no key "b"`},
		{asYAML, "a: hush\nz: 1\n---\na: hush", "a", "repeated in line 4"},
		{asYAML, "max-size: hush\nz: 1", "maxSize", "spelled differently"},
		{asYAML, "a:\n  b: hush\nz: 1\n", "a", "is a mapping"},
		{asYAML, "l:\n- id: a\n  uri: hush\nz: 1\n", "l[0].id", "only as a whole"},
		{asYAML, "l[0]: hush\nl[1]: hush\nz: 1\n", "l", "separate keys"},
		{asYAML, "a: {b: hush, c: 2}\n", "a.b", "between braces"},
		{asYAML, "# c\na: hush\n", "a", "last one of the configuration"},
		{asYAML, "a: hush\n---\nb: 1\n", "a", "last one of its document"},
		{asYAML, "a: &a\n  x: hush\nb:\n  <<: *a\n  x: hush\n", "b.x", "would still exist"},
		{asYAML, "a: &a\n  x: hush\n  w: 1\nb:\n  <<: *a\n", "a.x", `also changing the key "b.x"`},
		{asYAML, "a: &a hush\nb: *a\n", "a", "unreadable"},
		{asYAML, "a: hush\nb: hush${a}\n", "a", `"a" is used by the key "b"`},
		{asYAML, "a: hush\nb: ${z}${X:${a}}\n", "a", `used by the key "b"`},
		{asYAML, "maxSize: hush\nl:\n- ${max-size}\n", "maxSize", `used by the key "l[0]"`},
		{asYAML, "l: [hush]\nb: ${l[0]}\n", "l", `used by the key "b"`},
		{asYAML, "a: 1\n---\nspring.config.activate.on-profile: hush\nmock: true\n", "spring.config.activate.on-profile", "limits its document"},
		{asProperties, "l[0]=hush\nl[1]=hush\n", "l[1]", "only as a whole"},
		{asProperties, "a=1\n#---\n\nb=hush\n# c\nc=3\n", "b", "next to #---"},
		{asProperties, "a=1\n# c\n\nb=hush\n#---\nc=3\n", "b", "next to #---"},
		{asProperties, "a=hush\rb=1", "b", "line break"},
	} {
		_, err := deleteUnused(mustRead(t, c.typ, c.content), c.key)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s in %q: got %v, want %q and no value", c.key, c.content, err, c.want)
		}
	}
}
