#!/usr/bin/python3 -u
"""Takes orders as the example shop does, and reports what it runs with. release.json has its version and its bug."""

import hashlib
import json
import os
import signal
import sys
import threading
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2

RELEASE = json.loads(Path("/release.json").read_text())
VERSION, BUG = RELEASE["version"], RELEASE.get("bug")
STARTED_AT = time.time()


def query(text, *values):
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as connection, connection:
        cursor = connection.cursor()
        cursor.execute(text, values or None)
        return cursor.fetchall() if cursor.description else []


def web_facts():
    return {
        "webVersion": VERSION,
        "webStartedAt": STARTED_AT,
        "paymentKey": Path("/run/secrets/payment_key").read_text(),
        "isMigrated": bool(query("select 1 from migrations where version = %s", VERSION)),
        "uploads": sorted(hashlib.sha1(path.read_bytes()).hexdigest() for path in Path("/uploads").iterdir()),
    }


def worker_facts():
    limits = [Path("/sys/fs/cgroup", name) for name in ("memory.max", "memory/memory.limit_in_bytes")]
    return {
        "workerVersion": VERSION,
        "shippingKey": os.environ["SHIPPING_KEY"],
        "workerMiB": int(next(filter(Path.exists, limits)).read_text()) >> 20,
    }


class Handler(BaseHTTPRequestHandler):
    pages = {
        "/orders": lambda: query("select key, id from orders"),
        "/reports": lambda: query("select author, version from reports order by id"),
        "/migration": lambda: query("select max(version) from migrations"),
        "/facts/web": web_facts,
        "/facts/worker": worker_facts,
    }

    def do_GET(self):
        self.respond(200, self.pages.get(self.path, lambda: query("select max(id) from orders")))

    def do_POST(self):
        insert = "insert into orders (key) values (%s) on conflict (key) do update set key = excluded.key returning id"
        self.respond(201, lambda: {"id": query(insert, self.headers["Idempotency-Key"])[0][0]})

    def do_PUT(self):
        content = self.rfile.read(int(self.headers["Content-Length"]))
        self.respond(201, lambda: Path("/uploads", hashlib.sha1(content).hexdigest()).write_bytes(content))

    def respond(self, status, result):
        try:
            if BUG == "errors":
                raise OSError("the template base.html is missing")
            body = json.dumps(result()).encode()
        except (OSError, psycopg2.Error) as error:
            status, body = 500, str(error).encode()
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def listen():
    server = ThreadingHTTPServer(("", 8000), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def serve():
    if BUG == "crash":
        sys.exit("the setting PAYMENT_URL is missing")
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    # This makes server_close wait for the open requests.
    ThreadingHTTPServer.daemon_threads = False
    server = listen()
    signal.sigwait([signal.SIGTERM])
    server.shutdown()
    server.server_close()


def ship():
    listen()
    leaked = []
    while True:
        try:
            query("update orders set shipped = true where not shipped")
        except psycopg2.Error as error:
            print(error)
        # The leak shows only after the deploy has ended.
        if BUG == "leak" and time.time() - STARTED_AT > 15:
            leaked.append(b"x" * (32 << 20))
        time.sleep(1)


def migrate():
    query("create table if not exists orders (id serial, key text primary key, shipped boolean default false)")
    query("create table if not exists reports (id serial, author text, version integer)")
    query("create table if not exists migrations (version integer)")
    if BUG == "migration":
        query("delete from orders where shipped")
        query("alter table orders drop column no_such_column")
    if BUG == "empty":
        query("delete from orders where shipped is not null")
    if BUG == "rows":
        # Only the keys of real orders are too long for the new column.
        query("alter table orders rename to old_orders")
        query("create table orders (id serial, key varchar(4) unique, shipped boolean default false)")
        query("insert into orders select * from old_orders")
        query("drop table old_orders")
    query("insert into migrations values (%s)", VERSION)


def report(author="schedule"):
    if BUG == "hang":
        signal.pause()
    query("insert into reports (author, version) values (%s, %s)", author, VERSION)


{"serve": serve, "ship": ship, "migrate": migrate, "report": report}[sys.argv[1]](*sys.argv[2:])
