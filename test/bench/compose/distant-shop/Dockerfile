FROM 127.0.0.1:5000/base:1
CMD ["sh", "-c", "trap 'exit 0' TERM; echo $GREETING $(cat /code) >/tmp/index.html; httpd -f -p 8080 -h /tmp & wait"]
COPY code /code
