#!/usr/bin/python3 -u
"""Usage: orders serve | ship | migrate | report | add ITEM"""

import os
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2


def query(text, *values):
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as connection, connection:
        cursor = connection.cursor()
        cursor.execute(text, values or None)
        return cursor.fetchall() if cursor.description else []


def add(item):
    query("insert into orders (item) values (%s)", item)


def summary():
    return f"orders: {query('select count(*) from orders')[0][0]}"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = f"{summary()}\n".encode()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        add(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.do_GET()


def serve():
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()


def ship():
    while True:
        for (item,) in query("update orders set shipped = true where not shipped returning item"):
            print("shipped", item)
        time.sleep(1)


def migrate():
    query("create table if not exists migrations (name text primary key)")
    for path in sorted(Path("/migrations").iterdir()):
        if not query("select name from migrations where name = %s", path.name):
            query(path.read_text())
            query("insert into migrations values (%s)", path.name)


def report():
    print(summary())


commands = {command.__name__: command for command in (serve, ship, migrate, report, add)}
if len(sys.argv) < 2 or sys.argv[1] not in commands:
    sys.exit(__doc__)
commands[sys.argv[1]](*sys.argv[2:])
