# The stack of bind-mount-backup.test.ts, which makes the image from Debian's packages.
services:
  db:
    image: berth.test/orders-postgres:1
    command:
      - sh
      - -ec
      - |
        echo 'postgres:x:999:999::/tmp:/bin/sh' >>/etc/passwd
        chown 999 $$PGDATA
        exec chroot --userspec 999:999 / sh -ec '
          [ -e $$PGDATA/PG_VERSION ] || initdb
          exec postgres -c jit=off -c unix_socket_directories=/tmp'
    environment:
      PATH: /usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin
      PGDATA: /data
      PGHOST: /tmp
      PGUSER: postgres
    restart: unless-stopped
    stop_signal: SIGINT
    volumes: ["./data:/data", "./public/system:/system"]
    healthcheck: { test: [CMD, pg_isready], interval: 2s, start_period: 2m }
  worker:
    image: berth.test/orders-postgres:1
    command: [sleep, infinity]
    restart: unless-stopped
    stop_grace_period: 1s
    volumes: ["./public/system:/system"]
    depends_on: [db]
