FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3 python3-psycopg2 tar && rm -r /var/lib/apt/lists
COPY orders.py /usr/bin/orders
COPY migrations /migrations
