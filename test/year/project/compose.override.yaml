# For development. Compose adds this file if the command names none.
services:
  proxy:
    ports: ["8080:80"]
  db:
    ports: ["5432:5432"]
