"""`/write/ID` stores the ID in all three volumes, `/state` lists the IDs of each, and `/` gives the version."""
import json
import os
import sys
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
import redis

queue = redis.Redis('redis', socket_timeout=5, decode_responses=True)


def query(text, *values):
    with closing(psycopg2.connect(host='db', user='postgres', connect_timeout=3)) as database, database:
        cursor = database.cursor()
        cursor.execute(text, values)
        return [row[0] for row in cursor] if cursor.description else []


def store(name):
    with open(f'/uploads/{name}', 'w') as file:
        os.fsync(file)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        query('create table if not exists orders (id text)')
        queue.ping()
        answer = os.environ['VERSION']
        if self.path.startswith('/write/'):
            answer = os.path.basename(self.path)
            query('insert into orders values (%s)', answer)
            store(answer)
            queue.sadd('orders', answer)
            queue.rpush('jobs', answer)
        elif self.path == '/state':
            rows, members = query('select id from orders'), list(queue.smembers('orders'))
            answer = json.dumps({'db_data': rows, 'queue': members, 'uploads': os.listdir('/uploads')})
        self.send_response(200)
        self.end_headers()
        self.wfile.write(answer.encode())


if sys.argv[1] == 'web':
    ThreadingHTTPServer(('', 8000), Handler).serve_forever()
# Like many workers, it exits when it loses its queue.
while True:
    job = queue.blpop('jobs', 1)
    if job:
        store(f'{job[1]}.done')
