// Release writes the parts of a release that GoReleaser does not build. scripts/release.sh runs its two steps:
//
//	prepare  writes the manual, man pages, completions and licences for GoReleaser to pack, and the SBOM, the chart and the notes
//	image    writes the container image from the programs that GoReleaser has built
//
// The Dockerfile runs a third step, licences, which prints the licences of the libraries.
//
// GoReleaser needs a Docker daemon for an image with a volume and a user. The SBOM comes from the same scan of the libraries as
// the licences. Unlike the output of syft and helm, all files have the same bytes in each build.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

func main() {
	var r release
	flag.StringVar(&r.version, "version", "", "the version to release, such as v1.2.3")
	flag.TextVar(&r.time, "time", time.Time{}, "the time of all files, in RFC 3339")
	flag.StringVar(&r.imageRepository, "image-repository", "", "the default of image.repository in the chart")
	flag.StringVar(&r.work, "work", "", "the folder that is shared with GoReleaser")
	platforms := flag.String("platforms", "", "the platforms, such as linux/amd64,darwin/arm64")
	flag.Parse()
	r.source = "."
	r.out = filepath.Join(r.work, "out")

	var err error
	switch step := flag.Arg(0); step {
	case "prepare":
		err = r.prepare(context.Background(), strings.Split(*platforms, ","))
	case "image":
		err = r.writeImage()
	case "licences":
		err = r.printLicences(context.Background(), os.Stdout)
	default:
		err = fmt.Errorf("step %q is none of prepare, image and licences", step)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}
