// Answers each request with a description of it, as server.mjs does.
package main

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"
)

func answer(w http.ResponseWriter, r *http.Request) {
	shape := r.Header.Get("Shape")
	switch shape {
	case "early":
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	case "silent":
		panic(http.ErrAbortHandler)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	text := fmt.Sprintf("%s %s\nversion: %s\n", r.Method, r.RequestURI, r.Proto[5:])
	if r.Host != "" {
		text += "Host: " + r.Host + "\n"
	}
	for _, fields := range []http.Header{r.Header, r.Trailer} {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			for _, value := range fields[name] {
				text += name + ": " + value + "\n"
			}
		}
	}
	text += "\n" + string(body)
	if status, err := strconv.Atoi(shape); err == nil {
		w.WriteHeader(status)
		return
	}
	w.Header().Set("Content-Type", "text/plain")
	switch shape {
	case "hints":
		w.WriteHeader(http.StatusEarlyHints)
	case "bytes":
		w.Header().Set("Content-Disposition", `attachment; filename="résumé.pdf"`)
	case "slow":
		time.Sleep(50 * time.Millisecond)
	}
	if shape != "stream" {
		w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	}
	io.WriteString(w, text[:3])
	w.(http.Flusher).Flush()
	if shape == "half" {
		panic(http.ErrAbortHandler)
	}
	io.WriteString(w, text[3:])
	if shape == "stream" {
		w.Header().Set(http.TrailerPrefix+"Sum", "1")
	}
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	panic(http.Serve(listener, http.HandlerFunc(answer)))
}
