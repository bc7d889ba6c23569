import { execFile } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { realWorld, type World } from '@berth/world';
import type { Freezer } from '../../../packages/node-agent/src/cgroup/cgroup-freezer.ts';
import { ContainerCgroups } from '../../../packages/node-agent/src/cgroup/container-cgroups.ts';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import { HostFreezer, type NodeFreezer } from '../../../packages/node-agent/src/suspension/host-freezer.ts';
import {
  PodSuspension,
  type PodSuspensionOptions,
} from '../../../packages/node-agent/src/suspension/pod-suspension.ts';
import { freezeFor } from '../../../packages/node-agent/src/suspension/timed-freeze.ts';
import {
  VolumeCaptures,
  type VolumeCapturesOptions,
} from '../../../packages/node-agent/src/volume/capture/volume-captures.ts';
import { VolumeGate } from '../../../packages/node-agent/src/volume/file-system/volume-gate.ts';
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

/** Hooks run as local processes. */
export const localEngine: PodSuspensionOptions['engine'] = {
  isPaused: async () => false,
  unpause: async () => undefined,
  exec: (_id, { command: [program = '', ...args], onStart }) =>
    new Promise((resolve) => {
      execFile(program, args, (error, stdout, stderr) =>
        resolve({ kind: 'exited', exitCode: Number(error?.code ?? 0), output: stdout + stderr }),
      );
      onStart?.();
    }),
};

/** Freezes nothing, and awaits `onChange` instead. A test can thaw a container early by removing it from `frozen`. */
export function testFreezer(
  onChange: (id: string, state: 'paused' | 'running') => unknown = () => undefined,
  world: World = realWorld,
): NodeFreezer & { readonly frozen: Set<string> } {
  const frozen = new Set<string>();
  const freezerOf = (id: string): Freezer => ({
    canStick: false,
    state: () => (frozen.has(id) ? 'frozen' : 'thawed'),
    async set(state) {
      await onChange(id, state === 'frozen' ? 'paused' : 'running');
      frozen[state === 'frozen' ? 'add' : 'delete'](id);
    },
  });
  return {
    frozen,
    start: async () => ({
      freeze: (ids, limitMs, whileFrozen) => freezeFor(ids.map(freezerOf), { limitMs, whileFrozen }, world),
      [Symbol.dispose]: () => undefined,
    }),
    stateOf: async (id) => freezerOf(id).state(),
    thaw: async (id) => await freezerOf(id).set('thawed'),
  };
}

/** The real freezer of this machine's containers. */
export function machineFreezer(): HostFreezer {
  return new HostFreezer(new ContainerCgroups({ commands: new HostCommands(undefined) }));
}

/** A suspension without Docker and without a watchdog. */
export function testSuspension(
  dataDir: string,
  pods: () => readonly TestPod[],
  options: Partial<PodSuspensionOptions> = {},
): PodSuspension {
  const find = (uid: string) => pods().find((each) => uidOf(each) === uid);
  return new PodSuspension({
    engine: localEngine,
    freezer: testFreezer(),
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
    gate: new VolumeGate(),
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
