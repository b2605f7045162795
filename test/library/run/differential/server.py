"""Answers each request with a description of it, as server.mjs does. It reads no chunks, like many small servers."""

import http.server
import time


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self) -> None:
        shape = self.headers.get("Shape", "")
        if shape in ("early", "silent") or "Transfer-Encoding" in self.headers:
            self.close_connection = True
            if shape != "silent":
                self.send_error(413 if shape == "early" else 411)
            return
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        lines = [f"{self.command} {self.path}", f"version: {self.request_version[5:]}"]
        lines += [f"{name}: {value}" for name, value in self.headers.items()]
        text = "\n".join([*lines, "", ""]).encode("latin1") + body
        if shape == "hints":
            self.wfile.write(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")
        if shape == "slow":
            time.sleep(0.05)
        self.send_response(int(shape) if shape.isdigit() else 200)
        if shape == "bytes":
            self.send_header("Content-Disposition", 'attachment; filename="报告.pdf"'.encode().decode("latin1"))
            self.send_header("Location", "/café".encode().decode("latin1"))
        if shape != "stream" and not shape.isdigit():
            self.send_header("Content-Length", str(len(text)))
        self.close_connection |= shape in ("stream", "half")
        self.end_headers()
        if self.command != "HEAD" and not shape.isdigit():
            self.wfile.write(text[:3] if shape == "half" else text)

    do_GET = do_HEAD = do_POST = do_PUT = do_OPTIONS = do_REINDEX = answer

    def log_message(self, *args: object) -> None:
        pass


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
