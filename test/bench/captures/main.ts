import { parseArgs } from 'node:util';
import { measureChanges } from './changes.ts';
import { measurePauses } from './pauses.ts';

//   --part pauses     the pause of a capture on XFS and ext4
//   --part snapshot   a snapshot of many files after 100 have changed, and the two clones of a rehearsal
//   --part backup     the next backup after 1 % of the data has changed, beside plain restic
//   --part move       the time for which a move stops MariaDB, with a second volume of many files
//
// The last three need root, restic, rsync, inotifywait, mkfs.xfs and MariaDB, and three times `--gigabytes` of space.

const { values } = parseArgs({
  options: {
    part: { type: 'string', multiple: true, default: ['pauses', 'snapshot', 'backup', 'move'] },
    gigabytes: { type: 'string', default: '2' },
    files: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '3' },
  },
});
const sizes = { gigabytes: Number(values.gigabytes), files: Number(values.files), rounds: Number(values.rounds) };
if (!Object.values(sizes).every((value) => value > 0)) throw new Error('expected positive sizes and rounds');

const interruption = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => interruption.abort(new Error(`stopped by ${name}`)));
const { signal } = interruption;

for (const part of values.part) await (part === 'pauses' ? measurePauses(signal) : measureChanges(part, sizes, signal));
