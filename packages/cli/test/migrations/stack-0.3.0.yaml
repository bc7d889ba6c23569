# `stack-0.3.0.jsonl` has the objects that `berth stack deploy` of 0.3.0 wrote for this file.
services:
  db:
    image: with-volume
    restart: unless-stopped
    user: "999:999"
    shm_size: 128m
    secrets: [password, { source: key, target: /etc/ssl/db.key, uid: "999", mode: 0600 }]
    volumes: ["pg_data:/var/lib/data", "/srv/dumps:/dumps"]
    healthcheck: { test: pg_isready -h db, interval: 5s }
  migrate:
    image: app
    volumes: ["/srv/migrations:/migrations:ro"]
    depends_on: { db: { condition: service_healthy } }
  web:
    image: app
    x-berth-host: web.test
    hostname: web.example.test
    init: true
    tmpfs: ["/tmp:size=64m,mode=1770,uid=1000", /run]
    configs: [{ source: settings, target: /etc/app.conf }]
    dns: [192.0.2.53]
    depends_on:
      { migrate: { condition: service_completed_successfully }, db: { condition: service_started, restart: true } }
  canary: { image: app, x-berth-host: canary.test, x-berth-canary: "50%:1s" }
  admin:
    image: app
    restart: on-failure
    labels: ["traefik.http.routers.admin.rule=Host(`admin.test`)"]
  once: { image: app, restart: "no", x-berth-host: once.test, healthcheck: { test: "true" } }
  worker:
    image: app
    restart: always
    depends_on: { admin: { condition: service_started }, once: { condition: service_healthy } }
    volumes: [{ type: tmpfs, target: /cache, tmpfs: { mode: 0700 } }, "uploads:/uploads"]
  script: { image: app }
  vpn: { image: app, restart: always, ports: ["8099:80"] }
  client: { image: app, network_mode: "service:vpn" }
  agent: { image: app, deploy: { mode: global } }
configs:
  settings: { content: "title = Shop" }
secrets:
  password: { file: ./password.txt }
  key: { file: ./password.txt }
volumes:
  pg_data:
  uploads: { name: shop_files }
