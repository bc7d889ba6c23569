import { execFileSync } from 'node:child_process';
import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import {
  type TestPod,
  testCaptures,
  testFreezer,
  testSpace,
} from '../../../../test/support/node-agent/capture-fixture.ts';
import { mountLoopDisk } from '../../../../test/support/node-agent/loop-disk.ts';
import type { CaptureRequest } from '../../src/volume/capture/capture-run.ts';

export const sh = (cwd: string, script: string): string =>
  execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' });
export const contentOf = (path: string): string =>
  sh(path, `{ find . -printf '%p %y %m %U %n %T@ %l\\n'; find . -type f -exec md5sum {} +; } | sort`);

/** A node with the volumes `data` and `wal`, and one pod that keeps changing the times of `wal` unless it is paused. */
export async function openNode(type: 'ext4' | 'xfs', files = 'echo 1 >data/rows', sizeMiB = type === 'xfs' ? 320 : 64) {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('captures'));
  const volumes = join(path, 'volumes');
  stack.use(await mountLoopDisk(volumes, type, sizeMiB));
  sh(volumes, `mkdir data wal; ${files}`);
  const annotations: Record<string, string> = {};
  const containers = new Map([['db', 'id']]);
  const pods: TestPod[] = [{ pod: { metadata: { name: 'db', annotations } } as unknown as Pod, containers }];
  const on = { paused: (): unknown => undefined, running: (): unknown => undefined };
  const states: string[] = [];
  const freezer = testFreezer((_id, state) => {
    states.push(state);
    return on[state]();
  });
  let isIdle = false;
  let skippedMs = 0;
  const { clock } = realWorld;
  const monotonicMs = () => clock.monotonicMs() + skippedMs;
  const world = { ...realWorld, clock: { wallMs: () => clock.wallMs(), monotonicMs } };
  const [space, warnings] = [testSpace(path), [] as unknown[]];
  const log = { warn: (details: unknown) => void warnings.push(details) };
  const captures = stack.use(testCaptures(path, () => pods, { freezer }, { log, space, world }));
  stack.use(setInterval(() => isIdle || states.at(-1) === 'paused' || utimesSync(join(volumes, 'wal'), 1, 1), 1));
  const { signal } = new AbortController();
  return Object.assign(stack.move(), {
    ...{ captures, containers, freezer, on, pods, space, states, volumes, warnings },
    skip(delayMs: number) {
      skippedMs += delayMs;
    },
    idle() {
      isIdle = true;
    },
    hook(phase: string, script: string) {
      annotations[`${phase}-backup.berth.dev/db`] = JSON.stringify(['sh', '-c', `cd ${volumes}; ${script}`]);
    },
    take: (request: Partial<CaptureRequest> = {}) =>
      captures.take({ directories: ['data', 'wal'], pauseSeconds: 60, signal, ...request }),
  });
}
