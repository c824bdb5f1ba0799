// A stranger checks receipts and letters: nothing of the portal, only Go's own packages for transparency
// logs (golang.org/x/mod/sumdb, which checks the module database of every Go programmer).
//
//	stranger KEY FILE…
//
// KEY is the log's verifier key as text, FILE a receipt with proof (JSON), or the proof of a letter
// (….tlog-proof) beside its letter.pdf. A line for each file: "ok" or why not.
package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sort"
	"strconv"
	"strings"
	"unicode/utf16"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

type object = map[string]any

func main() {
	verifier, err := note.NewVerifier(os.Args[1])
	if err != nil {
		fmt.Println("the key:", err)
		os.Exit(2)
	}
	for _, path := range os.Args[2:] {
		if err := check(path, os.Args[1], verifier); err != nil {
			fmt.Println(strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok")
		}
	}
}

func check(path, key string, verifier note.Verifier) (err error) {
	defer func() {
		if broken := recover(); broken != nil { // a field that is not there, or not of its kind
			err = fmt.Errorf("no receipt: %v", broken)
		}
	}()
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if strings.HasSuffix(path, ".tlog-proof") {
		return issued(data, filepath.Join(filepath.Dir(path), "letter.pdf"), verifier)
	}
	var file object
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&file); err != nil {
		return err
	}
	if len(file) != 6 || file["format"] != "rensho/signoff-proof/1" || file["vkey"] != key {
		return errors.New("not the format, or another key")
	}
	receipt, text := file["receipt"].(object), file["text"].(object)
	if err := whole(receipt, text); err != nil {
		return err
	}
	entry, err := logged(file["proof"].(string), verifier)
	if err != nil {
		return err
	}
	return opened(entry, file["opening"].(object), receipt)
}

// issued says whether the log has an entry that the letter was issued, and that it is this very file.
func issued(proof []byte, letter string, verifier note.Verifier) error {
	entry, err := logged(string(proof), verifier)
	if err != nil {
		return err
	}
	var told struct {
		Kind    string
		Payload struct {
			Editions map[string]struct{ File string }
		}
	}
	if err := json.Unmarshal(entry, &told); err != nil || told.Kind != "letters:letter:issued" {
		return errors.New("the entry is not about the issue of a letter")
	}
	pdf, err := os.ReadFile(letter)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(pdf)
	for _, edition := range told.Payload.Editions {
		if edition.File == "sha256:"+hex.EncodeToString(sum[:]) {
			return nil
		}
	}
	return errors.New("the entry is about another file")
}

// whole says whether the digests in the receipt are those of what it holds.
func whole(receipt, text object) error {
	act := receipt["act"].(object)
	round, shown := act["round"].(object), act["shown"].(object)
	for _, one := range []struct {
		what      string
		is, wants any
	}{
		{"format", receipt["format"], "rensho/receipt/1"},
		{"act", digest(act), receipt["digest"]},
		{"consents", digest(receipt["consent_texts"]), shown["consents"]},
		{"frame", digest(receipt["frame"]), shown["frame"]},
		{"text", digest(text), shown["revision"]},
		{"subject", receipt["subject"], round["subject"]},
		{"subject of the text", receipt["subject"], text["subject"]},
		{"revision", receipt["revision"], object{"number": round["revision"], "digest": shown["revision"]}},
		{"log", receipt["log"], object{"kind": "signoffs:signoff:placed", "subject": act["id"]}},
		{"fields", len(receipt), 8},
	} {
		if !reflect.DeepEqual(one.is, one.wants) {
			return fmt.Errorf("the receipt's %s: %v, not %v", one.what, one.is, one.wants)
		}
	}
	return nil
}

// logged checks a proof (c2sp.org/tlog-proof) and returns the entry in it.
func logged(proof string, verifier note.Verifier) ([]byte, error) {
	head, signed, _ := strings.Cut(proof, "\n\n")
	lines := strings.Split(head, "\n")
	if len(lines) < 3 || lines[0] != "c2sp.org/tlog-proof@v1" {
		return nil, errors.New("no proof")
	}
	entry, err := strict(strings.TrimPrefix(lines[1], "extra "))
	if err != nil {
		return nil, err
	}
	index, err := strconv.ParseInt(strings.TrimPrefix(lines[2], "index "), 10, 64)
	if err != nil || lines[2] != fmt.Sprint("index ", index) {
		return nil, errors.New("no index")
	}
	var path tlog.RecordProof
	for _, line := range lines[3:] {
		hash, err := tlog.ParseHash(line)
		if err != nil {
			return nil, err
		}
		path = append(path, hash)
	}
	opened, err := note.Open([]byte(signed), note.VerifierList(verifier))
	if err != nil {
		return nil, err
	}
	checkpoint := strings.Split(opened.Text, "\n") // origin, size, root (c2sp.org/tlog-checkpoint)
	if len(checkpoint) < 3 || checkpoint[0] != verifier.Name() {
		return nil, errors.New("a checkpoint of another log")
	}
	size, err := strconv.ParseInt(checkpoint[1], 10, 64)
	if err != nil {
		return nil, err
	}
	root, err := tlog.ParseHash(checkpoint[2])
	if err != nil {
		return nil, err
	}
	return entry, tlog.CheckRecord(path, size, root, index, tlog.RecordHash(entry))
}

// opened says whether the entry, which shows only a hash, is about this receipt (docs/verifying.md).
func opened(entry []byte, opening, receipt object) error {
	var told struct{ Content string }
	if err := json.Unmarshal(entry, &told); err != nil {
		return err
	}
	salt, err := hex.DecodeString(opening["salt"].(string))
	if err != nil || len(salt) != 16 || len(opening) != 2 {
		return errors.New("no salt")
	}
	content := opening["content"].(object)
	if sum := sha256.Sum256(append(salt, canonical(content)...)); told.Content != "sha256:"+hex.EncodeToString(sum[:]) {
		return errors.New("the entry is opened by something else")
	}
	act := receipt["act"].(object)
	if content["kind"] != "signoffs:signoff:placed" || content["subject"] != act["id"] ||
		content["payload"].(object)["act"] != receipt["digest"] {
		return errors.New("the entry is about something else")
	}
	return nil
}

func digest(value any) string {
	sum := sha256.Sum256(canonical(value))
	return "sha256:" + hex.EncodeToString(sum[:])
}

func strict(text string) ([]byte, error) { return base64.StdEncoding.Strict().DecodeString(text) }

// canonical writes JSON as RFC 8785 says; receipts hold no numbers but whole ones.
func canonical(value any) []byte {
	var out bytes.Buffer
	write(&out, value)
	return out.Bytes()
}

func write(out *bytes.Buffer, value any) {
	switch value := value.(type) {
	case object:
		keys := make([]string, 0, len(value))
		for key := range value {
			keys = append(keys, key)
		}
		sort.Slice(keys, func(i, j int) bool { return before(keys[i], keys[j]) })
		for number, key := range keys {
			out.WriteString(map[bool]string{true: "{", false: ","}[number == 0])
			quote(out, key)
			out.WriteByte(':')
			write(out, value[key])
		}
		if len(keys) == 0 {
			out.WriteByte('{')
		}
		out.WriteByte('}')
	case []any:
		out.WriteByte('[')
		for number, one := range value {
			if number > 0 {
				out.WriteByte(',')
			}
			write(out, one)
		}
		out.WriteByte(']')
	case string:
		quote(out, value)
	case json.Number:
		whole, err := strconv.ParseInt(value.String(), 10, 64)
		if err != nil {
			panic("a number that is not whole")
		}
		out.WriteString(strconv.FormatInt(whole, 10))
	case bool:
		out.WriteString(strconv.FormatBool(value))
	case nil:
		out.WriteString("null")
	}
}

// before compares keys by their UTF-16 units.
func before(a, b string) bool {
	left, right := utf16.Encode([]rune(a)), utf16.Encode([]rune(b))
	for at := 0; at < len(left) && at < len(right); at++ {
		if left[at] != right[at] {
			return left[at] < right[at]
		}
	}
	return len(left) < len(right)
}

func quote(out *bytes.Buffer, text string) {
	short := map[rune]string{'"': `\"`, '\\': `\\`, '\b': `\b`, '\f': `\f`, '\n': `\n`, '\r': `\r`, '\t': `\t`}
	out.WriteByte('"')
	for _, char := range text {
		if escaped, known := short[char]; known {
			out.WriteString(escaped)
		} else if char < 0x20 {
			fmt.Fprintf(out, `\u%04x`, char)
		} else {
			out.WriteRune(char)
		}
	}
	out.WriteByte('"')
}
