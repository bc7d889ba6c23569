"""Each request adds a row to PostgreSQL and increments a counter in Redis, and gets both numbers."""
import json
import os
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer

import psycopg2
import redis


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        with closing(psycopg2.connect(host="db", user="postgres", connect_timeout=2)) as db, db, db.cursor() as sql:
            sql.execute("create table if not exists notes (); insert into notes default values; select count(*) from notes")
            (rows,) = sql.fetchone()
            counter = redis.Redis("redis", socket_timeout=2).incr("notes")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"version": os.environ["VERSION"], "rows": rows, "counter": counter}).encode())


HTTPServer(("", 8000), Handler).serve_forever()
