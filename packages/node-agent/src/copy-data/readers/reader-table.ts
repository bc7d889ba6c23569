import { mongodbReader } from './mongodb-reader.ts';
import { mysqlReader } from './mysql-reader.ts';
import { postgresqlReader } from './postgresql-reader.ts';
import { redisReader } from './redis-reader.ts';
import type { ServerReader } from './server-reader.ts';

/** By the name of each `DatabaseKind`. */
export const serverReaders: Readonly<Record<string, ServerReader>> = {
  mongodb: mongodbReader,
  mysql: mysqlReader,
  postgresql: postgresqlReader,
  redis: redisReader,
};
