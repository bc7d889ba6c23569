"""The shop. `shop.py web` serves products and orders, and `shop.py reports` serves the sales report."""

import asyncio
import contextlib
import logging
import os
import re
import socket
import sys

import asyncpg
from aiohttp import web

# A connection to a machine that has lost power never closes, so every wait has a limit.
TIMEOUT_SECONDS = 4
CANCEL_SECONDS = 0.3
CONNECTIONS = 5
# About as many requests as the connections serve within the timeout. Further ones are refused at once.
WAITING_MAX = {"primary": 100, "nearest": 1000}
DATABASE_ERRORS = (
    OSError, asyncio.TimeoutError, asyncpg.PostgresError, asyncpg.InterfaceError, asyncpg.InternalClientError,
)

# A repeated key updates its row. With DO NOTHING, the repetition would not wait for the synchronous replica, and could
# acknowledge an order that only the primary has.
PLACE_ORDER = """
    INSERT INTO orders (key, product) SELECT $1, id FROM products WHERE name = $2
    ON CONFLICT (key) DO UPDATE SET key = excluded.key
    RETURNING id, (SELECT name FROM products WHERE id = product) AS product"""
SALES = "SELECT name, count(key) AS orders FROM products p LEFT JOIN orders ON product = p.id GROUP BY name ORDER BY name"


class Database:
    """A connection pool with a limited queue."""

    def __init__(self, pool, waiting_max):
        self.pool, self.free = pool, asyncio.Semaphore(CONNECTIONS)
        self.waiting, self.waiting_max = 0, waiting_max

    async def query(self, statement, *values):
        """Runs one statement as a transaction, and returns its rows after the commit."""
        try:
            async with self.connection() as connection:
                try:
                    return [dict(row) for row in await connection.fetch(statement, *values, timeout=TIMEOUT_SECONDS)]
                except DATABASE_ERRORS as error:
                    # The other connections lead to the same member, which may be lost or no longer the primary. A
                    # request that only waited too long must not close them: new ones would make the wait even longer.
                    await self.pool.expire_connections()
                    if isinstance(error, asyncio.TimeoutError):
                        # asyncpg cancels the statement, and would wait without a limit for the member to confirm that.
                        await asyncio.sleep(CANCEL_SECONDS)
                        connection.terminate()
                    raise
        except (asyncio.QueueFull, *DATABASE_ERRORS) as error:
            logging.warning("query failed: %r", error)
            text = "the database is unavailable; try again\n"
            raise web.HTTPServiceUnavailable(text=text, headers={"Retry-After": "1"})

    @contextlib.asynccontextmanager
    async def connection(self):
        # Waiting and connecting have separate timeouts. With a common one, a request from a long queue would have no
        # time left to connect, and the pool would stay empty.
        if self.waiting >= self.waiting_max:
            raise asyncio.QueueFull
        self.waiting += 1
        try:
            async with asyncio.timeout(TIMEOUT_SECONDS):
                await self.free.acquire()
        finally:
            self.waiting -= 1
        try:
            async with self.pool.acquire(timeout=TIMEOUT_SECONDS) as connection:
                yield connection
        finally:
            self.free.release()


async def products(request):
    return web.json_response(await request.app["nearest"].query("SELECT name, cents FROM products ORDER BY name"))


async def sales(request):
    return web.json_response(await request.app["nearest"].query(SALES))


async def place_order(request):
    key, product = request.headers.get("Idempotency-Key", ""), request.query.get("product", "")
    for name, value in ("the header Idempotency-Key", key), ("the parameter product", product):
        if not re.fullmatch(r"[\w-]{1,64}", value, re.ASCII):
            raise web.HTTPBadRequest(text=f"{name} is {value!r}; expected 1 to 64 letters, digits, - or _\n")
    rows = await request.app["primary"].query(PLACE_ORDER, key, product)
    if not rows:
        raise web.HTTPNotFound(text=f"there is no product {product}\n")
    if rows[0]["product"] != product:
        raise web.HTTPConflict(text=f"the key {key} belongs to an order of another product\n")
    return web.json_response(rows[0], status=201)


async def health(_request):
    # It does not ask the database: a failover would otherwise take all pods out of the Service, and stop reads too.
    return web.Response(text="ok\n")


@web.middleware
async def bad_release(request, handler):
    """With BAD_RELEASE=true, the pod is ready but fails every request. Use it to see a canary roll back."""
    if os.environ.get("BAD_RELEASE") == "true" and request.path != "/healthz":
        raise web.HTTPInternalServerError(text="this is a bad release\n")
    return await handler(request)


async def identify(_request, response):
    response.headers.update({"Shop-Version": os.environ["VERSION"], "Shop-Pod": socket.gethostname()})


async def application(role):
    routes = {
        "web": [web.get("/products", products), web.post("/orders", place_order)],
        "reports": [web.get("/", sales)],
    }
    app = web.Application(middlewares=[bad_release])
    app.add_routes([web.get("/healthz", health), *routes[role]])
    app.on_response_prepare.append(identify)
    # The user and the password come from PGUSER and PGPASSWORD. Connections are opened when they are needed.
    for name, waiting_max in WAITING_MAX.items():
        host = os.environ[f"DB_{name.upper()}"]
        pool = await asyncpg.create_pool(host=host, ssl=False, min_size=0, max_size=CONNECTIONS)
        app[name] = Database(pool, waiting_max)
    return app


web.run_app(application(sys.argv[1]), port=8080, access_log=None)
