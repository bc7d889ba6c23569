import type { DatabaseKind } from './database-kind.ts';

export const postgresql: DatabaseKind = {
  name: 'postgresql',
  title: 'PostgreSQL',
  role: 'primary',
  images: /^(?:postgres(?:ql)?|postgis|timescaledb|pgvector)$/,
  ports: [5432, 5433, 6432],
  hostedPorts: [6543, 25060],
  directories: ['/var/lib/postgresql', '/var/lib/pgsql', '/bitnami/postgresql'],
  directoryVariable: { name: 'PGDATA', default: '/var/lib/postgresql/data' },
  markers: ['PG_VERSION'],
  runMarker: 'postmaster.opts',
  programs: ['postgres', 'postmaster'],
  versionsDirectory: '/usr/lib/postgresql',
  launchers: ['pg_ctl', 'pg_ctlcluster'],
  locksFiles: false,
  evidence: 'working directory',
};
