# A stack of real programs for real-programs.test.ts, which makes the images from Debian's packages.
services:
  nginx:
    image: berth.test/notes-nginx:1
    command: [sh, -c, "echo root:x:0: >/etc/group && exec /usr/sbin/nginx -c /nginx.conf"]
    restart: unless-stopped
    configs: [{ source: nginx, target: /nginx.conf }]
    ports: ["${PORT}:80"]
    depends_on: [web]
  web:
    build: { context: ./web, args: [VERSION] }
    restart: unless-stopped
    init: true
    depends_on:
      db: { condition: service_healthy }
      redis: { condition: service_started }
  db:
    image: berth.test/notes-postgres:1
    command:
      - sh
      - -ec
      - |
        echo 'postgres:x:999:999::/tmp:/bin/sh' >>/etc/passwd
        chown 999 $$PGDATA
        exec chroot --userspec 999:999 / sh -ec '
          [ -e $$PGDATA/PG_VERSION ] || { initdb && echo host all all all trust >>$$PGDATA/pg_hba.conf; }
          exec postgres -c jit=off -c listen_addresses=* -c unix_socket_directories=/tmp -c max_connections=${CONNECTIONS}'
    environment:
      PATH: /usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin
      PGDATA: /data
    restart: unless-stopped
    stop_signal: SIGINT
    volumes: ["rows:/data"]
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 2s, start_period: 1m }
  redis:
    image: berth.test/notes-redis:1
    command: redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no --maxmemory ${MEMORY}
    restart: unless-stopped
    volumes: ["counters:/data"]
configs:
  nginx:
    content: |
      daemon off;
      user root;
      error_log stderr;
      pid /tmp/nginx.pid;
      events {}
      http {
        access_log off;
        server {
          listen 80;
          location / { proxy_pass http://web:8000; }
        }
      }
volumes:
  rows:
  counters:
