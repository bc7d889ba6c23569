FROM berth.test/large:400
CMD ["sh", "-c", "trap 'exit 0' TERM; echo $GREETING $(cat /code) >/tmp/index.html; httpd -f -p 8080 -h /tmp & wait"]
COPY code /code
