# project-files.ts writes compose.prod.yaml, which adds the host name, the registry and the limits.
x-app: &app
  build: app
  init: true
  environment:
    DATABASE_URL: &database postgres://postgres:${DB_PASSWORD}@db/postgres?connect_timeout=3
  depends_on:
    migrate: { condition: service_completed_successfully }

x-server: &server
  restart: unless-stopped
  deploy:
    update_config: { monitor: 2s }

services:
  proxy:
    <<: *server
    image: berth.test/year-nginx:1
    command: /usr/sbin/nginx
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]
    depends_on: [web, worker]

  db:
    image: berth.test/year-postgres:1
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["./data:/var/lib/postgresql/data"]
    healthcheck: { test: pg_isready -h 127.0.0.1 -U postgres, interval: 3s, start_period: 1m, start_interval: 1s }

  migrate:
    <<: *app
    command: orders migrate
    restart: "no"
    depends_on:
      db: { condition: service_healthy }

  web:
    <<: [*app, *server]
    command: orders serve
    secrets: [payment_key]
    volumes: ["uploads:/uploads"]
    deploy:
      update_config: { order: start-first, monitor: 3s }

  worker:
    <<: [*app, *server]
    command: orders ship
    environment:
      DATABASE_URL: *database
      SHIPPING_KEY: ${SHIPPING_KEY}

  report:
    <<: *app
    command: orders report
    restart: "no"
    # Every minute is a night, so that the job meets the other events.
    x-berth-schedule: "* * * * *"

secrets:
  payment_key: { environment: PAYMENT_KEY }

volumes:
  uploads:
