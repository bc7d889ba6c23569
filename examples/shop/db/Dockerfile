FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends postgresql-15 patroni python3-kubernetes && rm -r /var/lib/apt/lists
# PostgreSQL needs a name for its user ID.
RUN echo 'db:x:10001:10001::/tmp:/bin/sh' >> /etc/passwd
COPY patroni.yaml schema.sql /etc/shop/
ENV PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin LANG=C.UTF-8 PGHOST=/tmp PATRONICTL_CONFIG_FILE=/etc/shop/patroni.yaml
USER 10001:10001
CMD ["patroni", "/etc/shop/patroni.yaml"]
