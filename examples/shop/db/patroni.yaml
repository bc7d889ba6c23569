# The pod's name, addresses and passwords come from PATRONI_* variables in manifests/db.yaml.
scope: db
kubernetes:
  labels: { app: db }
restapi:
  listen: 0.0.0.0:8008
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/postgres
  pgpass: /tmp/pgpass
  basebackup: { checkpoint: fast }
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator }
  parameters: { unix_socket_directories: /tmp }
  pg_hba:
    - local all all trust
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256

# This applies when the database is created. Change it later with `patronictl edit-config`.
bootstrap:
  initdb: [data-checksums]
  post_bootstrap: psql --set ON_ERROR_STOP=1 --file /etc/shop/schema.sql --dbname
  dcs:
    # A commit waits for one replica, even if there is none, and only that replica can become the primary.
    synchronous_mode: true
    synchronous_mode_strict: true
    # The primary continues without the Kubernetes API while it reaches all other members.
    failsafe_mode: true
    ttl: 20
    loop_wait: 2
    retry_timeout: 8
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 200
        # Commits wait for a lost synchronous replica until the primary has noticed the loss.
        wal_sender_timeout: 10s
        wal_receiver_timeout: 10s
        # A member that stays away must not fill the disks of the others.
        max_slot_wal_keep_size: 2GB
