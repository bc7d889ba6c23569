# One replica that stops before its successor starts, with a rare health check.
services:
  web:
    build: .
    restart: always
    ports: ["${PORT}:8080"]
    x-berth-host: { host: "site-${PORT}.test", port: 8080 }
    deploy:
      update_config: { order: stop-first }
    healthcheck:
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:8080/"]
      interval: 10s
    environment:
      GREETING: ${GREETING}
