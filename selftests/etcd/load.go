// SPDX-License-Identifier: GPL-2.0

// The load generator of bench-requests.sh and bench-puts.sh, on etcd's Go client.
//
//	load ENDPOINT put|get|watch|large|update|idle|deletion COUNT SECONDS
//	load ENDPOINT fill COUNT PUTS
//
// put and get use COUNT connections, each with one request outstanding. watch has COUNT watchers
// of one key on 10 connections, and measures from the start of a put to each event. It prints
// operations or events per second, and the median latency in ms. large is like watch, with values of
// 1 MB and a connection for each watcher. update changes one key by transactions, while COUNT lists
// of 10 MB run on the same connection. idle has COUNT watchers of keys that nobody writes, on up to
// 100 connections. deletion writes COUNT keys and deletes them with one request. It measures from
// the start of that request to a watcher's last event. fill is like put, but writes PUTS new random
// keys with random values of 1 KB.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	ctx   = context.Background()
	value = strings.Repeat("v", 256)
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func connect(count int) (clients []*clientv3.Client) {
	for len(clients) < count {
		client := must(clientv3.New(clientv3.Config{Endpoints: []string{os.Args[1]}}))
		must(client.Put(ctx, "key", value))
		clients = append(clients, client)
	}
	return clients
}

func requests(clients []*clientv3.Client, put bool, end time.Time) (all []time.Duration) {
	var lock sync.Mutex
	var running sync.WaitGroup
	for _, client := range clients {
		running.Add(1)
		go func(client *clientv3.Client) {
			defer running.Done()
			for start := time.Now(); start.Before(end); start = time.Now() {
				if put {
					must(client.Put(ctx, fmt.Sprint("key", rand.Intn(10000)), value))
				} else {
					must(client.Get(ctx, "key"))
				}
				took := time.Since(start)
				lock.Lock()
				all = append(all, took)
				lock.Unlock()
			}
		}(client)
	}
	running.Wait()
	return all
}

func fill(clients []*clientv3.Client, puts int) []time.Duration {
	all := make([]time.Duration, puts)
	var begun atomic.Int64
	var running sync.WaitGroup
	for i, client := range clients {
		running.Add(1)
		go func(client *clientv3.Client, random *rand.Rand) {
			defer running.Done()
			value := make([]byte, 1024)
			for n := begun.Add(1); n <= int64(puts); n = begun.Add(1) {
				random.Read(value)
				start := time.Now()
				must(client.Put(ctx, fmt.Sprintf("%016x", random.Uint64()), string(value)))
				all[n-1] = time.Since(start)
			}
		}(client, rand.New(rand.NewSource(int64(i+1))))
	}
	running.Wait()
	return all
}

func watch(clients []*clientv3.Client, count int) <-chan time.Time {
	arrivals := make(chan time.Time, count)
	for i := 0; i < count; i++ {
		events := clients[i%len(clients)].Watch(ctx, "watched", clientv3.WithCreatedNotify())
		<-events
		go func() {
			for response := range events {
				arrivals <- must(time.Now(), response.Err())
			}
		}()
	}
	return arrivals
}

func updates(client *clientv3.Client, lists int, duration time.Duration) (all []time.Duration) {
	have := must(client.Get(ctx, "pod/", clientv3.WithPrefix(), clientv3.WithCountOnly())).Count
	for ; have < 5000; have += 100 {
		var puts []clientv3.Op
		for i := have; i < have+100; i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("pod/", i), strings.Repeat("v", 2000)))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	}
	var running sync.WaitGroup
	end := time.Now().Add(duration)
	for i := 0; i < lists; i++ {
		running.Add(1)
		go func() {
			defer running.Done()
			for time.Now().Before(end) {
				must(client.Get(ctx, "pod/", clientv3.WithPrefix()))
			}
		}()
	}
	// The pause spreads the samples over the time, or quick phases would supply most of them.
	for ; time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		start := time.Now()
		must(client.Txn(ctx).If(clientv3.Compare(clientv3.Version("key"), ">", 0)).
			Then(clientv3.OpPut("key", value)).Else(clientv3.OpGet("key")).Commit())
		all = append(all, time.Since(start))
	}
	running.Wait()
	return all
}

func events(connections, count int, value string, duration time.Duration) (all []time.Duration) {
	clients := connect(connections + 1)
	arrivals := watch(clients[1:], count)
	for end := time.Now().Add(duration); time.Now().Before(end); {
		start := time.Now()
		must(clients[0].Put(ctx, "watched", value))
		for i := 0; i < count; i++ {
			all = append(all, (<-arrivals).Sub(start))
		}
	}
	return all
}

func deletion(clients []*clientv3.Client, count int) time.Duration {
	for have := 0; have < count; {
		var puts []clientv3.Op
		for ; have < count && len(puts) < 128; have++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("doomed/%07d", have), value[:100]))
		}
		must(clients[0].Txn(ctx).Then(puts...).Commit())
	}
	events := clients[1].Watch(ctx, "doomed/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-events
	start := time.Now()
	must(clients[0].Delete(ctx, "doomed/", clientv3.WithPrefix()))
	for count > 0 {
		response := <-events
		count -= must(len(response.Events), response.Err())
	}
	return time.Since(start)
}

// With more than 100 watchers, their keys lie on both sides of those that put writes.
func idle(count int) {
	var clients []*clientv3.Client
	for i := 0; i < count; i++ {
		if i < 100 {
			clients = append(clients, connect(1)...)
		}
		prefix := fmt.Sprint([]string{"quiet/", "calm/"}[i/100%2], i, "/")
		<-clients[i%100].Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	}
	fmt.Println("watching")
}

func main() {
	mode, count := os.Args[2], must(strconv.Atoi(os.Args[3]))
	duration := must(time.ParseDuration(os.Args[4] + "s"))
	var all []time.Duration
	switch mode {
	case "idle":
		idle(count)
		time.Sleep(duration)
		return
	case "watch":
		all = events(10, count, value, duration)
	case "large":
		all = events(count, count, strings.Repeat("v", 1000000), duration)
	case "deletion":
		all = append(all, deletion(connect(2), count))
	case "fill":
		clients := connect(count)
		start := time.Now()
		all = fill(clients, must(strconv.Atoi(os.Args[4])))
		duration = time.Since(start)
	case "update":
		all = updates(connect(1)[0], count, duration)
	default:
		clients := connect(count)
		all = requests(clients, mode == "put", time.Now().Add(duration))
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	fmt.Printf("%.0f %.3f\n", float64(len(all))/duration.Seconds(), all[len(all)/2].Seconds()*1000)
}
