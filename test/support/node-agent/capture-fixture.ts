import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { realWorld } from '@berth/world';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import {
  PodSuspension,
  type PodSuspensionOptions,
} from '../../../packages/node-agent/src/suspension/pod-suspension.ts';
import {
  VolumeCaptures,
  type VolumeCapturesOptions,
} from '../../../packages/node-agent/src/volume/capture/volume-captures.ts';
import { PodDirectories } from '../../../packages/node-agent/src/volume/pod-directories.ts';
import { hostSpace } from '../../../packages/node-agent/src/volume/space/host-space.ts';
import type { VolumeSpace } from '../../../packages/node-agent/src/volume/space/volume-space.ts';

export interface TestPod {
  readonly pod: Pod;
  /** Container IDs by name. */
  readonly containers: ReadonlyMap<string, string>;
}

const log = { warn: () => undefined };
const uidOf = ({ pod: { metadata } }: TestPod): string => metadata.uid ?? metadata.name ?? '';

/** Hooks run as local processes, and a pause has no effect. */
export const localEngine: PodSuspensionOptions['engine'] = {
  setPaused: async () => true,
  exec: (_id, { command: [program = '', ...args] }) =>
    new Promise((resolve) =>
      execFile(program, args, (error, stdout, stderr) =>
        resolve({ kind: 'exited', exitCode: Number(error?.code ?? 0), output: stdout + stderr }),
      ),
    ),
};

/** A suspension without Docker and without a watchdog. */
export function testSuspension(
  dataDir: string,
  pods: () => readonly TestPod[],
  options: Partial<PodSuspensionOptions> = {},
): PodSuspension {
  const find = (uid: string) => pods().find((each) => uidOf(each) === uid);
  return new PodSuspension({
    engine: localEngine,
    podOf: (uid) => find(uid)?.pod,
    containersOf: (uid) => find(uid)?.containers ?? new Map(),
    ownerOf: (id) =>
      pods()
        .filter(({ containers }) => [...containers.values()].includes(id))
        .map(uidOf)[0],
    hookDirectory: join(dataDir, 'backup-hooks'),
    pausedDirectory: join(dataDir, 'paused'),
    startWatchdog: async () => ({ order: async () => undefined, [Symbol.dispose]: () => undefined }),
    onChange: () => undefined,
    world: realWorld,
    log,
    ...options,
  });
}

/** Measures the real disk of `dataDir/volumes`. */
export function testSpace(dataDir: string): VolumeSpace {
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  return hostSpace({ commands: new HostCommands(undefined), directories, world: realWorld, log });
}

/** Real captures of `dataDir/volumes`. `pods` returns the pods that mount the directories, or without them all pods. */
export function testCaptures(
  dataDir: string,
  pods: (directories?: readonly string[]) => readonly TestPod[],
  options: Partial<PodSuspensionOptions> = {},
  overrides: Partial<VolumeCapturesOptions> = {},
): VolumeCaptures {
  return new VolumeCaptures({
    commands: new HostCommands(undefined),
    directories: new PodDirectories({ root: '', dataDir, runtimeDir: dataDir }),
    suspension: testSuspension(dataDir, pods, options),
    nodeName: 'node-1',
    space: testSpace(dataDir),
    usersOf: async (names, isHostUser) => {
      const users = [...pods(names), ...pods().filter(({ pod }) => isHostUser?.(pod))];
      return {
        uids: [...new Set(users.map(uidOf))],
        fingerprint: users.flatMap(({ containers }) => [...containers.values()]).join(),
      };
    },
    removeTree: (path) => rm(path, { recursive: true }),
    world: realWorld,
    log,
    ...overrides,
  });
}
