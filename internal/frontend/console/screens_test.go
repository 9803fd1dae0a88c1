//go:build integration

package console_test

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

// TestScreenshots writes pictures of a fleet to the folder ROLLCALL_SCREENSHOTS; `make screenshots`
// runs it.
func TestScreenshots(t *testing.T) {
	folder := os.Getenv("ROLLCALL_SCREENSHOTS")
	if folder == "" {
		t.Skip("ROLLCALL_SCREENSHOTS is not set")
	}
	chromium := browserWith(t) // the pictures need Inter and a Chinese font
	t.Run("fleet", func(t *testing.T) {
		f := newFleet(t, servertest.OwnHost())
		c := camera{newTab(t, chromium, f.url(), "status of 403", "status of 503"), folder}
		c.login("nacos")
		c.showDailyWork(f)
		c.showOutage(f)
	})
	t.Run("steps", func(t *testing.T) {
		f := newFleet(t, servertest.OwnHost())
		c := camera{newTab(t, chromium, f.url(), "status of 403", "status of 503"), folder}
		c.login("alice")
		c.showSteps(f)
	})
	t.Run("cluster", func(t *testing.T) {
		// The console warns of backups on the file system of the data.
		share, err := os.MkdirTemp("/dev/shm", "backups") //nolint:usetesting // t.TempDir is on that file system
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.RemoveAll(share) })
		key, err := age.GenerateX25519Identity() //nolint:staticcheck // users have such keys
		if err != nil {
			t.Fatal(err)
		}
		members := startClusterOfGuide(t, "--backup-to", share, "--backup-recipient", key.Recipient().String())
		c := camera{newTab(t, chromium, "http://"+members[0].Await()+"/#/members", "status of 503"), folder}
		c.size(1280, 384, "light")
		c.see(".cluster", "3/3")
		c.saveBoth("cluster", "3/3")

		c.size(1280, 548, "light")
		c.see("section.backups", "The last good backup was made")
		c.saveBoth("backups", share)

		members[1].Stop(syscall.SIGTERM)
		c.size(1280, 576, "light")
		c.see(".cluster", "2/3")
		c.saveBoth("upgrade", "2/3")
	})
}

// startClusterOfGuide starts three members at the addresses of docs/cluster.md. They are real processes, because only
// the program knows its version.
func startClusterOfGuide(t *testing.T, flags ...string) (members []*processtest.Process) {
	binary := processtest.Build(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} {
		member := processtest.New(t, "--auth", "off", "--listen", host+":8848", "--cluster-listen", host+":7848", "--data-dir", t.TempDir(),
			"--cluster-secret-file", secret, "--join", "127.0.0.1:7848,127.0.0.2:7848,127.0.0.3:7848", "--bootstrap-expect", "3")
		member.Binary = binary
		member.Flags = append(member.Flags, flags...)
		member.Start()
		members = append(members, member)
	}
	return members
}

// camera is a tab that saves pictures in a folder.
type camera struct {
	*tab
	folder string
}

func (c camera) showDailyWork(f *fleet) {
	c.size(1280, 680, "light")
	c.open("#/services?namespace=" + production)
	c.see("#services", "1/2")
	c.see(".cluster", "3/3")
	c.saveBoth("services", "order-service")

	c.open("#/clients?namespace=" + production)
	c.saveBoth("clients", "10.20.")

	c.open("#/access")
	c.saveBoth("access", "fiona")

	c.size(1280, 760, "light")
	c.open(inProduction("config", "order-service.yaml"))
	c.edit("retries: 2", "retries: 3")
	c.review()
	c.fill("dialog input[name=message]", "Retry once more")
	c.confirm("Publish")
	c.see(".delivery", "5 of 6 clients")
	c.see(".editor .bar", "v4")
	c.saveBoth("configuration", "10.20.1.16")

	c.size(1280, 760, "dark")
	c.open(inProduction("service", "order-service"))
	c.see(".rollout", "2.5.0")
	c.see("#instances", "10.20.1.22")
	c.save("rollout")

	f.operate("POST", "/address/drain", "namespace="+production, "address=10.20.3.12")
	c.size(1280, 680, "light")
	c.open(inProduction("service", "cart-service"))
	c.until(`/drained/i.test(document.querySelector('#instances')?.innerText)`)
	c.saveBoth("drain", "10.20.3.12")
}

func (c camera) showSteps(f *fleet) {
	const dataID = "checkout-service.yaml"
	f.publish(production, dataID, ordersYAML)
	for i := range 20 {
		f.connect(application{namespace: production, name: "checkout-service", ip: fmt.Sprint("10.20.5.", i+11), configs: []string{dataID}})
	}
	f.send("alice", "POST", "/rollcall/v1/config/rollout", strings.Replace(ordersYAML, "retries: 2", "retries: 3", 1),
		"namespace="+production, "dataId="+dataID, "steps=10,50", "hold=30s", "message=Retry once more")
	c.size(1280, 600, "light")
	c.open(inProduction("config", dataID))
	c.see(".steps", "10 fetched")
	c.saveBoth("steps", "Retry once more")
}

func (c camera) showOutage(f *fleet) {
	f.addMall()
	c.open("#/applications?namespace=" + mall)
	c.see(".filters output", "20 applications")
	c.saveBoth("applications", "cart-center")

	c.size(1400, 900, "light")
	c.open("#/map?namespace=" + mall) // the boxes keep these places during the outage
	c.until(`document.querySelector('.box')`)
	began := time.Now()
	f.stageIncident()
	c.until(`document.querySelector('.box.bad')`)
	c.saveBoth("map", "mall-gateway")

	c.size(1280, 760, "light")
	c.open(fmt.Sprintf("#/history?namespace=%s&since=%d&until=%d", mall, began.UnixMilli(), began.Add(10*time.Minute).UnixMilli()))
	c.see(".history", "Suspected cause")
	c.saveBoth("history", "10.40.9.21")
}

// saveBoth saves the view in English and in Chinese, each when it shows the text.
func (c camera) saveBoth(name, text string) {
	c.see("body", text)
	c.save(name)
	c.click("button", "中文")
	c.see("#menu", "概览")
	c.see("body", text)
	c.save(name + "-zh")
	c.click("button", "English")
	c.see("#menu", "Overview")
}

func (c camera) save(name string) {
	evaluate[bool](c.tab, `new Promise((done) => setTimeout(() => done(true), 1500))`) // for the rest of the view
	c.until(`!document.querySelector('.outdated')`)
	c.script(`document.getElementById('messages')?.replaceChildren()`)
	evaluate[bool](c.tab, `new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))`)
	screenshot, err := chromedp.Run(c.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		c.t.Fatal(err)
	}
	picture, err := png.Decode(bytes.NewReader(screenshot))
	if err != nil {
		c.t.Fatal(err)
	}
	var file bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestCompression}
	if err := encoder.Encode(&file, paletted(picture)); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(c.folder, name+".png"), file.Bytes(), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// paletted reduces a picture to its 256 most frequent colours, because the program embeds the pictures.
func paletted(picture image.Image) *image.Paletted {
	bounds := picture.Bounds()
	counts := map[color.Color]int{}
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			counts[picture.At(x, y)]++
		}
	}
	colours := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return cmp.Compare(counts[b], counts[a]) })
	reduced := image.NewPaletted(bounds, colours[:min(len(colours), 256)])
	nearest := map[color.Color]uint8{}
	for _, colour := range colours {
		nearest[colour] = uint8(reduced.Palette.Index(colour))
	}
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			reduced.SetColorIndex(x, y, nearest[picture.At(x, y)])
		}
	}
	return reduced
}
