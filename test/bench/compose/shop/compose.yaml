# Every service runs the web server of the test image, which starts and stops at once.
services:
  web:
    build: web
    environment:
      GREETING: ${GREETING:-hello}
    depends_on: [api]
  api:
    image: berth.test/system:1
    depends_on: [db, cache]
  worker:
    image: berth.test/system:1
  cache:
    image: berth.test/system:1
  db:
    image: berth.test/system:1
    volumes: [data:/data]
volumes:
  data:
