# A release of this stack runs until the test creates its file in `gate`.
x-service: &service
  image: berth.test/system:1
  init: true
  environment: { STEP: "${STEP}" }

services:
  gate:
    image: berth.test/system:1
    init: true
    restart: always
    command: [sh, -c, "mkdir -p /tmp/open; touch /tmp/open/first; exec httpd -f -p 8080 -h /tmp/open"]
  migrate:
    <<: *service
    command: [sh, -c, "until wget -q -O /dev/null http://gate:8080/$$STEP; do sleep 1; done"]
    depends_on: [gate]
  worker:
    <<: *service
    restart: always
    command: [sleep, "86400"]
    depends_on:
      migrate: { condition: service_completed_successfully }
