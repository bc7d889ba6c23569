"""The shop. `shop.py web` serves products and orders, and `shop.py reports` serves the sales report."""

import asyncio
import logging
import os
import re
import socket
import sys

import asyncpg
from aiohttp import web

# A connection to a machine that has lost power never closes, so every wait has a limit.
TIMEOUT_SECONDS = 4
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


async def query(pool, statement, *values):
    """Runs one statement as a transaction, and returns its rows after the commit."""
    try:
        async with pool.acquire(timeout=TIMEOUT_SECONDS) as connection:
            try:
                return [dict(row) for row in await connection.fetch(statement, *values, timeout=TIMEOUT_SECONDS)]
            except DATABASE_ERRORS:
                # The other connections lead to the same member, which may be lost or no longer the primary. A request
                # that only waited too long for the pool must not close them: new ones would make the wait even longer.
                await pool.expire_connections()
                raise
    except DATABASE_ERRORS as error:
        logging.warning("query failed: %r", error)
        raise web.HTTPServiceUnavailable(text="the database is unavailable; try again\n", headers={"Retry-After": "1"})


async def products(request):
    return web.json_response(await query(request.app["nearest"], "SELECT name, cents FROM products ORDER BY name"))


async def sales(request):
    return web.json_response(await query(request.app["nearest"], SALES))


async def place_order(request):
    key, product = request.headers.get("Idempotency-Key", ""), request.query.get("product", "")
    for name, value in ("the header Idempotency-Key", key), ("the parameter product", product):
        if not re.fullmatch(r"[\w-]{1,64}", value, re.ASCII):
            raise web.HTTPBadRequest(text=f"{name} is {value!r}; expected 1 to 64 letters, digits, - or _\n")
    rows = await query(request.app["primary"], PLACE_ORDER, key, product)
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
    for name in "primary", "nearest":
        host = os.environ[f"DB_{name.upper()}"]
        app[name] = await asyncpg.create_pool(host=host, ssl=False, min_size=0, max_size=5, timeout=TIMEOUT_SECONDS)
    return app


web.run_app(application(sys.argv[1]), port=8080, access_log=None)
