import type { DatabaseKind } from './database-kind.ts';

export const mongodb: DatabaseKind = {
  name: 'mongodb',
  title: 'MongoDB',
  role: 'primary',
  images: /^(?:mongo(?:db)?|mongodb-(?:community|enterprise)-server|percona-server-mongodb)$/,
  ports: [27017],
  directories: ['/data/db', '/var/lib/mongodb', '/bitnami/mongodb'],
  markers: ['WiredTiger', 'mongod.lock'],
  programs: ['mongod'],
  launchers: [],
  locksFiles: true,
  evidence: 'open files',
};
