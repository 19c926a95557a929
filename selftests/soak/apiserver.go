// SPDX-License-Identifier: GPL-2.0

// The client of soak.py. It uses etcd's API as Kubernetes' API server does, and checks the history.
//
//	apiserver ENDPOINT BYTES WRITES-PER-SECOND SEED
//
// It fills the store with BYTES of values, and ages it. It then prints a line each second with the
// writes, the longest wait in ms and the bytes of the state. SIGTERM ends the load. It then checks
// the history, and prints "checked". After SIGUSR1 it no longer makes up for the time lost until then.
//
// The cluster never has more faults than it tolerates, so any error is a failure. Hence the outcome
// of each write is known, and the revisions give the order against which all reads are checked.
package main

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"log"
	"math/rand"
	"os"
	"os/signal"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/mvcc/mvccpb"
)

const (
	smallest, largest = 100, 4096 // bytes of a value
	perNamespace      = 500       // objects
	perRequest        = 100       // objects that one request fills or lists
	fillers, writers  = 4, 16
	age               = 2  // updates of each small object before the load begins, on average
	eventTTL          = 15 // seconds
	leaseReuse        = 5 * time.Second
	master            = "/registry/masterleases/self"
)

// One write of a key. A count of 0 is a deletion; otherwise the count determines the value.
type change struct {
	revision int64
	count    int
}

// A list of one namespace. Its digest covers the keys and their changes.
type listing struct {
	namespace int
	revision  int64
	digest    uint64
}

var (
	ctx     = context.Background()
	etcd    *clientv3.Client
	noise   = make([]byte, 1<<16)
	objects int

	stopping              atomic.Bool
	writes, longest, seen atomic.Int64 // seen is the highest revision of any response
	watchedTo, state      atomic.Int64
	dueSince              atomic.Int64 // steps that were due before this Unix time in ms are left out

	lock     sync.Mutex // protects the rest
	written  = map[string][]change{}
	watched  = map[string][]change{}
	expiry   = map[string]time.Time{} // of each living event: its lease does not end earlier
	listings []listing
)

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func expect(holds bool, format string, arguments ...any) {
	if !holds {
		log.Fatalf(format, arguments...)
	}
}

func raise(to *atomic.Int64, value int64) {
	for old := to.Load(); old < value && !to.CompareAndSwap(old, value); old = to.Load() {
	}
}

func hash(parts ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, parts...)
	return h.Sum64()
}

func prefix(namespace int) string { return fmt.Sprintf("/registry/pods/%05d/", namespace) }
func name(object int) string      { return fmt.Sprintf("%s%08d", prefix(object/perNamespace), object) }

// A key keeps the size of its value, so that the size of the state stays the same.
func value(key string, count int) []byte {
	size := smallest + hash(key)%(largest-smallest+1)
	from := hash(key, count) % uint64(len(noise)-largest)
	return append(fmt.Appendf(nil, "%09d", count), noise[from:from+size-9]...)
}

// changeOf verifies a record's value, and returns the write that has produced it.
func changeOf(kv *mvccpb.KeyValue) change {
	count := must(strconv.Atoi(fmt.Sprintf("%.9s", kv.Value)))
	expect(bytes.Equal(kv.Value, value(string(kv.Key), count)), "%s has a wrong value", kv.Key)
	return change{kv.ModRevision, count}
}

func record(key string, c change) {
	lock.Lock()
	defer lock.Unlock()
	written[key] = append(written[key], c)
}

// at returns the last write of a key up to this revision.
func at(key string, revision int64) change {
	lock.Lock()
	defer lock.Unlock()
	all := written[key]
	if n := sort.Search(len(all), func(i int) bool { return all[i].revision > revision }); n > 0 {
		return all[n-1]
	}
	return change{}
}

func latest(key string) change { return at(key, 1<<62) }

// timed runs a request, which returns its revision and whether it has written. Linearizability
// demands that it comes after every request that was answered before it began.
func timed(request func() (int64, bool)) int64 {
	before, start := seen.Load(), time.Now()
	revision, wrote := request()
	raise(&longest, time.Since(start).Milliseconds())
	expect(revision > before || revision == before && !wrote,
		"a response has revision %d, after an earlier one with %d", revision, before)
	raise(&seen, revision)
	return revision
}

// parallel runs that many goroutines, and returns a function that waits for them.
func parallel(count int, run func(int)) func() {
	var running sync.WaitGroup
	for i := 0; i < count; i++ {
		running.Add(1)
		go func(i int) { defer running.Done(); run(i) }(i)
	}
	return running.Wait
}

// paced runs a step at this rate until the load ends, and makes up for the time that it has lost.
func paced(perSecond float64, step func()) {
	period := time.Duration(float64(time.Second) / perSecond)
	for next := time.Now(); !stopping.Load(); time.Sleep(time.Until(next)) {
		step()
		next = next.Add(period)
		for next.UnixMilli() < dueSince.Load() {
			next = next.Add(period)
		}
	}
}

// store writes these objects in one transaction.
func store(chosen []int) {
	var puts []clientv3.Op
	for _, i := range chosen {
		puts = append(puts, clientv3.OpPut(name(i), string(value(name(i), 1))))
	}
	revision := must(etcd.Txn(ctx).Then(puts...).Commit()).Header.Revision
	raise(&seen, revision)
	for _, i := range chosen {
		record(name(i), change{revision, 1})
	}
}

// fill creates one filler's share of the objects, and then ages the store by rewriting random ones.
// Updates leave gaps in LMDB's pages, so a new database grows until most objects have been updated.
// Large values have pages of their own, so it saves time to leave those out.
func fill(filler int, random *rand.Rand) {
	var own, small []int
	for i := filler; i < objects; i += fillers {
		own = append(own, i)
		if len(value(name(i), 1)) < largest/2 {
			small = append(small, i)
		}
	}
	for first := 0; first < len(own); first += perRequest {
		store(own[first:min(first+perRequest, len(own))])
	}
	count := min(perRequest, len(small))
	for done := 0; done < age*len(small); done += count {
		for i := 0; i < count; i++ {
			other := i + random.Intn(len(small)-i)
			small[i], small[other] = small[other], small[i]
		}
		store(small[:count])
	}
}

func min(a, b int) int {
	if a < b {
		return a
	}
	return b
}

// write makes a change if the key has the revision that Kubernetes would know: 0 if it is absent.
// With stale, it claims another revision instead, and must get the present record back.
func write(key string, count int, stale bool, options ...clientv3.OpOption) {
	was, op, known := latest(key), clientv3.OpDelete(key), int64(0)
	if count > 0 {
		op = clientv3.OpPut(key, string(value(key, count)), options...)
	}
	if was.count > 0 {
		known = was.revision
	}
	if stale {
		known--
	}
	revision := timed(func() (int64, bool) {
		r := must(etcd.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", known)).
			Then(op).Else(clientv3.OpGet(key)).Commit())
		expect(r.Succeeded != stale, "the comparison of %s with %d is wrong", key, known)
		if stale {
			kvs := r.Responses[0].GetResponseRange().Kvs
			expect(len(kvs) == 1 && changeOf(kvs[0]) == was, "a conflict misreports %s", key)
		}
		return r.Header.Revision, r.Succeeded
	})
	if !stale {
		record(key, change{revision, count})
		writes.Add(1)
	}
}

func get(key string) {
	timed(func() (int64, bool) {
		r := must(etcd.Get(ctx, key))
		expect(len(r.Kvs) == 1 && changeOf(r.Kvs[0]) == latest(key), "a get misreports %s", key)
		return r.Header.Revision, false
	})
}

// Each writer has its own objects, so it knows their state. Half of its updates go to a few.
func writer(self int, rate float64, random *rand.Rand) {
	var lease clientv3.LeaseID
	var granted time.Time
	gone, count := "", 1
	paced(rate, func() {
		count++
		key := name(self + writers*random.Intn([]int{objects / writers, 10}[random.Intn(2)]))
		switch kind := random.Intn(10); {
		case gone != "":
			write(gone, count, false)
			gone = ""
		case kind == 0:
			write(key, 0, false)
			gone = key
		case kind == 1:
			if time.Since(granted) > leaseReuse {
				granted = time.Now()
				lease = must(etcd.Grant(ctx, eventTTL)).ID
			}
			key = fmt.Sprint("/registry/events/", self, "/", count)
			lock.Lock()
			expiry[key] = granted.Add(eventTTL * time.Second)
			lock.Unlock()
			write(key, count, false, clientv3.WithLease(lease))
		case kind == 2:
			write(key, count, true)
			write(key, count, false)
		default:
			get(key)
			write(key, count, false)
		}
	})
}

// list reads a namespace in pages, all at the revision of the first. On a slow machine that
// revision may be compacted meanwhile, and the list then begins again.
func list(namespace int) {
	l, from, more := listing{namespace: namespace}, prefix(namespace), true
	page := func() (int64, bool) {
		r, err := etcd.Get(ctx, from, clientv3.WithRev(l.revision), clientv3.WithLimit(perRequest),
			clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix(namespace))))
		if err == rpctypes.ErrCompacted && l.revision != 0 {
			l, from = listing{namespace: namespace}, prefix(namespace)
			return 0, false
		}
		for _, kv := range must(r, err).Kvs {
			l.digest, from = hash(l.digest, string(kv.Key), changeOf(kv)), string(kv.Key)+"\x00"
		}
		more = r.More
		return r.Header.Revision, false
	}
	for more {
		if l.revision == 0 {
			l.revision = timed(page)
		} else {
			page()
		}
	}
	lock.Lock()
	defer lock.Unlock()
	listings = append(listings, l)
}

// watch records the events of one kind of object, from this revision on.
func watch(kind string, from int64) {
	for r := range etcd.Watch(ctx, kind, clientv3.WithPrefix(), clientv3.WithRev(from),
		clientv3.WithPrevKV()) {
		must(0, r.Err())
		lock.Lock()
		for _, e := range r.Events {
			key, c := string(e.Kv.Key), change{e.Kv.ModRevision, 0}
			expect(c.revision >= from, "the watch of %s goes back to %d", kind, c.revision)
			from = c.revision
			if e.Type == mvccpb.PUT {
				c = changeOf(e.Kv)
			}
			if all := watched[key]; e.PrevKv != nil {
				expect(len(all) > 0 && changeOf(e.PrevKv) == all[len(all)-1],
					"the event of %s at %d has a wrong previous value", key, from)
			}
			if ends, leased := expiry[key]; leased && e.Type == mvccpb.DELETE {
				expect(time.Now().After(ends), "the lease of %s has expired early", key)
				delete(expiry, key)
				continue
			}
			watched[key] = append(watched[key], c)
		}
		lock.Unlock()
		raise(&watchedTo, from)
	}
	log.Fatalf("the watch of %s has ended", kind)
}

// The key of a lease that is kept alive must last through the whole run.
func keepMaster() {
	lease := must(etcd.Grant(ctx, 4*eventTTL)).ID
	write(master, 1, false, clientv3.WithLease(lease))
	for range must(etcd.KeepAlive(ctx, lease)) {
	}
	log.Fatal("the lease that is kept alive has ended")
}

func await(what string, holds func() bool) {
	for end := time.Now().Add(10 * time.Minute); !holds(); time.Sleep(100 * time.Millisecond) {
		expect(time.Now().Before(end), "%s", what)
	}
}

func check() {
	await("some leases do not expire", func() bool {
		lock.Lock()
		defer lock.Unlock()
		return len(expiry) == 0
	})
	// The watch of the objects is complete when it has delivered this last write.
	write(name(0), 1, false)
	await("the watch stays behind", func() bool { return watchedTo.Load() >= seen.Load() })
	get(master)
	parallel(4, func(self int) {
		for namespace := self; namespace < objects/perNamespace; namespace += 4 {
			list(namespace)
		}
	})()
	for _, l := range listings {
		digest := uint64(0)
		for i := l.namespace * perNamespace; i < (l.namespace+1)*perNamespace; i++ {
			if c := at(name(i), l.revision); c.count > 0 {
				digest = hash(digest, name(i), c)
			}
		}
		expect(digest == l.digest, "the list of %s at %d is wrong", prefix(l.namespace), l.revision)
	}
	lock.Lock()
	expect(len(watched) == len(written), "the watches report keys that were not written")
	total := 0
	for key, all := range written {
		expect(fmt.Sprint(all) == fmt.Sprint(watched[key]), "%s was written as %v, but watched as %v",
			key, all, watched[key])
		total += len(all)
	}
	fmt.Printf("checked %d writes and %d lists\n", total, len(listings))
}

func main() {
	log.SetFlags(0)
	// DialTimeout also limits the wait for a lease's first renewal, by default to five seconds.
	etcd = must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2], DialTimeout: time.Minute}))
	size, rate, seed := must(strconv.Atoi(os.Args[2])), must(strconv.Atoi(os.Args[3])),
		must(strconv.ParseInt(os.Args[4], 10, 64))
	random := rand.New(rand.NewSource(seed))
	random.Read(noise)
	objects = (size/((smallest+largest)/2)/perNamespace + 1) * perNamespace
	parallel(fillers, func(self int) { fill(self, rand.New(rand.NewSource(seed-1-int64(self)))) })()
	for key, all := range written {
		watched[key] = append([]change(nil), all...)
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1)
	for _, kind := range []string{"pods", "events", "masterleases"} {
		go watch("/registry/"+kind+"/", seen.Load()+1)
	}
	go keepMaster()
	waitForWriters := parallel(writers, func(self int) {
		writer(self, float64(rate)/writers, rand.New(rand.NewSource(seed+1+int64(self))))
	})
	waitForLists := parallel(1, func(int) {
		paced(float64(rate)/300, func() { list(random.Intn(objects / perNamespace)) })
	})
	go paced(1, func() { state.Store(must(etcd.Status(ctx, os.Args[1])).DbSize) })
	go paced(1, func() { fmt.Println("second", writes.Swap(0), longest.Swap(0), state.Load()) })
	for <-signals == syscall.SIGUSR1 {
		dueSince.Store(time.Now().UnixMilli())
	}
	stopping.Store(true)
	waitForWriters()
	waitForLists()
	check()
}
