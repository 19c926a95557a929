// SPDX-License-Identifier: GPL-2.0

// The client of bench-kubernetes.sh. It measures one round on a Kubernetes API server.
//
//	objects URL CERTIFICATE TOKEN NAMESPACE OBJECTS WATCHERS
//
// In a new namespace it creates and updates so many ConfigMaps beside the watchers, and lists them.
// It then creates as many Secrets, and lists those. It prints the creations and the updates a second,
// the median ms from a single update to its last event, and the ms of both lists. It fails unless
// every watcher gets every event, and the lists are complete.
package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net/http"
	"net/url"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	size     = 4096 // bytes of data in an object, which is about as much as a pod has
	writers  = 32
	singles  = 51 // updates that are timed one by one
	listings = 3  // lists of each kind
	perPage  = 500
	patience = 10 * time.Minute
)

var (
	client             http.Client
	server, token      string
	objects, watchers  int
	namespace, payload string
	events             chan struct{} // one for each event of each watcher
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func send(method, path, body string) io.ReadCloser {
	request := must(http.NewRequest(method, server+"/api/v1/namespaces"+path, strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response := must(client.Do(request))
	if response.StatusCode >= 300 {
		log.Fatalf("%s %s: %s", method, path, must(io.ReadAll(response.Body)))
	}
	return response.Body
}

func call(method, path, body string) []byte {
	response := send(method, path, body)
	defer response.Close()
	return must(io.ReadAll(response))
}

// field returns the first string of this name. Decoding all of the JSON would take processor time
// from the servers.
func field(json []byte, name string) string {
	_, rest, _ := bytes.Cut(json, []byte(`"`+name+`":"`))
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(value)
}

// write creates object i if version is empty, and otherwise updates that version. It returns the new one.
func write(kind string, i int, version string) string {
	name := fmt.Sprint("object-", i)
	method, path := "POST", "/"+namespace+"/"+kind
	if version != "" {
		method, path = "PUT", path+"/"+name
	}
	// The API server would skip an update that changes nothing.
	body := fmt.Sprintf(`{"metadata":{"name":%q,"resourceVersion":%q,"labels":{"after":"v%s"}},"data":{"a":"%s"}}`,
		name, version, version, payload)
	return field(call(method, path, body), "resourceVersion")
}

// watch reports the events after this version. The API server ends a watch that falls behind, which
// then resumes, as an informer's does.
func watch(version string, established func()) {
	for {
		response := send("GET", "/"+namespace+"/configmaps?watch=true&resourceVersion="+version, "")
		established()
		established = func() {}
		for lines := bufio.NewReaderSize(response, 16*size); ; {
			line, err := lines.ReadSlice('\n')
			if err != nil {
				break
			}
			if field(line, "type") == "ERROR" {
				log.Fatalf("a watch has failed: %s", line)
			}
			version = field(line, "resourceVersion")
			events <- struct{}{}
		}
		response.Close()
	}
}

func awaitEvents(writes int) {
	deadline := time.NewTimer(patience)
	defer deadline.Stop()
	for left := writes * watchers; left > 0; left-- {
		select {
		case <-events:
		case <-deadline.C:
			log.Fatalf("the watchers lack %d events", left)
		}
	}
}

func writeAll(kind string, versions []string) {
	var running sync.WaitGroup
	running.Add(writers)
	for first := 0; first < writers; first++ {
		go func(i int) {
			defer running.Done()
			for ; i < objects; i += writers {
				versions[i] = write(kind, i, versions[i])
			}
		}(first)
	}
	running.Wait()
}

// list reads the latest state in pages, as kubectl does, and returns its version.
func list(kind string, expected int) (version string) {
	found := 0
	for next, more := "", true; more; more = next != "" {
		page := call("GET", fmt.Sprintf("/%s/%s?limit=%d&continue=%s", namespace, kind, perPage,
			url.QueryEscape(next)), "")
		found += bytes.Count(page, []byte(`"name":"object-`))
		version, next = field(page, "resourceVersion"), field(page, "continue")
	}
	if found != expected {
		log.Fatalf("a list has %d of %d %s", found, expected, kind)
	}
	return version
}

// medianMs runs a step so many times, and returns the median of its durations.
func medianMs(times int, step func()) float64 {
	took := make([]float64, times)
	for i := range took {
		began := time.Now()
		step()
		took[i] = 1000 * time.Since(began).Seconds()
	}
	sort.Float64s(took)
	return took[times/2]
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 7 {
		log.Fatal("usage: objects URL CERTIFICATE TOKEN NAMESPACE OBJECTS WATCHERS")
	}
	server, token, namespace = os.Args[1], os.Args[3], os.Args[4]
	objects, watchers = must(strconv.Atoi(os.Args[5])), must(strconv.Atoi(os.Args[6]))
	if objects < 1 || watchers < 1 {
		log.Fatal("there must be at least one object and one watcher")
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(os.Args[2])))
	client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots},
		MaxIdleConnsPerHost: writers, DisableCompression: true, ResponseHeaderTimeout: patience}
	noise := make([]byte, size)
	rand.New(rand.NewSource(1)).Read(noise)
	encoded := base64.StdEncoding.EncodeToString(noise)
	payload, events = encoded[:size], make(chan struct{}, objects*watchers)

	call("POST", "", fmt.Sprintf(`{"metadata":{"name":%q}}`, namespace))
	var watching sync.WaitGroup
	watching.Add(watchers)
	for i, version := 0, list("configmaps", 0); i < watchers; i++ {
		go watch(version, watching.Done)
	}
	watching.Wait()

	versions := make([]string, objects)
	perSecond := func() float64 {
		return 1000 * float64(objects) / medianMs(1, func() {
			writeAll("configmaps", versions)
			awaitEvents(objects)
		})
	}
	created, updated := perSecond(), perSecond()
	single := medianMs(singles, func() {
		versions[0] = write("configmaps", 0, versions[0])
		awaitEvents(1)
	})
	cached := medianMs(listings, func() { list("configmaps", objects) })
	payload = encoded // a Secret is stored without this encoding
	writeAll("secrets", make([]string, objects))
	stored := medianMs(listings, func() { list("secrets", objects) })
	fmt.Printf("%.0f %.0f %.2f %.0f %.0f\n", created, updated, single, cached, stored)
}
