import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { EngineNode, engine, machine } from '../../../packages/node-agent/test/support/engine-node.ts';
import { machineFreezer, testCaptures } from '../../support/node-agent/capture-fixture.ts';
import { mountLoopDisk } from '../../support/node-agent/loop-disk.ts';

// Measures how long a capture pauses a container that writes to a volume with 1 GiB in 16 files, and 1,000 small files.
// Needs root, Docker, busybox, rsync, mkfs.ext4 and mkfs.xfs.

const rounds = 5;
const fill = `mkdir "$0"; cd "$0"
for i in $(seq 16); do head -c 64M /dev/urandom >large-$i; done
for i in $(seq 1000); do echo $i >small-$i; done; sync -f .`;

export async function measurePauses(signal: AbortSignal): Promise<void> {
  await using node = await EngineNode.open();
  node.server.synced();
  for (const type of ['xfs', 'ext4'] as const) {
    await using directory = await temporaryDirectory('capture-bench');
    using _disk = await mountLoopDisk(join(directory.path, 'volumes'), type, 3_072);
    machine('sh', '-ec', fill, join(directory.path, 'volumes/data'));
    for (const busyFiles of [1, 16]) await measure({ node, signal }, type, directory.path, busyFiles);
  }
}

async function measure(
  { node, signal }: { readonly node: EngineNode; readonly signal: AbortSignal },
  type: string,
  dataDir: string,
  busyFiles: number,
): Promise<void> {
  const name = `${type}-${busyFiles}`;
  const write = `dd if=/dev/urandom of=/data/large-$((i % ${busyFiles} + 1)) bs=8k count=1 seek=$((i * 37 % 8192)) conv=notrunc`;
  const command = ['sh', '-c', `i=0; while :; do i=$((i + 1)); ${write} 2>/dev/null; sleep 0.02; done`];
  const volumes = [{ name: 'data', hostPath: { path: join(dataDir, 'volumes/data') } }];
  const pod = await node.run(
    node.pod(name, { command, volumeMounts: [{ name: 'data', mountPath: '/data' }] }, { volumes }),
  );
  await using _pod = { [Symbol.asyncDispose]: () => node.delete(pod) };
  await using captures = testCaptures(
    dataDir,
    () => [{ pod, containers: new Map([['web', node.containerId(name)]]) }],
    { engine, freezer: machineFreezer() },
  );
  const pausesMs: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    signal.throwIfAborted();
    await using capture = await captures.take({ directories: ['data'], pauseSeconds: 60, signal });
    if (!capture.consistency.isConsistent) throw new Error(capture.consistency.reason);
    pausesMs.push(Math.round(capture.pausedMs));
  }
  pausesMs.sort((a, b) => a - b);
  process.stdout.write(
    `${type}, writes to ${busyFiles} of 16 files: median pause ${pausesMs[rounds >> 1]} ms, longest ${pausesMs.at(-1)} ms\n`,
  );
}
