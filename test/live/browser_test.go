package live

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// picturesVariable is the directory for screenshots of the tested pages.
const picturesVariable = "OMNIBUS_TEST_PICTURES"

// tab is a tab in a browser of its own.
type tab struct {
	*testing.T
	ctx        context.Context
	complaints *regexp.Regexp // expected errors on the page's console; nil for none
}

// browser starts Chromium. Any error on the console of a page fails the test.
func browser(t *testing.T, language string) *tab {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		testutil.SkipUnlessCI(t, "chromium is missing: install Debian's package chromium")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox,
		chromedp.Flag("lang", language), chromedp.Flag("accept-lang", language), chromedp.WindowSize(1280, 900),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.StartTimeout(testutil.Timeout), chromedp.WSURLReadTimeout(testutil.Timeout))
	allocated, end := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(end)
	ctx, cancel := chromedp.NewContext(allocated)
	messages, ended := chromedp.Console(ctx), make(chan []string)
	go func() {
		var complaints []string
		for message, err := range messages {
			if err != nil {
				break
			}
			complaints = append(complaints, message.String())
		}
		ended <- complaints
	}()
	opened := &tab{T: t, ctx: ctx}
	t.Cleanup(func() {
		cancel()
		for _, complaint := range <-ended {
			if opened.complaints == nil || !opened.complaints.MatchString(complaint) {
				t.Errorf("the page's console: %s", complaint)
			}
		}
	})
	return opened
}

// do runs the steps. The test fails if one of them does.
func (t *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(t.ctx, steps...); err != nil {
		t.Fatal(err)
	}
}

// value evaluates a JavaScript expression and returns the number.
func (t *tab) value(expression string) float64 {
	t.Helper()
	n, err := chromedp.Run(t.ctx, chromedp.Evaluate[float64](expression))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// says waits until the text of an element matches the pattern, and returns the text.
func (t *tab) says(selector, pattern string) string {
	t.Helper()
	wanted, text := regexp.MustCompile(pattern), ""
	defer func() {
		if !wanted.MatchString(text) {
			t.Logf("%s says %q", selector, text)
		}
	}()
	testutil.Eventually(t.T, selector+" says "+pattern, func() bool {
		var err error
		text, err = chromedp.Run(t.ctx, chromedp.Evaluate[string]("document.querySelector("+strconv.Quote(selector)+")?.innerText ?? ''"))
		if err != nil {
			t.Fatal(err)
		}
		return wanted.MatchString(text)
	})
	return text
}

// saysInBoth is says for an English page, and then for the same page in Chinese. It leaves the page in English.
func (t *tab) saysInBoth(selector, english, chinese string) {
	t.Helper()
	t.says(selector, english)
	t.do(chromedp.Click("#language"))
	t.says(selector, chinese)
	t.do(chromedp.Click("#language"))
}

// firstPaint waits until the page is painted, and returns when that was, in milliseconds after the navigation.
func (t *tab) firstPaint() float64 {
	t.Helper()
	const paint = "performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? -1"
	testutil.Eventually(t.T, "the page is painted", func() bool { return t.value(paint) >= 0 })
	return t.value(paint)
}

// emulate sets a media feature of the browser, such as a preference of its user.
func (t *tab) emulate(feature, value string) {
	t.Helper()
	_, err := chromedp.Call(t.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: feature, Value: value}},
	})
	if err != nil {
		t.Fatal(err)
	}
}

// picture saves screenshots of the page after some seconds, wide and narrow, light and dark, if picturesVariable is set.
func (t *tab) picture(name string) {
	t.Helper()
	folder := os.Getenv(picturesVariable)
	if folder == "" {
		return
	}
	t.do(chromedp.Sleep(5 * time.Second))
	for _, look := range []struct {
		name, scheme string
		width        int64
	}{{"light", "light", 1280}, {"dark", "dark", 1280}, {"narrow", "light", 320}} {
		t.emulate("prefers-color-scheme", look.scheme)
		t.do(chromedp.EmulateViewport(look.width, 900), chromedp.Sleep(400*time.Millisecond))
		png, err := chromedp.Run(t.ctx, chromedp.FullScreenshot(100))
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name+"-"+look.name+".png"), png, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	t.do(chromedp.EmulateViewport(1280, 900))
}
