services:
  blog:
    image: wordpress:6
    restart: always
    depends_on:
      db: { condition: service_healthy }
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD_FILE: /run/secrets/db-password
    secrets: [db-password]
    volumes: [files:/var/www/html]
    networks: [default, database]
    x-berth-host: blog.example.com
    # Two replicas can share these files, so a release that crashes leaves the old one serving.
    deploy:
      update_config: { order: start-first }

  db:
    image: mariadb:11
    restart: always
    environment:
      MARIADB_DATABASE: blog
      MARIADB_USER: blog
      MARIADB_PASSWORD_FILE: /run/secrets/db-password
      MARIADB_RANDOM_ROOT_PASSWORD: "1"
    healthcheck:
      test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
      interval: 10s
      start_period: 1m
    secrets: [db-password]
    volumes: [data:/var/lib/mysql]
    networks: [database]

networks:
  database: { internal: true }

volumes:
  files:
  data:

secrets:
  db-password: { external: true }
