// Measures the archive of PostgreSQL's log. Needs root, Docker, PostgreSQL, MariaDB, SQLite, busybox and restic.
//
//   --part throughput   pgbench with the archive, without it, and with pg_receivewal instead (--rounds, --seconds)
//   --part open         `berth stack open --at` after a day of five writes a second (--gigabytes, --writes);
//                       with the default 20 GB, it needs about 100 GB of free disk
//   --part pgbackrest   the same data and moments with pgBackRest, without containers
//   --part target       the requests and bytes of an hour at five writes a second; needs rclone 1.65

import { parseArgs } from 'node:util';
import { measureOpening, measureThroughput } from './cluster-parts.ts';
import { measurePgBackRest } from './pgbackrest.ts';
import { measureTarget } from './target-cost.ts';

const { values } = parseArgs({
  options: {
    part: { type: 'string', default: 'throughput' },
    gigabytes: { type: 'string', default: '20' },
    writes: { type: 'string', default: '432000' },
    rounds: { type: 'string', default: '4' },
    seconds: { type: 'string', default: '30' },
  },
});
const size = { gigabytes: Number(values.gigabytes), writes: Number(values.writes) };
const parts: Readonly<Record<string, () => Promise<void>>> = {
  throughput: () => measureThroughput(Number(values.rounds), values.seconds),
  open: () => measureOpening(size),
  pgbackrest: () => measurePgBackRest(size),
  target: measureTarget,
};
const part = parts[values.part];
if (part === undefined) throw new Error(`--part: expected ${Object.keys(parts).join(', ')}, got ${values.part}`);
await part();
