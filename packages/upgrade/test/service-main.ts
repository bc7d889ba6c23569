// A minimal service for the launcher. It takes its task from `task.json` in its data directory, and prints its reports.
import { createReadStream, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { realWorld } from '../../world/src/real-world.ts';
import { ownBuild } from '../src/build.ts';
import { BuildDirectory } from '../src/build-directory.ts';
import { MachineTasks } from '../src/machine-tasks.ts';
import { ownProcess } from '../src/own-process.ts';
import { savePackage } from '../src/package-file.ts';

// This file is outside the installation under test, whose entry point is `packages/cli/lib/main.js`.
process.env['BERTH_SELECTED_BUILD'] ??= join(process.argv[1] ?? '', '../../../..');
const dataDir = process.argv.at(-1) ?? '';
const directory = new BuildDirectory(dataDir);
const tasks = new MachineTasks({
  ...{ role: 'agent', build: ownBuild(), process: ownProcess(), world: realWorld, directory, stableMs: 1 },
  download: (digest) => savePackage(createReadStream(join(dataDir, 'offered')), digest, directory.packagePath(digest)),
  notReady: () => (ownBuild().version.endsWith('unhealthy') ? ['no server can be reached'] : []),
  onReport: (report) => process.stdout.write(`${JSON.stringify(report)}\n`),
});
const taskFile = join(dataDir, 'task.json');
setInterval(() => existsSync(taskFile) && tasks.assign(JSON.parse(readFileSync(taskFile, 'utf8'))), 20);
process.once('SIGTERM', () => process.exit(0));
