import type { DatabaseKind } from './database-kind.ts';

export const redis: DatabaseKind = {
  name: 'redis',
  title: 'Redis or Valkey',
  role: 'secondary',
  images: /^(?:redis|redis-stack(?:-server)?|valkey)$/,
  ports: [6379],
  hostedPorts: [6380],
  directories: ['/data', '/var/lib/redis', '/var/lib/valkey', '/bitnami/redis', '/bitnami/valkey'],
  markers: ['dump.rdb', 'appendonly.aof', 'appendonlydir'],
  programs: ['redis-server', 'valkey-server'],
  launchers: ['redis-stack-server'],
  locksFiles: false,
  evidence: 'keeps data in memory',
};
