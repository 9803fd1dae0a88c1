package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/rollcall-registry/rollcall/internal/cli"
)

// A file has a path with slashes, relative to where it goes.
type file struct {
	path    string
	content []byte
	mode    os.FileMode // 0644 or 0755
}

// commonFiles returns what goes with the program on every platform, sorted by path.
func (r *release) commonFiles(found modules) ([]file, error) {
	names, err := documents(os.DirFS(r.source))
	if err != nil {
		return nil, err
	}
	var files []file
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(r.source, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file{name, content, 0o644})
	}
	licences, err := r.thirdPartyLicences(found)
	if err != nil {
		return nil, err
	}
	files = append(files, file{thirdPartyFile, licences, 0o644})
	root, err := cli.Commands()
	if err != nil {
		return nil, err
	}
	completions, err := completionFiles(root)
	if err != nil {
		return nil, err
	}
	manuals, err := r.manualPages(root)
	if err != nil {
		return nil, err
	}
	files = slices.Concat(files, completions, manuals)
	slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.path, b.path) })
	return files, nil
}

// documents returns the paths of the licence and the manual, with the files for monitoring and
// deployment that the manual refers to.
func documents(source fs.FS) ([]string, error) {
	names := []string{"LICENSE", "CHANGELOG.md", "README.md", "README.zh-CN.md", "SECURITY.md", "CONTRIBUTING.md", "api/opsv1/openapi.json"}
	for _, folder := range []string{"docs", "deploy/grafana", "deploy/helm", "deploy/kubernetes", "deploy/prometheus"} {
		err := fs.WalkDir(source, folder, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && slices.Contains([]string{".md", ".png", ".yaml", ".json", ".tpl", ".txt"}, path.Ext(name)) {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return names, nil
}

func completionFiles(root *cobra.Command) ([]file, error) {
	var files []file
	for _, shell := range []struct {
		path  string
		write func(*bytes.Buffer) error
	}{
		{"completions/rollcall.bash", func(b *bytes.Buffer) error { return root.GenBashCompletionV2(b, true) }},
		{"completions/_rollcall", func(b *bytes.Buffer) error { return root.GenZshCompletion(b) }},
		{"completions/rollcall.fish", func(b *bytes.Buffer) error { return root.GenFishCompletion(b, true) }},
		{"completions/rollcall.ps1", func(b *bytes.Buffer) error { return root.GenPowerShellCompletionWithDesc(b) }},
	} {
		var text bytes.Buffer
		if err := shell.write(&text); err != nil {
			return nil, fmt.Errorf("%s: %w", shell.path, err)
		}
		files = append(files, file{shell.path, text.Bytes(), 0o644})
	}
	return files, nil
}

// manualPages returns a page for each command.
func (r *release) manualPages(root *cobra.Command) ([]file, error) {
	var files []file
	var visit func(*cobra.Command) error
	visit = func(cmd *cobra.Command) error {
		if !cmd.IsAvailableCommand() && cmd != root {
			return nil
		}
		cmd.DisableAutoGenTag = true
		var text bytes.Buffer
		header := &doc.GenManHeader{Section: "1", Date: &r.time, Source: "Rollcall " + r.number(), Manual: "Rollcall"}
		if err := doc.GenMan(cmd, header, &text); err != nil {
			return err
		}
		name := strings.ReplaceAll(cmd.CommandPath(), " ", "-")
		files = append(files, file{"man/" + name + ".1", text.Bytes(), 0o644})
		for _, sub := range cmd.Commands() {
			if err := visit(sub); err != nil {
				return err
			}
		}
		return nil
	}
	err := visit(root)
	return files, err
}
