// npm run test:record [FILE]: copies the durations that test runs have measured into test/durations.json.
import { addDurations, measuredFile, readDurations, recordedFile } from '../test/durations.ts';
import { fail } from './terminal.mjs';

const [source = measuredFile] = process.argv.slice(2);
const measured = readDurations(source);
const count = Object.keys(measured).length;
if (count === 0) fail(`${source} has no durations; run \`npm test\` or \`npm run test:system\` first`);
else {
  addDurations(recordedFile, measured);
  process.stdout.write(`Recorded the durations of ${count} test files in ${recordedFile}.\n`);
}
