// SPDX-License-Identifier: GPL-2.0

// The load generator of bench.sh, on etcd's Go client.
//
//	load ENDPOINT put|get|watch|idle COUNT SECONDS
//
// put and get use COUNT connections, each with one request outstanding. watch has COUNT watchers
// of one key on 10 connections, and measures from the start of a put to each event. It prints
// operations or events per second, and the median latency in ms. idle has COUNT connections that
// watch keys which nobody writes.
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

func main() {
	mode, count := os.Args[2], must(strconv.Atoi(os.Args[3]))
	duration := must(time.ParseDuration(os.Args[4] + "s"))
	var all []time.Duration
	if mode == "idle" {
		for i, client := range connect(count) {
			<-client.Watch(ctx, fmt.Sprint("quiet/", i, "/"), clientv3.WithPrefix(),
				clientv3.WithCreatedNotify())
		}
		fmt.Println("watching")
		time.Sleep(duration)
		return
	}
	if mode == "watch" {
		clients := connect(11)
		arrivals := watch(clients[1:], count)
		for end := time.Now().Add(duration); time.Now().Before(end); {
			start := time.Now()
			must(clients[0].Put(ctx, "watched", value))
			for i := 0; i < count; i++ {
				all = append(all, (<-arrivals).Sub(start))
			}
		}
	} else {
		clients := connect(count)
		all = requests(clients, mode == "put", time.Now().Add(duration))
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	fmt.Printf("%.0f %.3f\n", float64(len(all))/duration.Seconds(), all[len(all)/2].Seconds()*1000)
}
