// SPDX-License-Identifier: GPL-2.0

// The client of distance.py, on etcd's Go client.
//
//	distance ENDPOINT PERCENT fill DATA
//	distance ENDPOINT PERCENT measure ROW
//
// PERCENT scales the number of keys. fill writes the data that rows read. measure connects and
// prints an empty line. Then it measures once for each line of its input, and prints the seconds.
// It fails if a result is incomplete.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

var (
	ctx    = context.Background()
	client *clientv3.Client
	prefix = clientv3.WithPrefix()
	// The numbers of keys or events, before they are scaled.
	counts = map[string]int{"large": 8000, "medium": 40000, "small": 20000, "updates": 3000, "agents": 1000}
	sizes  = map[string]int{"large": 4096, "medium": 1024, "small": 100, "updates": 4096, "few": 1024}
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func expect(what string, got, wanted int) {
	if got != wanted {
		log.Fatalf("%s: %d instead of %d", what, got, wanted)
	}
}

// write puts count keys in transactions of batch, of which up to 16 are outstanding.
func write(count, batch, size int, key func(int) string) {
	value := strings.Repeat("v", size)
	var running sync.WaitGroup
	slots := make(chan bool, 16)
	for i := 0; i < count; {
		var puts []clientv3.Op
		for ; i < count && len(puts) < batch; i++ {
			puts = append(puts, clientv3.OpPut(key(i), value))
		}
		slots <- true
		running.Add(1)
		go func() {
			defer running.Done()
			must(client.Txn(ctx).Then(puts...).Commit())
			<-slots
		}()
	}
	running.Wait()
}

// Each agent's configuration is written once among the agents' reports, and again after all of them.
func fillAgents(agents int) {
	order := rand.New(rand.NewSource(1)).Perm(agents)
	config := func(i int) string { return fmt.Sprintf("/agents/%04d/config", order[i]) }
	for first := 0; first < agents; first += 10 {
		write(10, 1, 3, func(i int) string { return config(first + i) })
		write(400, 10, 500, func(i int) string {
			return fmt.Sprintf("/agents/%04d/status", order[(40*first+i)%agents])
		})
	}
	write(agents, 10, 3, config)
}

func fill(data string) {
	key := func(i int) string { return fmt.Sprintf("/%s/%06d", data, i) }
	switch data {
	case "agents":
		fillAgents(counts[data])
	case "updates":
		write(100, 10, sizes[data], key)
		must(client.Put(ctx, "start", ""))
		write(counts[data], 10, sizes[data], func(i int) string { return key(i % 100) })
	default:
		write(counts[data], 40000/(sizes[data]+300), sizes[data], key)
	}
}

func list(data string, size int, options ...clientv3.OpOption) {
	kvs := must(client.Get(ctx, "/"+data+"/", append(options, prefix)...)).Kvs
	expect("keys", len(kvs), counts[data])
	for _, kv := range kvs {
		expect("bytes in a value", len(kv.Value), size)
	}
}

// As in Kubernetes, the later pages ask for the revision of the first.
func pages() {
	got, revision := 0, int64(0)
	for from, more := "/medium/", true; more; {
		page := must(client.Get(ctx, from, clientv3.WithRange("/medium0"), clientv3.WithLimit(500),
			clientv3.WithRev(revision)))
		if revision == 0 {
			revision = page.Header.Revision
		}
		for _, kv := range page.Kvs {
			got += len(kv.Value)
		}
		from, more = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", page.More
	}
	expect("bytes", got, counts["medium"]*sizes["medium"])
}

// watch creates all watches on one stream at once, which clientv3.Watch does not do, and waits for
// their events. Each has size bytes in its value and its previous value.
func watch(requests []*pb.WatchCreateRequest, events, size int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream := must(pb.NewWatchClient(client.ActiveConnection()).Watch(ctx, grpc.MaxCallRecvMsgSize(1<<30)))
	go func() {
		for _, request := range requests {
			must(0, stream.Send(&pb.WatchRequest{
				RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}))
		}
	}()
	for events > 0 {
		response := must(stream.Recv())
		if response.Canceled {
			log.Fatal("a watch is canceled: ", response)
		}
		for _, event := range response.Events {
			got := len(event.Kv.Value)
			if event.PrevKv != nil {
				got += len(event.PrevKv.Value)
			}
			expect("bytes in an event", got, size)
			events--
		}
	}
	expect("missing events", events, 0)
}

func timed(action func()) time.Duration {
	start := time.Now()
	action()
	return time.Since(start)
}

// median repeats the action at least once, and then until done returns true.
func median(action func(), done func() bool) time.Duration {
	all := []time.Duration{timed(action)}
	for !done() {
		all = append(all, timed(action))
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	return all[len(all)/2]
}

func once(action func()) func() time.Duration {
	return func() time.Duration { return timed(action) }
}

func often(action func()) func() time.Duration {
	return func() time.Duration {
		end := time.Now().Add(300 * time.Millisecond)
		return median(action, func() bool { return time.Now().After(end) })
	}
}

func get() { expect("keys", len(must(client.Get(ctx, "key")).Kvs), 1) }
func put() { must(client.Put(ctx, "key", strings.Repeat("v", 256))) }

// The pause spreads the samples over the time, or quick phases would supply most of them.
func getBesideList() time.Duration {
	done := make(chan bool, 1)
	go func() {
		list("large", sizes["large"])
		done <- true
	}()
	return median(get, func() bool {
		time.Sleep(20 * time.Millisecond)
		return len(done) > 0
	})
}

// prepare does what must not be measured, and returns the measurement.
func prepare(row string) func() time.Duration {
	var requests []*pb.WatchCreateRequest
	switch row {
	case "list":
		return once(func() { list("large", sizes["large"]) })
	case "beside":
		return getBesideList
	case "pages":
		return once(pages)
	case "keys":
		return once(func() { list("medium", 0, clientv3.WithKeysOnly()) })
	case "small":
		return once(func() { list("small", sizes["small"]) })
	case "watch":
		requests = append(requests, &pb.WatchCreateRequest{
			Key: []byte("/updates/"), RangeEnd: []byte("/updates0"), PrevKv: true,
			StartRevision: must(client.Get(ctx, "start")).Kvs[0].ModRevision + 1})
		return once(func() { watch(requests, counts["updates"], 2*sizes["updates"]) })
	case "resume":
		for _, kv := range must(client.Get(ctx, "/agents/", prefix, clientv3.WithKeysOnly())).Kvs {
			if strings.HasSuffix(string(kv.Key), "/config") {
				requests = append(requests,
					&pb.WatchCreateRequest{Key: kv.Key, StartRevision: kv.CreateRevision + 1})
			}
		}
		return once(func() { watch(requests, counts["agents"], 3) })
	case "get":
		return often(get)
	case "put":
		return often(put)
	case "few":
		return often(func() { list("few", sizes["few"]) })
	case "event":
		events := client.Watch(ctx, "key", clientv3.WithCreatedNotify())
		<-events
		return often(func() {
			put()
			expect("events", len((<-events).Events), 1)
		})
	}
	log.Fatal("there is no row ", row)
	return nil
}

func main() {
	client = must(clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}}))
	for data := range counts {
		counts[data] = counts[data] * must(strconv.Atoi(os.Args[2])) / 100
	}
	counts["few"] = 50
	put()
	if os.Args[3] == "fill" {
		fill(os.Args[4])
		return
	}
	measure := prepare(os.Args[4])
	fmt.Println()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		fmt.Println(measure().Seconds())
	}
}
