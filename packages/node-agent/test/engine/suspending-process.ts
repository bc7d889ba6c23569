import type { Pod } from '@berth/api';
import { realWorld } from '@berth/world';
import { machineFreezer, testSuspension } from '../../../../test/support/node-agent/capture-fixture.ts';
import { DockerEngine } from '../../src/engine/docker-engine.ts';
import { startWatchdog } from '../../src/suspension/watchdog.ts';

// Suspends a container as an agent does, and sends itself a signal during the pause.

const [socketPath = '', directory = '', containerId = '', ownSignal = '', limitMs = ''] = process.argv.slice(2);
const annotations = { 'post-backup.berth.dev/web': JSON.stringify(['sh', '-c', `echo post >>/tmp/${ownSignal}`]) };
const pod = { metadata: { name: 'db', annotations } } as unknown as Pod;
using suspension = testSuspension(directory, () => [{ pod, containers: new Map([['web', containerId]]) }], {
  engine: new DockerEngine({ socketPath, world: realWorld }),
  freezer: machineFreezer(),
  startWatchdog: () => startWatchdog(socketPath, `${directory}/backup-hooks`),
});
const request = { uids: ['db'], hooks: true, signal: new AbortController().signal, progress: () => undefined };
const { outcome } = await suspension.during(request, ({ pause }) =>
  pause(Number(limitMs), async () => void process.kill(process.pid, ownSignal)),
);
process.stdout.write(outcome);
