# /cgi-bin/page has the status 200 only if `front` finds `back` by its name, `back` has its volume's file,
# and the deploy has used the stored settings.
services:
  back:
    image: berth.test/system:1
    restart: always
    init: true
    command: [sh, -c, "test -e /data/row || date >/data/row; exec httpd -f -p 8080 -h /data"]
    ports: ["8081:8080"]
    volumes: ["data:/data"]
  front:
    image: berth.test/system:1
    restart: always
    init: true
    command: httpd -f -p 8080 -h /www
    configs: [{ source: page, target: /www/cgi-bin/page, mode: 0555 }]
    depends_on: [back]
    ports: ["8080:8080"]
    x-berth-host: { host: stack.test, port: 8080 }
configs:
  page:
    content: |
      #!/bin/sh
      wget -q -O /dev/null http://back:8080/row && status=200 || status=500
      [ "${MODE:-unset}" = production ] || status=500
      printf 'HTTP/1.0 %s X\r\n\r\n' $$status
volumes:
  data:
