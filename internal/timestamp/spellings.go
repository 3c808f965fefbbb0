package timestamp

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// digitLayouts has the layouts of calendar times without separators, by their number of digits.
var digitLayouts = map[int]string{8: "20060102", 10: "2006010215", 12: "200601021504", 14: "20060102150405", 17: "20060102150405.000"}

// calendarDigits parses digits such as 20260302061000 as a time from 1900 to 2199 in UTC. As counts since 1970, such numbers are
// far from the present in every unit.
func calendarDigits(digits string) (time.Time, bool) {
	if digits < "19" || digits >= "22" {
		return time.Time{}, false
	}
	layout, ok := digitLayouts[len(digits)]
	if len(digits) == 17 {
		digits = digits[:14] + "." + digits[14:]
	}
	at, err := time.Parse(layout, digits)
	return at, ok && err == nil
}

const (
	weekday   = `(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? +)?`
	monthName = `(?P<month>[a-z]{3,9})\.?`
)

// dates match the dates in which day and month cannot be confused, and the text after them.
var dates = []*regexp.Regexp{
	regexp.MustCompile(`^(?P<year>\d{4}) ?[-/.年년] ?(?P<month>\d\d?) ?[-/.月월] ?(?P<day>\d\d?)(?:(?: ?[日일]|\.?[t _-]|\.?$)(?P<rest>.*))$`),
	regexp.MustCompile(`^(?P<year>\d{4})(?P<month>\d\d)(?P<day>\d\d)[t _-](?P<rest>.+)$`),
	regexp.MustCompile(`^` + weekday + `(?P<day>\d\d?)[ /-]` + monthName + `[ /-](?P<year>\d{4})(?:,?[ :](?P<rest>.+))?$`),
	regexp.MustCompile(`^` + weekday + monthName + ` +(?P<day>\d\d?),? (?P<year>\d{4})(?:,? (?P<rest>.+))?$`),
	regexp.MustCompile(`^` + weekday + monthName + ` +(?P<day>\d\d?) (?P<rest>.+) (?P<year>\d{4})$`), // as date(1) prints it
}

// clock matches a time of day and its zone. The name of a zone counts only after an offset: CST is one of three zones.
var clock = regexp.MustCompile(`^(?:(?P<hour>\d\d?)(?:[:时時시] ?(?:(?P<minute>\d\d?)(?:[:分분] ?(?P<second>\d\d?)?)?)?)|(?P<hour>\d\d)(?P<minute>\d\d)(?P<second>\d\d)?)` +
	`(?P<fraction>[.,]\d+)?[秒초]? ?(?P<half>[ap]m)? ?` +
	`(?:(?P<utc>z|utc|gmt)|(?:utc|gmt)?(?P<offset>[+-]\d\d(?::?\d\d)?)(?: [a-z]{2,5}| [+-]\d+| \(.+\))?)?(?P<region>\[.+\])?(?: m=[+-][\d.]+)?$`)

// groups returns the named groups that match in a text, or nil.
func groups(pattern *regexp.Regexp, text string) map[string]string {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	found := make(map[string]string)
	for i, name := range pattern.SubexpNames() {
		found[name] += match[i]
	}
	return found
}

// respell returns a time in the form of ISO 8601, or "" if its spelling is unknown. It does not check the ranges of the numbers.
func respell(text string) string {
	text = strings.ToLower(text)
	for _, pattern := range dates {
		if date := groups(pattern, text); date != nil {
			if rest, ok := respellClock(strings.TrimSpace(date["rest"])); ok {
				return fmt.Sprintf("%s-%02s-%02s%s", date["year"], monthNumber(date["month"]), date["day"], rest)
			}
		}
	}
	return ""
}

// monthNumber returns the number of a month that has an English name. It returns any other text unchanged.
func monthNumber(name string) string {
	for month := time.January; month <= time.December; month++ {
		if len(name) >= 3 && strings.HasPrefix(strings.ToLower(month.String()), name) {
			return fmt.Sprint(int(month))
		}
	}
	return name
}

func respellClock(text string) (_ string, ok bool) {
	c := groups(clock, text)
	if c == nil {
		return "", text == ""
	}
	zone := c["offset"]
	if c["utc"] != "" {
		zone = "Z"
	}
	if c["region"] != "" && zone == "" || c["fraction"] != "" && c["second"] == "" {
		return "", false
	}
	hour := c["hour"]
	if c["half"] != "" {
		at, err := time.Parse("3pm", hour+c["half"])
		if err != nil {
			return "", false
		}
		hour = at.Format("15")
	}
	return fmt.Sprintf("T%02s:%02s:%02s%s%s", hour, cmp.Or(c["minute"], "0"), cmp.Or(c["second"], "0"), c["fraction"], zone), true
}
