/** Starts like the official image: it creates the database, and runs as the user 999. `base` has postgresql-15. */
export const postgresDockerfile = (base: string): string => `FROM ${base}
ENV PATH=/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin PGDATA=/var/lib/postgresql/data PGHOST=/tmp
RUN echo postgres:x:999:999::/tmp:/bin/sh >>/etc/passwd && install -d -o 999 $PGDATA
STOPSIGNAL SIGINT
CMD chown 999 $PGDATA && exec chroot --userspec 999:999 / sh -ec '[ -e $PGDATA/PG_VERSION ] || { echo $POSTGRES_PASSWORD >/tmp/password; \
initdb --pwfile /tmp/password; echo host all all all md5 >>$PGDATA/pg_hba.conf; }; exec postgres -h 0.0.0.0 -k /tmp -c jit=off'`;
