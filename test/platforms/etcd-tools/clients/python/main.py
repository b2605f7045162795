"""What users of python-etcd3 do at once, while whoever started this kills the leader again and again.

Writes under a watch, a lease kept alive, and a lock. Ends with an error that names what went wrong.
"""

import os
import threading
import time

import etcd3

WRITERS = 3
LOCKERS = 3
END = time.monotonic() + int(os.environ["SECONDS_LONG"])
ENDPOINTS = [address.split(":") for address in os.environ["ENDPOINTS"].split(",")]


class Somewhere:
    """A client that goes on at the next member when one fails: the library knows one address."""

    def __init__(self, first):
        self.number = first
        self.client = self.connect()

    def connect(self):
        host, port = ENDPOINTS[self.number % len(ENDPOINTS)]
        files = {"ca_cert": "CA_FILE", "cert_cert": "CERT_FILE", "cert_key": "KEY_FILE"}
        tls = {name: os.environ[variable] for name, variable in files.items()}
        return etcd3.client(host=host, port=int(port), timeout=8, **tls)

    def move(self):
        self.number += 1
        self.client = self.connect()

    def call(self, run):
        """For what may be done twice."""
        while True:
            try:
                return run(self.client)
            except etcd3.exceptions.Etcd3Exception:
                self.move()


def create(server, key):
    def run(client):
        absent = client.transactions.create(key) == 0
        put = client.transactions.put(key, "")
        return client.transaction(compare=[absent], success=[put], failure=[])

    server.call(run)


def write(number, written):
    server = Somewhere(number)
    while time.monotonic() < END:
        create(server, f"w/{number}/{len(written[number])}")
        written[number].append(True)


def watch_writes():
    server = Somewhere(0)
    server.call(lambda client: client.put("w/begin", ""))
    _, first = server.call(lambda client: client.get("w/begin"))
    written = [[] for _ in range(WRITERS)]
    writers = [threading.Thread(target=write, args=(i, written)) for i in range(WRITERS)]
    for writer in writers:
        writer.start()
    threading.Thread(target=lambda: ([w.join() for w in writers], create(Somewhere(1), "w/end"))).start()
    seen, last = set(), first.mod_revision
    while b"w/end" not in seen:
        try:
            events, _ = server.client.watch_prefix("w/", start_revision=last + 1)
            for event in events:
                if event.key in seen or event.mod_revision <= last:
                    raise AssertionError(f"{event.key} came twice or too late")
                seen.add(event.key)
                last = event.mod_revision
                if event.key == b"w/end":
                    break
        except etcd3.exceptions.Etcd3Exception:
            server.move()
    count = sum(map(len, written))
    assert len(seen) == count + 1, f"{count + 1} writes, {len(seen)} events"
    return f"{count} writes, each told once and in order"


def keep_lease():
    server = Somewhere(1)
    lease = server.call(lambda client: client.lease(10))
    server.call(lambda client: client.put("lease/key", "", lease=lease.id))
    while time.monotonic() < END:
        server.call(lambda client: list(client.refresh_lease(lease.id)))
        time.sleep(1)
    value, _ = server.call(lambda client: client.get("lease/key"))
    assert value is not None, "the key of the lease is gone"
    return "kept alive all the time"


def use_lock():
    holders, uses, problems = [], [], []

    def work(number):
        server = Somewhere(number)
        while time.monotonic() < END and not problems:
            lock = server.client.lock("lock", ttl=30)
            try:
                if not lock.acquire(timeout=8):
                    continue
                holders.append(number)
                if len(holders) > 1:
                    problems.append("two hold the lock")
                time.sleep(0.002)
                uses.append(holders.pop())
                server.call(lambda client: client.delete(lock.key))
            except (etcd3.exceptions.Etcd3Exception, AttributeError):
                # The library takes the end of its watch for an answer without events.
                server.move()

    lockers = [threading.Thread(target=work, args=(i,)) for i in range(LOCKERS)]
    for locker in lockers:
        locker.start()
    for locker in lockers:
        locker.join()
    assert not problems, problems
    assert uses, "nobody had a turn"
    return f"{len(uses)} holds of the lock"


FAILED = []


def job(name, run):
    try:
        done = run()
    except Exception as error:  # told at the end, so that the others go on
        FAILED.append(name)
        done = f"FAILED: {error!r}"
    print(f"{name:9} {done}", flush=True)


JOBS = [
    threading.Thread(target=job, args=pair)
    for pair in [("watch", watch_writes), ("lease", keep_lease), ("lock", use_lock)]
]
print("running", flush=True)
for one in JOBS:
    one.start()
for one in JOBS:
    one.join()
os._exit(1 if FAILED else 0)
