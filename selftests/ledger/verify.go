// SPDX-License-Identifier: GPL-2.0

// Verifies a receipt or an archive by the manual, with Go's sumdb/note and sumdb/tlog.
//
// usage: verify FINGERPRINT PROOF
package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"log"
	"math/bits"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func require(condition bool, what string) {
	if !condition {
		log.Fatal(what)
	}
}

func unbase64(text string) []byte { return must(base64.StdEncoding.Strict().DecodeString(text)) }
func read(path ...string) string  { return string(must(os.ReadFile(filepath.Join(path...)))) }
func lines(text string) []string  { return strings.Split(strings.TrimSuffix(text, "\n"), "\n") }
func number(text string) int64    { return must(strconv.ParseInt(text, 10, 64)) }
func digest(text string) string   { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// open returns the text of a note, or "" if no quorum of the roster has signed it.
func open(signed, roster string) string {
	var verifiers []note.Verifier
	var quorum int64
	weight := map[string]int64{}
	for _, line := range lines(roster) {
		switch w := strings.Fields(line); w[0] {
		case "quorum":
			quorum = number(w[1])
		case "voter":
			name := "kpbft/voter/" + w[1]
			weight[name] = number(w[2])
			key := must(note.NewEd25519VerifierKey(name, unbase64(w[3])))
			verifiers = append(verifiers, must(note.NewVerifier(key)))
		}
	}
	n, err := note.Open([]byte(signed), note.VerifierList(verifiers...))
	if err != nil {
		return ""
	}
	for _, signature := range n.Sigs {
		quorum -= weight[signature.Name]
	}
	if quorum > 0 {
		return ""
	}
	return n.Text
}

// head verifies the chain and a checkpoint, and returns the size and the root of the tree.
func head(checkpoint, chain, fingerprint string) (int64, tlog.Hash) {
	links := regexp.MustCompile("(?m)^kpbft roster v1\n").Split(chain, -1)[1:]
	roster := "kpbft roster v1\n" + links[0]
	require(digest(roster) == fingerprint, "another fingerprint")
	text := open(checkpoint, roster)
	for _, link := range links[1:] {
		next := open("kpbft roster v1\n"+link, roster)
		require(strings.Contains(next, "\nfollows "+digest(roster)+"\n"), "a broken chain")
		roster = next
		if text == "" {
			text = open(checkpoint, roster)
		}
	}
	line := lines(text)
	require(len(line) == 3 && line[0] == "kpbft/"+fingerprint, "no signed checkpoint")
	return number(line[1]), must(tlog.ParseHash(line[2]))
}

func checkValue(entry string, salt, value []byte) {
	sum := sha256.Sum256(append(append([]byte{}, salt...), value...))
	require(bytes.Equal(sum[:], unbase64(strings.Split(entry, "\t")[7])), "another value")
}

func receipt(text, fingerprint string) {
	proof, checkpoint, _ := strings.Cut(text, "\n\n")
	line := lines(proof)
	require(line[0] == "c2sp.org/tlog-proof@v1", "no receipt")
	entry, rest, _ := bytes.Cut(unbase64(strings.TrimPrefix(line[1], "extra ")), []byte("\n"))
	end := 36 + binary.LittleEndian.Uint32(rest[32:])
	size, root := head(checkpoint, string(rest[end:]), fingerprint)
	var path tlog.RecordProof
	for _, hash := range line[3:] {
		path = append(path, must(tlog.ParseHash(hash)))
	}
	index := number(strings.TrimPrefix(line[2], "index "))
	must(0, tlog.CheckRecord(path, size, root, index, tlog.RecordHash(entry)))
	checkValue(string(entry), rest[:32], rest[36:end])
	fmt.Printf("%s\n", rest[36:end])
}

func part(dir, chain, fingerprint string) int {
	size, root := head(read(dir, "checkpoint"), chain, fingerprint)
	frontier, entries := lines(read(dir, "frontier")), lines(read(dir, "entries"))
	stored := map[int64]tlog.Hash{}
	hashes := tlog.HashReaderFunc(func(indexes []int64) (found []tlog.Hash, err error) {
		for _, index := range indexes {
			found = append(found, stored[index])
		}
		return
	})
	first, at := number(frontier[0]), int64(0)
	for _, hash := range frontier[1:] {
		level := bits.Len64(uint64(first-at)) - 1
		stored[tlog.StoredHashIndex(level, at>>level)] = must(tlog.ParseHash(hash))
		at += 1 << level
	}
	for _, entry := range entries {
		for i, hash := range must(tlog.StoredHashes(at, []byte(entry), hashes)) {
			stored[tlog.StoredHashIndex(0, at)+int64(i)] = hash
		}
		at++
	}
	require(at == size && must(tlog.TreeHash(size, hashes)) == root, "another root")
	for _, line := range lines(read(dir, "values")) {
		field := strings.Split(line, "\t")
		checkValue(entries[number(field[0])-first], unbase64(field[1]), unbase64(field[2]))
	}
	return len(entries)
}

func main() {
	fingerprint, proof := os.Args[1], os.Args[2]
	if !must(os.Stat(proof)).IsDir() {
		receipt(read(proof), fingerprint)
		return
	}
	for _, dir := range must(filepath.Glob(proof + "/0*")) {
		fmt.Println(part(dir, read(proof, "rosters"), fingerprint))
	}
}
