# Two services share one large image. The page shows the variable and the code that the web service runs.
services:
  web:
    build: .
    restart: always
    ports: ["${PORT}:8080"]
    environment:
      GREETING: ${GREETING}
  worker:
    build: .
    restart: always
