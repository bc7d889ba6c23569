"""The users of a shop. load.ts starts Locust with this file, and reads one JSON object per line of its output."""

import contextlib
import http.client
import json
import math
import os
import random
import socket
import ssl
import time
import uuid

import dns.exception
import dns.message
import dns.query
import dns.rdatatype
import gevent
from locust import LoadTestShape, User, between, events, task

SETTINGS = json.loads(os.environ["LOAD_SETTINGS"])
HOST, NAME_SERVERS = SETTINGS["host"], SETTINGS["addresses"] if SETTINGS["usesDns"] else []
TLS = ssl.create_default_context(cadata=SETTINGS["certificate"]) if "certificate" in SETTINGS else None
DNS_TIMEOUT_SECONDS, CONNECT_TIMEOUT_SECONDS, RESPONSE_TIMEOUT_SECONDS = 1, 2, 10
ARRIVALS_PER_SECOND, DEPARTURES_PER_SECOND = 20, 100
ORDER_PROBABILITY = SETTINGS["orderProbability"]
# This share of the orders repeats an acknowledged key of any user, and must get the same number again.
REPETITION_PROBABILITY = 0.05
acknowledged_keys = []
# After about this many requests, a user closes the connection, and so follows changes in DNS.
VISIT_REQUESTS = 20


def report(**fields):
    print(json.dumps(fields), flush=True)


def now_ms():
    return round(time.time() * 1000)


def is_closed(idle):
    """Like a browser, a user notices that the server has closed an idle connection."""
    if idle is None:
        return True
    try:
        idle.settimeout(0)
        idle.recv(1)
    except (ssl.SSLWantReadError, BlockingIOError):
        idle.settimeout(RESPONSE_TIMEOUT_SECONDS)
        return False
    except OSError:
        pass
    return True


class Customer(User):
    """It uses http.client, because Locust's own clients repeat a request on a broken connection without a record."""

    abstract = True

    def on_start(self):
        self.addresses, self.expiry = ([], 0) if NAME_SERVERS else (SETTINGS["addresses"], math.inf)
        self.connection = self.address = None
        # The key of an order that has not been acknowledged yet.
        self.key = None

    def on_stop(self):
        self.disconnect()

    def name_servers(self):
        return random.sample(NAME_SERVERS, len(NAME_SERVERS))

    def resolve(self):
        """Asks one name server after another, as a resolver does, and keeps the answer for its TTL."""
        if time.monotonic() < self.expiry:
            return
        question = dns.message.make_query(HOST, "A")
        for server in self.name_servers():
            try:
                answer = dns.query.udp(question, server, timeout=DNS_TIMEOUT_SECONDS).answer
            except (dns.exception.DNSException, OSError):
                continue
            for records in answer:
                if records.rdtype == dns.rdatatype.A:
                    self.addresses = [record.address for record in records]
                    self.expiry = time.monotonic() + records.ttl
                    return
        raise LookupError("no name server gave an address")

    def connect(self):
        if self.connection and is_closed(self.connection.sock):
            self.disconnect()
        if self.connection:
            return
        self.address = None
        self.resolve()
        self.address = self.addresses[0]
        # create_connection would wait for a thread to call getaddrinfo.
        plain = socket.socket()
        plain.settimeout(CONNECT_TIMEOUT_SECONDS)
        plain.connect((self.address, 443 if TLS else 80))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        plain.settimeout(RESPONSE_TIMEOUT_SECONDS)
        stream = TLS.wrap_socket(plain, server_hostname=HOST) if TLS else plain
        self.connection = http.client.HTTPConnection(HOST)
        # Without this, http.client could open a connection through the machine's resolver.
        self.connection.auto_open = False
        self.connection.sock = stream

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def attempt(self):
        """Sends one request and reports it. Returns whether there was a response."""
        record = {"startMs": now_ms(), "kind": "order" if self.key else "read"}
        try:
            self.connect()
            if self.key:
                self.connection.request("POST", "/orders?product=rope", headers={"Idempotency-Key": self.key})
            else:
                self.connection.request("GET", "/products")
            response = self.connection.getresponse()
            body = response.read()
        except (LookupError, OSError, http.client.HTTPException) as error:
            report(**record, endMs=now_ms(), address=self.address, status=0, error=repr(error))
            self.disconnect()
            self.addresses = self.addresses[1:] + self.addresses[:1]
            return False
        if response.status == 201:
            acknowledged_keys.append(self.key)
            record["order"], self.key = [self.key, json.loads(body)["id"]], None
        elif response.status != 200:
            record["detail"] = f"{response.getheader('Shop-Pod', 'the proxy')}: {body[:80].decode(errors='replace')}"
        report(**record, endMs=now_ms(), address=self.address, status=response.status)
        return True

    def request(self):
        if not self.attempt() and len(self.addresses) > 1:
            self.attempt()
        if random.randrange(VISIT_REQUESTS) == 0:
            self.disconnect()


class Visitor(Customer):
    wait_time = between(*SETTINGS["pauseSeconds"])

    @task
    def browse_or_order(self):
        if not self.key and random.random() < ORDER_PROBABILITY:
            is_repetition = acknowledged_keys and random.random() < REPETITION_PROBABILITY
            self.key = random.choice(acknowledged_keys) if is_repetition else uuid.uuid4().hex
            report(key=self.key)
        self.request()


class Resident(Customer):
    """A reader who prefers the name server of one site. Visitors with a pending order do not read, but residents do."""

    abstract = not NAME_SERVERS
    fixed_count = 5 * len(NAME_SERVERS)
    wait_time = between(0.5, 1.5)
    started = 0

    def on_start(self):
        super().on_start()
        self.home = NAME_SERVERS[Resident.started % len(NAME_SERVERS)]
        Resident.started += 1

    def name_servers(self):
        return sorted(super().name_servers(), key=lambda server: server != self.home)

    @task
    def browse(self):
        self.request()


class Timeline(LoadTestShape):
    """Follows the number of users in a file. The load ends when that is 0, or when the parent process has gone."""

    target = rate = 0

    def tick(self):
        with open(SETTINGS["usersFile"]) as file:
            users = int(file.read())
        if users == 0 or os.getppid() != SETTINGS["parent"]:
            return None
        if users != self.target:
            self.rate = ARRIVALS_PER_SECOND if users > self.target else DEPARTURES_PER_SECOND
        self.target = users
        return users, self.rate


@events.init.add_listener
def raise_priority(**_):
    """Real users have their own machines. If they waited for the CPU here, a busy cluster would get fewer requests."""
    os.setsid()
    os.nice(-10)
    # Linux may divide the CPU between sessions first.
    with contextlib.suppress(OSError), open("/proc/self/autogroup", "w") as file:
        file.write("-10")


@events.test_start.add_listener
def count_users(environment):
    def repeat():
        while True:
            report(users=environment.runner.user_count)
            gevent.sleep(1)

    gevent.spawn(repeat)
