// SPDX-License-Identifier: GPL-2.0

// Package integration replaces the test harness of etcd's Go client. It gives each test a new
// server, which the program $SERVER runs until its standard input ends, and skips the tests
// that manipulate etcd's members. See go-client.sh.
package integration

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

const (
	RequestWaitTimeout = 10 * time.Second
	ThroughProxy       = false
)

type ClusterConfig struct {
	Size                                               int
	MaxRequestBytes                                    uint
	QuotaBackendBytes                                  int64
	ClientMaxCallSendMsgSize, ClientMaxCallRecvMsgSize int
	SkipCreatingClient                                 bool
	WatchProgressNotifyInterval                        time.Duration
}

type serverConfig struct{}

func (serverConfig) ReqTimeout() time.Duration { return RequestWaitTimeout }

// All members are the same server.
type member struct {
	t             *testing.T
	endpoint      string
	ElectionTicks int
	ServerConfig  serverConfig
}

func (m *member) skip()                        { m.t.Skip("it manipulates etcd's members") }
func (m *member) GRPCAddr() string             { return m.endpoint }
func (m *member) Stop(testing.TB)              { m.skip() }
func (m *member) Terminate(testing.TB)         { m.skip() }
func (m *member) WaitOK(testing.TB)            { m.skip() }
func (m *member) Restart(testing.TB) error     { m.skip(); return nil }
func (m *member) DropConnections()             { m.skip() }
func (m *member) PauseConnections()            { m.skip() }
func (m *member) UnpauseConnections()          { m.skip() }
func (m *member) StopNotify() <-chan struct{}  { m.skip(); return nil }
func (m *member) ReadyNotify() <-chan struct{} { m.skip(); return nil }

// Metric returns the number of watchers, which is the only metric that the tests ask for.
func (m *member) Metric(string) (string, error) {
	response, err := http.Get("http://" + m.endpoint + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	_, rest, _ := strings.Cut(string(page), "\npbft_etcd_watchers ")
	value, _, _ := strings.Cut(rest, "\n")
	return value, err
}

type ClusterV3 struct {
	Members []*member
	clients []*clientv3.Client
	server  *exec.Cmd
	stdin   io.Closer
}

func NewClusterV3(t *testing.T, cfg *ClusterConfig) *ClusterV3 {
	if cfg.QuotaBackendBytes != 0 || (cfg.MaxRequestBytes != 0 && cfg.MaxRequestBytes != 3<<19) {
		t.Skip("it needs a server with other size limits")
	}
	// The tests that do not choose an interval expect this one.
	interval := 3 * time.Second
	if cfg.WatchProgressNotifyInterval != 0 {
		interval = cfg.WatchProgressNotifyInterval
	}
	c := &ClusterV3{server: exec.Command(os.Getenv("SERVER"),
		"--watch-progress-notify-interval", interval.String())}
	c.server.Stderr = os.Stderr
	c.stdin, _ = c.server.StdinPipe()
	stdout, _ := c.server.StdoutPipe()
	if err := c.server.Start(); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	endpoint := strings.TrimSpace(line)
	for i := 0; i < cfg.Size; i++ {
		client, err := clientv3.New(clientv3.Config{
			Endpoints:          []string{endpoint},
			DialTimeout:        time.Minute,
			DialOptions:        []grpc.DialOption{grpc.WithBlock()},
			MaxCallSendMsgSize: cfg.ClientMaxCallSendMsgSize,
			MaxCallRecvMsgSize: cfg.ClientMaxCallRecvMsgSize,
		})
		if err != nil {
			t.Fatalf("%s: %v", endpoint, err)
		}
		c.clients = append(c.clients, client)
		c.Members = append(c.Members, &member{t: t, endpoint: endpoint, ElectionTicks: 10})
	}
	WaitClientV3(t, c.clients[0])
	return c
}

func (c *ClusterV3) Terminate(testing.TB) {
	for _, client := range c.clients {
		if client != nil {
			client.Close()
		}
	}
	c.stdin.Close()
	c.server.Wait()
}

func (c *ClusterV3) Client(i int) *clientv3.Client            { return c.clients[i] }
func (c *ClusterV3) RandClient() *clientv3.Client             { return c.clients[0] }
func (c *ClusterV3) TakeClient(i int)                         { c.clients[i] = nil }
func (c *ClusterV3) WaitLeader(testing.TB) int                { return 0 }
func (c *ClusterV3) AddAndLaunchLearnerMember(testing.TB)     { c.Members[0].skip() }
func (c *ClusterV3) GetLearnerMembers() ([]*pb.Member, error) { return nil, nil }

func WaitClientV3(t testing.TB, kv clientv3.KV) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := kv.Get(ctx, "/"); err != nil {
		t.Fatal(err)
	}
}
