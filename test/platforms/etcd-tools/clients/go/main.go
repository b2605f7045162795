// What users of etcd's Go client do at once, while whoever started this kills the leader again and again:
// writes under a watch, a lease kept alive, a mutex, an election and transfers in transactions. Ends with
// an error that names what was lost, doubled or held by two.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	writers    = 4
	lockers    = 4
	candidates = 3
	accounts   = 5
	balance    = 100
	callTime   = 8 * time.Second
)

type job struct {
	name string
	run  func(context.Context, *clientv3.Client) (string, error)
}

var jobs = []job{
	{"watch", watchWrites}, {"lease", keepLease}, {"mutex", useMutex}, {"election", elect}, {"stm", transfer},
}

func main() {
	seconds, err := strconv.Atoi(os.Getenv("SECONDS_LONG"))
	check(err)
	client, err := connect()
	check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(seconds)*time.Second)
	defer cancel()
	var all sync.WaitGroup
	var failed atomic.Bool
	for _, one := range jobs {
		all.Add(1)
		go func() {
			defer all.Done()
			done, err := one.run(ctx, client)
			if err != nil {
				failed.Store(true)
				done = "FAILED: " + err.Error()
			}
			fmt.Printf("%-9s %s\n", one.name, done)
		}()
	}
	fmt.Println("running")
	all.Wait()
	if failed.Load() {
		os.Exit(1)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect() (*clientv3.Client, error) {
	authority, err := os.ReadFile(os.Getenv("CA_FILE"))
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(authority)
	own, err := tls.LoadX509KeyPair(os.Getenv("CERT_FILE"), os.Getenv("KEY_FILE"))
	if err != nil {
		return nil, err
	}
	return clientv3.New(clientv3.Config{
		Endpoints:            strings.Split(os.Getenv("ENDPOINTS"), ","),
		DialTimeout:          callTime,
		DialKeepAliveTime:    2 * time.Second,
		DialKeepAliveTimeout: 2 * time.Second,
		TLS:                  &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{own}},
	})
}

// call bounds one request. The jobs end by their own clock, so that no request is cut off by it.
func call[T any](run func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTime)
	defer cancel()
	return run(ctx)
}

// create makes a key that must not exist, as often as it takes: an answer may have been lost.
func create(client *clientv3.Client, key string) {
	absent := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	for {
		_, err := call(func(ctx context.Context) (*clientv3.TxnResponse, error) {
			return client.Txn(ctx).If(absent).Then(clientv3.OpPut(key, "")).Commit()
		})
		if err == nil {
			return
		}
	}
}

// watchWrites tells whether a watch is told of every write, once and in order.
func watchWrites(ctx context.Context, client *clientv3.Client) (string, error) {
	watching, stop := context.WithCancel(context.Background())
	defer stop()
	first, err := call(func(ctx context.Context) (*clientv3.GetResponse, error) { return client.Get(ctx, "w/") })
	if err != nil {
		return "", err
	}
	from := clientv3.WithRev(first.Header.Revision + 1)
	events := client.Watch(clientv3.WithRequireLeader(watching), "w/", clientv3.WithPrefix(), from)
	var written sync.WaitGroup
	var count atomic.Int64
	for writer := range writers {
		written.Add(1)
		go func() {
			defer written.Done()
			for i := 0; ctx.Err() == nil; i++ {
				create(client, fmt.Sprintf("w/%d/%d", writer, i))
				count.Add(1)
			}
		}()
	}
	go func() {
		written.Wait()
		create(client, "w/end")
	}()
	seen := map[string]bool{}
	last := int64(0)
	for {
		select {
		case response, isOpen := <-events:
			if !isOpen || response.Err() != nil {
				// A member without a leader ends its watches; their users go on after the last event.
				from = clientv3.WithRev(max(last, first.Header.Revision) + 1)
				events = client.Watch(clientv3.WithRequireLeader(watching), "w/", clientv3.WithPrefix(), from)
				continue
			}
			for _, event := range response.Events {
				key := string(event.Kv.Key)
				if seen[key] || event.Kv.ModRevision <= last {
					return "", fmt.Errorf("%s came twice or too late", key)
				}
				seen[key], last = true, event.Kv.ModRevision
			}
			if !seen["w/end"] {
				continue
			}
			if int64(len(seen)) != count.Load()+1 {
				return "", fmt.Errorf("%d writes, %d events", count.Load()+1, len(seen))
			}
			return fmt.Sprintf("%d writes, each told once and in order", count.Load()), nil
		case <-time.After(2 * callTime):
			return "", fmt.Errorf("silent after %d events", len(seen))
		}
	}
}

// keepLease tells whether a lease that is kept alive outlives its leaders.
func keepLease(ctx context.Context, client *clientv3.Client) (string, error) {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	if err != nil {
		return "", err
	}
	defer session.Close()
	put := func(ctx context.Context) (*clientv3.PutResponse, error) {
		return client.Put(ctx, "lease/key", "", clientv3.WithLease(session.Lease()))
	}
	if _, err := call(put); err != nil {
		return "", err
	}
	select {
	case <-session.Done():
		return "", fmt.Errorf("the lease ended while it was kept alive")
	case <-ctx.Done():
	}
	kept, err := call(func(ctx context.Context) (*clientv3.GetResponse, error) { return client.Get(ctx, "lease/key") })
	if err != nil || kept.Count != 1 {
		return "", fmt.Errorf("the key of the lease is gone: %v", err)
	}
	return "kept alive all the time", nil
}

// useMutex tells whether two ever hold a mutex at the same time.
func useMutex(ctx context.Context, client *clientv3.Client) (string, error) {
	var holders, uses atomic.Int64
	return together(lockers, &uses, "holds of the mutex", func() error {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
		if err != nil {
			return nil // try again with another session
		}
		defer session.Close()
		mutex := concurrency.NewMutex(session, "mutex")
		for ctx.Err() == nil {
			if _, err := call(func(ctx context.Context) (int, error) { return 0, mutex.Lock(ctx) }); err != nil {
				return nil
			}
			if holders.Add(1) != 1 {
				return fmt.Errorf("two hold the mutex")
			}
			time.Sleep(2 * time.Millisecond)
			holders.Add(-1)
			uses.Add(1)
			if _, err := call(func(ctx context.Context) (int, error) { return 0, mutex.Unlock(ctx) }); err != nil {
				return nil
			}
		}
		return nil
	}, ctx)
}

// elect tells whether two ever lead at the same time.
func elect(ctx context.Context, client *clientv3.Client) (string, error) {
	var leaders, terms atomic.Int64
	return together(candidates, &terms, "terms of one leader", func() error {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
		if err != nil {
			return nil
		}
		defer session.Close()
		election := concurrency.NewElection(session, "election")
		if _, err := call(func(ctx context.Context) (int, error) { return 0, election.Campaign(ctx, "me") }); err != nil {
			return nil
		}
		if leaders.Add(1) != 1 {
			return fmt.Errorf("two lead")
		}
		time.Sleep(5 * time.Millisecond)
		leaders.Add(-1)
		terms.Add(1)
		_, _ = call(func(ctx context.Context) (int, error) { return 0, election.Resign(ctx) })
		return nil
	}, ctx)
}

// together runs a piece of work again and again, in several places at once.
func together(n int, done *atomic.Int64, what string, work func() error, ctx context.Context) (string, error) {
	errors := make(chan error, n)
	for range n {
		go func() {
			for ctx.Err() == nil {
				if err := work(); err != nil {
					errors <- err
					return
				}
			}
			errors <- nil
		}()
	}
	for range n {
		if err := <-errors; err != nil {
			return "", err
		}
	}
	if done.Load() == 0 {
		return "", fmt.Errorf("nobody had a turn")
	}
	return fmt.Sprintf("%d %s", done.Load(), what), nil
}

// transfer tells whether money is made or lost by transactions that read and write several keys.
func transfer(ctx context.Context, client *clientv3.Client) (string, error) {
	name := func(i int64) string { return fmt.Sprintf("account/%d", i%accounts) }
	for i := range int64(accounts) {
		put := func(ctx context.Context) (*clientv3.PutResponse, error) {
			return client.Put(ctx, name(i), strconv.Itoa(balance))
		}
		if _, err := call(put); err != nil {
			return "", err
		}
	}
	var transfers atomic.Int64
	_, err := together(3, &transfers, "", func() error {
		from, to := name(transfers.Add(1)), name(transfers.Load()*3+1)
		_, _ = concurrency.NewSTM(client, func(stm concurrency.STM) error {
			have, _ := strconv.Atoi(stm.Get(from))
			if from == to || have == 0 {
				return nil
			}
			get, _ := strconv.Atoi(stm.Get(to))
			stm.Put(from, strconv.Itoa(have-1))
			stm.Put(to, strconv.Itoa(get+1))
			return nil
		})
		return nil
	}, ctx)
	if err != nil {
		return "", err
	}
	all, err := call(func(ctx context.Context) (*clientv3.GetResponse, error) {
		return client.Get(ctx, "account/", clientv3.WithPrefix())
	})
	if err != nil {
		return "", err
	}
	sum := 0
	for _, kv := range all.Kvs {
		amount, _ := strconv.Atoi(string(kv.Value))
		sum += amount
	}
	if sum != accounts*balance {
		return "", fmt.Errorf("%d is left of %d", sum, accounts*balance)
	}
	return fmt.Sprintf("%d transfers, the sum is kept", transfers.Load()), nil
}
