// Package embed has the part of etcd's package of this name that the Kubernetes storage tests use. The
// server that it starts is Kontiki, as a process of its own. KONTIKI_COMMAND names its program and first
// arguments, separated by spaces.
package embed

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"
)

const askEvery = 20 * time.Millisecond

// Config has the fields that the tests set; each becomes a flag.
type Config struct {
	Name                                   string
	Dir                                    string
	InitialCluster                         string
	ListenPeerUrls, ListenClientUrls       []url.URL
	AdvertisePeerUrls, AdvertiseClientUrls []url.URL
	ClientTLSInfo                          transport.TLSInfo
	WatchProgressNotifyInterval            time.Duration
	QuotaBackendBytes                      int64
	// Kontiki always syncs, and writes its log to a file in Dir.
	UnsafeNoFsync    bool
	ZapLoggerBuilder func(*Config) error
}

func NewConfig() *Config { return &Config{Name: "default"} }

func NewZapLoggerBuilder(*zap.Logger) func(*Config) error { return nil }

func (c *Config) InitialClusterFromName(name string) string {
	return name + "=" + urls(c.AdvertisePeerUrls)
}

func (c *Config) flags() []string {
	flags := []string{
		"--name", c.Name, "--data-dir", filepath.Join(c.Dir, "data"),
		"--initial-cluster", c.InitialCluster,
		"--listen-peer-urls", urls(c.ListenPeerUrls),
		"--initial-advertise-peer-urls", urls(c.AdvertisePeerUrls),
		"--listen-client-urls", urls(c.ListenClientUrls),
		"--advertise-client-urls", urls(c.AdvertiseClientUrls),
	}
	if c.ClientTLSInfo.CertFile != "" {
		flags = append(flags, "--cert-file", c.ClientTLSInfo.CertFile,
			"--key-file", c.ClientTLSInfo.KeyFile, "--trusted-ca-file", c.ClientTLSInfo.TrustedCAFile)
	}
	if c.WatchProgressNotifyInterval != 0 {
		flags = append(flags, "--watch-progress-notify-interval", c.WatchProgressNotifyInterval.String())
	}
	if c.QuotaBackendBytes != 0 {
		flags = append(flags, "--quota-backend-bytes", strconv.FormatInt(c.QuotaBackendBytes, 10))
	}
	return flags
}

// Etcd is a server that runs until Close.
type Etcd struct {
	Server  *Server
	process *exec.Cmd
	ended   chan struct{}
	errors  chan error
}

// Server tells when it is ready, and where.
type Server struct {
	ready      chan struct{}
	clientURLs []string
	etcd       *Etcd
}

func StartEtcd(c *Config) (*Etcd, error) {
	command := strings.Fields(os.Getenv("KONTIKI_COMMAND"))
	if len(command) == 0 {
		return nil, fmt.Errorf("KONTIKI_COMMAND does not name the server")
	}
	log, err := os.Create(filepath.Join(c.Dir, "log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	process := exec.Command(command[0], append(command[1:], c.flags()...)...)
	process.Stdout, process.Stderr = log, log
	if err := process.Start(); err != nil {
		return nil, err
	}
	e := &Etcd{process: process, ended: make(chan struct{}), errors: make(chan error, 1)}
	e.Server = &Server{ready: make(chan struct{}), clientURLs: strings.Split(urls(c.AdvertiseClientUrls), ","), etcd: e}
	go e.wait()
	go e.Server.awaitHealth(c.ClientTLSInfo)
	return e, nil
}

// Close ends the server and returns when it has ended.
func (e *Etcd) Close() {
	_ = e.process.Process.Kill()
	<-e.ended
}

// Err tells of an end that nobody asked for. It is closed with the server.
func (e *Etcd) Err() <-chan error { return e.errors }

func (e *Etcd) wait() {
	// An end by a signal is one by Close.
	if err := e.process.Wait(); e.process.ProcessState.Exited() {
		e.errors <- fmt.Errorf("the server has ended: %w", err)
	}
	close(e.errors)
	close(e.ended)
}

func (s *Server) ReadyNotify() <-chan struct{} { return s.ready }

func (s *Server) Stop() { s.etcd.Close() }

func (s *Server) Cluster() *Server { return s }

func (s *Server) ClientURLs() []string { return s.clientURLs }

func (s *Server) awaitHealth(info transport.TLSInfo) {
	tls, err := info.ClientConfig()
	if err != nil {
		return
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: tls, DisableKeepAlives: true}}
	for {
		response, err := client.Get(s.clientURLs[0] + "/health")
		if err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusOK {
				close(s.ready)
				return
			}
		}
		select {
		case <-s.etcd.ended:
			return
		case <-time.After(askEvery):
		}
	}
}

func urls(list []url.URL) string {
	texts := make([]string, len(list))
	for i := range list {
		texts[i] = list[i].String()
	}
	return strings.Join(texts, ",")
}
