x-app: &app
  build: app
  init: true
  environment:
    DATABASE_URL: postgres://postgres:${DB_PASSWORD:?write it to .env}@db/postgres
    SHIPPING_KEY: ${SHIPPING_KEY:-}
  depends_on:
    migrate: { condition: service_completed_successfully }

services:
  db:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, start_period: 1m }

  migrate:
    <<: *app
    command: orders migrate
    restart: "no"
    depends_on:
      db: { condition: service_healthy }

  web:
    <<: *app
    command: orders serve
    restart: unless-stopped
    x-berth-host:
      host: orders.example.com
      port: 8000
      redirect_from: [www.orders.example.com]
      timeout: 2m
      max_upload: 1m

  worker:
    <<: *app
    command: orders ship
    restart: unless-stopped

  report:
    <<: *app
    command: orders report
    x-berth-schedule: { cron: "0 3 * * *", timezone: Europe/Berlin }

volumes:
  data:
    x-berth-size: 20g
