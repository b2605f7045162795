"""Answers each request with a description of it, as server.mjs does, for uWSGI."""

import time
from collections.abc import Callable, Iterable
from typing import Any


def application(environ: dict[str, Any], start: Callable[..., object]) -> Iterable[bytes]:
    shape = environ.get("HTTP_SHAPE", "")
    if shape == "silent":
        return []
    if shape.isdigit():
        start(f"{shape} Empty", [])
        return []
    if shape == "slow":
        time.sleep(0.05)
    lines = [f"{environ['REQUEST_METHOD']} {environ['REQUEST_URI']}"]
    lines += [f"{name[5:].replace('_', '-')}: {value}" for name, value in environ.items() if name.startswith("HTTP_")]
    text = "\n".join([*lines, "", ""]).encode("latin1") + environ["wsgi.input"].read()
    start("200 OK", [] if shape == "stream" else [("Content-Length", str(len(text)))])
    if environ["REQUEST_METHOD"] == "HEAD":
        return []
    return [text[:3] if shape == "half" else text]
