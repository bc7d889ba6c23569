#!/bin/sh
# The programs of the shop. Each image sets ROLE and VERSION. The web server runs this file again for /cgi-bin/orders.
trap 'exit 0' TERM

fetch() { timeout 3 wget -q -O - "$1"; }
store() { fetch "$STORE_URL/cgi-bin/orders?$STORE_PASSWORD/$1"; }
serve() { httpd -f -p "${PORT:-$1}" -h /srv & wait $!; }

# Requests are put/ID, get/ID and list.
respond() {
  case $ROLE in
    web) fetch "$API_URL/cgi-bin/orders?$1" ;;
    api) [ "$VERSION" != 1.2 ] && store "$1" ;; # Release 1.2 has a bug that its health check does not show.
    store)
      cd /var/lib/store && [ "${1%%/*}" = "$(cat password)" ] || return 1
      case ${1#*/} in
        put/*) echo "${1##*/}" > "orders/${1##*/}" && echo "${1##*/}" ;;
        get/*) cat "orders/${1##*/}" ;;
        list) ls orders ;;
      esac ;;
  esac
}

if [ -n "$REQUEST_METHOD" ]; then
  if body=$(respond "$QUERY_STRING"); then status='200 OK'; else status='500 Failed'; fi
  printf 'HTTP/1.0 %s\r\nContent-Type: text/plain\r\n\r\n%s' "$status" "$body"
  exit
fi

case $ROLE in
  web | api) serve 8080 ;;
  store)
    # Like a database, it needs memory to start, and takes the password only when it creates its directory.
    dd if=/dev/zero of=/dev/null bs=24M count=1 || exit
    mkdir -p /var/lib/store/orders || exit
    [ -f /var/lib/store/password ] || echo "$STORE_PASSWORD" > /var/lib/store/password
    serve 7000 ;;
  worker)
    mkdir -p /srv/invoices
    while :; do
      for id in $(store list); do
        [ -f "/srv/invoices/$id" ] || echo "invoice $id by $HOSTNAME" > "/srv/invoices/$id"
      done
      sleep 1
    done &
    serve 8080 ;;
  report) store list || store list || store list ;;
esac
