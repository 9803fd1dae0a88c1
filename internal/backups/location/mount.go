package location

import (
	"fmt"
	"path/filepath"
	"regexp"
)

// MountOf returns the mount point of the file system that has path, or would have it once it is
// created. It returns "" for a URL, and if the mount point cannot be found.
func MountOf(path string) string {
	dir, device, ok := nearest(path)
	for ok && dir != filepath.Dir(dir) {
		above, known := deviceOf(filepath.Dir(dir))
		if !known || above != device {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// SameDisk reports whether two paths are on one file system, or would be once they are created.
func SameDisk(a, b string) bool {
	_, deviceA, okA := nearest(a)
	_, deviceB, okB := nearest(b)
	return okA && okB && deviceA == deviceB
}

// remoteShare matches how mount, scp and Windows name a folder of another machine.
var remoteShare = regexp.MustCompile(`^(?:[\w.-]+@[\w.-]+:|(?:[\w.-]+|\[[0-9a-fA-F:.]+\]):/|\\\\)`)

// CheckMounted returns an error if text names a share of another machine, which would be taken for a local
// path.
func CheckMounted(text string) error {
	if IsURL(text) || filepath.VolumeName(text) != "" || !remoteShare.MatchString(text) {
		return nil
	}
	return fmt.Errorf("%.200q is a network share; mount the share, and give the path of a folder in it, such as /mnt/backups/rollcall", text)
}

// nearest returns path or its nearest ancestor that exists, without symbolic links, and its device.
func nearest(path string) (dir, device string, ok bool) {
	dir, err := filepath.Abs(path)
	if err != nil || IsURL(path) {
		return "", "", false
	}
	for ; ; dir = filepath.Dir(dir) {
		if resolved, err := filepath.EvalSymlinks(dir); err == nil {
			device, ok = deviceOf(resolved)
			return resolved, device, ok
		}
		if dir == filepath.Dir(dir) {
			return "", "", false
		}
	}
}
