# The part of the application that is a Compose stack.
services:
  orders:
    image: berth.test/shop-api:1.0
    pull_policy: never
    restart: always
    stop_grace_period: 1s
    expose: ["8080"]
    environment:
      STORE_URL: http://db:7000
      STORE_PASSWORD: first
    x-berth-host: [{ host: "${NAMESPACE}.example.com", port: 8080, https: false }]
  db:
    image: berth.test/shop-store:1.0
    pull_policy: never
    restart: always
    stop_grace_period: 1s
    environment:
      STORE_PASSWORD: first
    volumes: ["data:/var/lib/store"]
volumes:
  data: {}
