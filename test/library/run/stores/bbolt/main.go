// The routes of ../front.mjs for bbolt, which writes with pwrite() and reads through a memory map.
package main

import (
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"
)

var ledger = []byte("ledger")

func main() {
	db, err := bolt.Open(filepath.Join(os.Getenv("DATA"), "ledger.bolt"), 0o600, nil)
	if err != nil {
		log.Fatal(err)
	}
	if err := db.Update(func(tx *bolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(ledger)
		return err
	}); err != nil {
		log.Fatal(err)
	}
	route("/health", func(*http.Request) (any, error) { return nil, nil })
	route("/put/{key}", func(request *http.Request) (any, error) {
		value, err := io.ReadAll(request.Body)
		if err != nil {
			return nil, err
		}
		return nil, db.Batch(func(tx *bolt.Tx) error {
			return tx.Bucket(ledger).Put([]byte(request.PathValue("key")), value)
		})
	})
	route("/all/", func(*http.Request) (any, error) {
		all := map[string]string{}
		return all, db.View(func(tx *bolt.Tx) error {
			return tx.Bucket(ledger).ForEach(func(key, value []byte) error {
				all[string(key)] = string(value)
				return nil
			})
		})
	})
	route("/check/", func(*http.Request) (any, error) {
		// The check needs the write lock, because it reads the list of free pages.
		return nil, db.Update(func(tx *bolt.Tx) (last error) {
			for err := range tx.Check() {
				last = err
			}
			return last
		})
	})
	log.Fatal(http.ListenAndServe(net.JoinHostPort(os.Getenv("HOST"), os.Getenv("PORT")), nil))
}

func route(pattern string, work func(*http.Request) (any, error)) {
	http.HandleFunc(pattern, func(response http.ResponseWriter, request *http.Request) {
		if result, err := work(request); err != nil {
			http.Error(response, err.Error(), http.StatusInternalServerError)
		} else if err := json.NewEncoder(response).Encode(result); err != nil {
			log.Print(err)
		}
	})
}
