package location

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// MissingMount returns the mount point at or above a folder that the machine's fstab names, if nothing is
// mounted there. Otherwise, and on systems without the tables of Linux, it returns "". root is the root of
// the file system.
func MissingMount(root fs.FS, folder string) string {
	path, _, ok := nearest(folder)
	mounted := mountedPoints(root)
	if !ok || len(mounted) == 0 {
		return ""
	}
	wanted := wantedPoints(root)
	wanted = append(wanted, resolvedPoints(wanted, folder)...)
	for ; path != filepath.Dir(path) && !slices.Contains(mounted, path); path = filepath.Dir(path) {
		if slices.Contains(wanted, path) {
			return path
		}
	}
	return ""
}

// resolvedPoints returns the mount points on the path to a folder, without symbolic links. It touches no other
// mount point, because any share can hang.
func resolvedPoints(points []string, folder string) (resolved []string) {
	path, err := filepath.Abs(folder)
	if err != nil {
		return nil
	}
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if !slices.Contains(points, path) {
			continue
		}
		if target, err := filepath.EvalSymlinks(path); err == nil {
			resolved = append(resolved, target)
		}
	}
	return resolved
}

// wantedPoints returns the mount points in fstab.
func wantedPoints(root fs.FS) (points []string) {
	for _, row := range readTable(root, "etc/fstab", 2) {
		if filepath.IsAbs(row[1]) {
			points = append(points, filepath.Clean(row[1]))
		}
	}
	return points
}

// mount is a row of mountinfo; see proc_pid_mountinfo(5). It shows the folder source of a device at point.
type mount struct{ parent, device, source, point string }

// mountedPoints returns the mount points of this process. It leaves out folders that are only mounted on themselves:
// systemd does that for ReadWritePaths, also while the share is away.
func mountedPoints(root fs.FS) (points []string) {
	mounts := map[string]mount{}
	for _, row := range readTable(root, "proc/self/mountinfo", 5) {
		mounts[row[0]] = mount{parent: row[1], device: row[2], source: row[3], point: row[4]}
	}
	for _, m := range mounts {
		parent := mounts[m.parent]
		covered := filepath.Join(parent.source, strings.TrimPrefix(m.point, parent.point))
		if m.point == "/" || m.device != parent.device || m.source != covered {
			points = append(points, m.point)
		}
	}
	return points
}

// readTable returns the rows with enough columns of a table in the format of fstab, or nil if it cannot be read.
func readTable(root fs.FS, table string, columns int) (rows [][]string) {
	text, err := fs.ReadFile(root, table)
	if err != nil {
		return nil
	}
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < columns || strings.HasPrefix(fields[0], "#") {
			continue
		}
		for i := range fields {
			fields[i] = unescape.Replace(fields[i])
		}
		rows = append(rows, fields)
	}
	return rows
}
