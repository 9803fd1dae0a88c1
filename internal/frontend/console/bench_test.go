//go:build integration

package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/rollcall-registry/rollcall/servertest"
)

// measured returns the URL of the server to measure: ROLLCALL_SCREENS_OF, or that of a new server.
func measured(b *testing.B) string {
	if of := os.Getenv("ROLLCALL_SCREENS_OF"); of != "" {
		return of
	}
	return servertest.New(b).URL()
}

// reportMillis reports the median and the largest of some times in milliseconds.
func reportMillis(b *testing.B, times []float64) {
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2], "ms-median")
	b.ReportMetric(times[len(times)-1], "ms-largest")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkFirstPaint measures the time from opening the list of services to the first text
// on the page, and to its heading with the menu. The files are in the browser's cache from
// the second time on.
func BenchmarkFirstPaint(b *testing.B) {
	p := newTab(b, browser(b), measured(b)+"/#/services")
	var times, headings []float64
	for b.Loop() {
		p.do(chromedp.Reload())
		headings = append(headings, evaluate[float64](p, `new Promise((done) => {
			const look = () => document.querySelector('h1') ? done(performance.now()) : requestAnimationFrame(look)
			look()
		})`))
		p.until(`performance.getEntriesByName('first-contentful-paint').length`)
		times = append(times, evaluate[float64](p, `performance.getEntriesByName('first-contentful-paint')[0].startTime`))
	}
	reportMillis(b, times)
	slices.Sort(headings)
	b.ReportMetric(headings[len(headings)/2], "ms-heading")
}

// BenchmarkEditor measures the time from opening a configuration to its text in the editor.
func BenchmarkEditor(b *testing.B) {
	s := servertest.New(b)
	put(b, s, "orders.yaml", ordersYAML)
	p := newTab(b, browser(b), s.URL()+"/#/config/public/DEFAULT_GROUP/orders.yaml")
	var times []float64
	for b.Loop() {
		p.do(chromedp.Reload())
		times = append(times, evaluate[float64](p, `new Promise((done) => {
			const look = () => document.querySelector('.code')?.shadowRoot?.textContent.includes('server') ? done(performance.now()) : requestAnimationFrame(look)
			look()
		})`))
	}
	reportMillis(b, times)
}

// BenchmarkLive measures the time from a registration to the new row on the page.
func BenchmarkLive(b *testing.B) {
	of := measured(b)
	p := newTab(b, browser(b), of+"/#/service/public/DEFAULT_GROUP/measured")
	change := func(method, port string) {
		form := url.Values{"serviceName": {"measured"}, "ip": {"10.0.0.1"}, "port": {port}, "ephemeral": {"true"}}
		req, err := http.NewRequestWithContext(b.Context(), method, of+"/nacos/v1/ns/instance?"+form.Encode(), http.NoBody)
		if err != nil {
			b.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			b.Fatal(err)
		}
		resp.Body.Close()
	}
	change("POST", "1")
	p.see(".state", "Live")
	p.see("#instances", "10.0.0.1:1")
	var times []float64
	for port := 2; b.Loop(); port++ {
		address := "10.0.0.1:" + strconv.Itoa(port)
		p.script(`window.shown = new Promise((done) => new MutationObserver((_, o) => {
			if (document.getElementById('instances')?.innerText.includes(%q)) { o.disconnect(); done(Date.now()) }
		}).observe(document.body, { childList: true, subtree: true, characterData: true }))`, address)
		began := time.Now()
		change("POST", strconv.Itoa(port))
		times = append(times, evaluate[float64](p, `window.shown`)-float64(began.UnixMicro())/1000)
		change("DELETE", strconv.Itoa(port))
		p.until(`!document.getElementById('instances').innerText.includes(%q)`, address)
	}
	reportMillis(b, times)
}

// BenchmarkHistory measures the time from opening the history to its first rows and past problems. Three members have
// 100,000 changes of instances and 200 ended problems each.
func BenchmarkHistory(b *testing.B) {
	const events, problems, writers = 100_000, 200, 250
	f := &fleet{t: b, members: servertest.NewCluster(b, 3)}
	for n := range problems {
		service := fmt.Sprint("serviceName=lost", n)
		f.send("", "POST", "/nacos/v1/ns/instance", "", service, "ip=10.1.0.1", "port=80",
			`metadata={"preserved.heart.beat.interval":"500","preserved.heart.beat.timeout":"2000","preserved.ip.delete.timeout":"2500"}`)
		f.send("", "GET", "/nacos/v1/ns/instance/list", "", service, "app=checkout")
	}
	f.poll("the problems", func() bool { return len(f.problemHistory("", "kind=service-down", "limit=1000").Problems) == problems })
	for n := range problems {
		f.operate("POST", "/problems/resolve", fmt.Sprint("problem=lost", n))
	}
	transport := http.DefaultTransport.(*http.Transport)
	defer func(before int) { transport.MaxIdleConnsPerHost = before }(transport.MaxIdleConnsPerHost)
	transport.MaxIdleConnsPerHost = writers
	for w := range writers {
		f.running.Go(func() {
			for n := range events / writers / 2 {
				for _, method := range []string{"POST", "DELETE"} {
					f.send("", method, "/nacos/v1/ns/instance", "", fmt.Sprint("serviceName=busy", w), fmt.Sprint("ip=10.0.0.", 1+w), fmt.Sprint("port=", 1+n))
				}
			}
		})
	}
	f.running.Wait()
	p := newTab(b, browser(b), f.url()+"/#/history")
	p.see(".past-problems", "lost")
	var times []float64
	for b.Loop() {
		p.do(chromedp.Reload())
		times = append(times, evaluate[float64](p, `new Promise((done) => {
			const isShown = () => document.querySelector('.history .event') && document.querySelector('.past-problems')
			const look = () => isShown() ? done(performance.now()) : requestAnimationFrame(look)
			look()
		})`))
	}
	reportMillis(b, times)
}
