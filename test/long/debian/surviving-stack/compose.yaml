# The stack of stack-survival.test.ts, which makes the base image from Debian's packages.
services:
  web:
    build: app
    command: [python3, /app.py, web]
    environment: { VERSION: "${VERSION:-0}" }
    expose: ["8000"]
    init: true
    restart: always
    volumes: ["uploads:/uploads"]
    deploy: { replicas: 2 }
    depends_on:
      db: { condition: service_healthy }
      redis: { condition: service_started }
    x-berth-host: shop.example.com
  worker:
    build: app
    command: [python3, /app.py, worker]
    init: true
    restart: always
    volumes: ["uploads:/uploads"]
    depends_on: [redis]
  db:
    build: app
    command:
      - sh
      - -ec
      - |
        echo 'postgres:x:999:999::/tmp:/bin/sh' >>/etc/passwd
        chown 999 $$PGDATA
        exec chroot --userspec 999:999 / sh -ec '
          [ -e $$PGDATA/PG_VERSION ] || { initdb && echo host all all all trust >>$$PGDATA/pg_hba.conf; }
          rm -f $$PGDATA/postmaster.pid
          exec postgres -c jit=off -c listen_addresses=* -c unix_socket_directories=/tmp'
    environment:
      PATH: /usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin
      PGDATA: /data
    restart: always
    stop_signal: SIGINT
    volumes: ["db_data:/data"]
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 2s, start_period: 1m }
  redis:
    build: app
    command: redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no
    restart: always
    volumes: ["queue:/data"]
volumes:
  db_data:
  queue:
  uploads:
