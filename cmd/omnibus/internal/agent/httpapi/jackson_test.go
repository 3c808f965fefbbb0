package httpapi

import "testing"

// The results are those of Jackson 2.21: ObjectMapper.writeValueAsBytes(readTree(key)).
func TestAppendLikeJackson(t *testing.T) {
	for key, want := range map[string]string{
		`"a b"`:                   `"a b"`,
		`"𠮷田 \ud842\udfb7\u7530"`: `"\uD842\uDFB7田 \uD842\uDFB7田"`,
		`"cut \ud83d"`:            `"cut \uD83D"`,
		`"\u001f\u000a\b\f\r\t\/\u0022\\\u0041\u2028"`:      `"\u001F\n\b\f\r\t/\"\\A` + "\u2028\"",
		`{ "b" : [true, false, null], "a": "1.10" }`:        `{"b":[true,false,null],"a":"1.10"}`,
		`[0, -0, -17, 123456789012345678901234567890]`:      `[0,0,-17,123456789012345678901234567890]`,
		`[1.10, 1e2, -0.0, 0.001, 0.00099, 9999999.5, 1e7]`: `[1.1,100.0,-0.0,0.001,9.9E-4,9999999.5,1.0E7]`,
		`[1700000000.123, 1E+300, 1e999, -1e999]`:           `[1.700000000123E9,1.0E300,"Infinity","-Infinity"]`,
	} {
		if got := appendLikeJackson(nil, []byte(key)); string(got) != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
}

func FuzzAppendLikeJackson(f *testing.F) {
	f.Add([]byte(`{"a\u00e9": [1.50, "😀\n"]}`))
	f.Fuzz(func(t *testing.T, key []byte) {
		if checkJSON(key) != nil {
			return
		}
		once := appendLikeJackson(nil, key)
		if err := checkJSON(once); err != nil || string(appendLikeJackson(nil, once)) != string(once) {
			t.Errorf("%s became %s: %v", key, once, err)
		}
	})
}
