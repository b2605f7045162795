"""Watches with OpenStack's etcd3gw, while the script that started this kills the leader again and again.

etcd3gw parses each HTTP chunk of the JSON gateway as one message, and its watch stops silently at a chunk that is
not one. So each round writes revisions whose messages are long, and expects all of their events.
"""

import base64
import os
import queue
import time

import etcd3gw
import etcd3gw.exceptions
import etcd3gw.watch
import requests

KEYS = 400
KEYS_A_TRANSACTION = 100
LARGE_VALUE = b"x" * 1_000_000
ATTEMPTS = 10
SILENCE_SECONDS = 3
END = time.monotonic() + int(os.environ["SECONDS_LONG"])
ENDPOINTS = [address.split(":") for address in os.environ["ENDPOINTS"].split(",")]
OUTAGES = (etcd3gw.exceptions.Etcd3Exception, requests.RequestException)


def encode(text):
    return base64.b64encode(text.encode()).decode()


def connect(number):
    host, port = ENDPOINTS[number % len(ENDPOINTS)]
    files = {"ca_cert": "CA_FILE", "cert_cert": "CERT_FILE", "cert_key": "KEY_FILE"}
    tls = {name: os.environ[variable] for name, variable in files.items()}
    client = etcd3gw.client(host=host, port=int(port), protocol="https", timeout=10, **tls)
    # Otherwise REQUESTS_CA_BUNDLE and proxy variables would override these settings.
    client.session.trust_env = False
    return client


def retried(run):
    """Tries one member after the other. Every call of this script may be repeated."""
    for attempt in range(ATTEMPTS - 1):
        try:
            return run(connect(attempt))
        except OUTAGES:
            time.sleep(0.5)
    return run(connect(ATTEMPTS - 1))


def write(prefix):
    """Returns the events that a watch of the prefix has to report, as (type, key, value)."""
    keys = [f"{prefix}small/{number}" for number in range(KEYS)]
    for first in range(0, KEYS, KEYS_A_TRANSACTION):
        some = keys[first : first + KEYS_A_TRANSACTION]
        puts = [{"request_put": {"key": encode(key), "value": encode("v")}} for key in some]
        retried(lambda client: client.transaction({"success": puts}))
    retried(lambda client: client.delete_prefix(f"{prefix}small/"))
    retried(lambda client: client.put(f"{prefix}large", LARGE_VALUE))
    return (
        {("PUT", key, b"v") for key in keys}
        | {("DELETE", key, None) for key in keys}
        | {("PUT", f"{prefix}large", LARGE_VALUE)}
    )


def watch(prefix, revision):
    events = queue.Queue()
    options = {"range_end": f"{prefix[:-1]}0", "start_revision": revision}
    return events, retried(lambda client: etcd3gw.watch.Watcher(client, prefix, events.put, **options))


def run_round(prefix):
    next_revision = int(retried(lambda client: client.transaction({}))["header"]["revision"]) + 1
    events, watcher = watch(prefix, next_revision)
    missing = write(prefix)
    count = len(missing)
    for _ in range(ATTEMPTS):
        try:
            while missing:
                event = events.get(timeout=SILENCE_SECONDS)
                kv = event["kv"]
                missing.discard((event.get("type", "PUT"), kv["key"].decode(), kv.get("value")))
                next_revision = int(kv["mod_revision"]) + 1
            return count
        except queue.Empty:
            pass  # The watch's member may have been killed, which etcd3gw does not report.
        finally:
            watcher.stop()
        events, watcher = watch(prefix, next_revision)
    watcher.stop()
    raise AssertionError(f"{len(missing)} of {count} events below {prefix} never arrived")


rounds = [run_round("0/")]
while time.monotonic() < END:
    rounds.append(run_round(f"{len(rounds)}/"))
print(f"watch     all {sum(rounds)} events of {len(rounds)} rounds", flush=True)
