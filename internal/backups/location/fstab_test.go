//go:build unix

package location

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestMissingMount(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	share := filepath.Join(dir, "my share")
	if err := os.Mkdir(share, 0o700); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(dir, "link")
	if err := os.Symlink(share, link); err != nil {
		t.Fatal(err)
	}
	linkRow := "nas:/backups " + link + " nfs nofail 0 0\n"
	const rootRow = "/dev/sda / ext4 rw 0 0\n"
	const rootMount = "20 1 8:0 / / rw - ext4 /dev/sda rw\n"
	point := strings.ReplaceAll(share, " ", `\040`)
	shareRow := "nas:/backups\t" + point + "/ nfs nofail 0 0\n"
	onItself := rootMount + "21 20 8:0 " + point + " " + point + " rw - ext4 /dev/sda rw\n"
	for name, tt := range map[string]struct{ fstab, mounts, folder, want string }{
		"the mount point":     {rootRow + shareRow, rootMount, share, share},
		"a folder in it":      {shareRow, rootMount, share + "/rollcall", share},
		"mounted":             {shareRow, rootMount + "21 20 0:50 / " + point, share, ""},
		"ReadWritePaths":      {shareRow, onItself, share, share},
		"mounted later":       {shareRow, onItself + "22 21 0:50 / " + point, share, ""},
		"a bind mount":        {shareRow, rootMount + "21 20 8:0 /srv " + point, share, ""},
		"another folder":      {rootRow + shareRow, rootMount, share + "2", ""},
		"a comment":           {"#" + shareRow, rootMount, share, ""},
		"no list of mounts":   {shareRow, "", share, ""},
		"through a link":      {shareRow, rootMount, link + "/rollcall", share},
		"a link in fstab":     {linkRow, rootMount, link + "/rollcall", share},
		"a mounted link":      {linkRow, rootMount + "21 20 0:50 / " + point, link, ""},
		"a link off the path": {linkRow, rootMount, share, ""}, // following it could hang
		"a bucket":            {shareRow, rootMount, "s3://backups", ""},
	} {
		root := fstest.MapFS{"etc/fstab": {Data: []byte(tt.fstab)}, "proc/self/mountinfo": {Data: []byte(tt.mounts)}}
		if got := MissingMount(root, tt.folder); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
