import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type PersistentVolumeClaim, standbyTimeMs } from '@berth/api';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect } from 'vitest';
import type { DataCluster } from './data-cluster.ts';
import { commandIn, type Team } from './team.ts';

/** The Deployment `app` runs on `node`, and its claim `data` has the rows `precious`. It could also run on `spare`. */
export interface Scene {
  readonly cluster: DataCluster;
  readonly team: Team;
  readonly node: string;
  /** A node that has not joined yet. */
  readonly spare: string;
  deploy(image: string, options?: { readonly claims?: readonly string[]; readonly replicas?: number }): Promise<void>;
}

/** Provokes a problem and follows its remedy. `reported` waits for the problem, and returns its message and action. */
type Remedy = (scene: Scene, reported: () => Promise<string>) => Promise<unknown>;
export type Case = readonly [title: string, remedy: Remedy];

export const restoreOf = ({ name }: Team): string => `berth backup restore good -n ${name}`;
export const hourly = { 'berth.dev/standby-interval': '1h' };
export const annotate = (team: Team, annotations: object): Promise<void> =>
  team.patch(team.claimPath, { metadata: { annotations } });

export function untilCopied(team: Team): Promise<void> {
  return eventually(
    async () => expect(standbyTimeMs(await team.read<PersistentVolumeClaim>(team.claimPath))).toBeDefined(),
    100,
  );
}

export async function withStandby({ cluster, spare, team }: Scene, annotations: object = hourly): Promise<void> {
  await cluster.startNode(spare);
  await annotate(team, annotations);
  await untilCopied(team);
}

export async function deleteNode({ cluster, node }: Scene): Promise<void> {
  await cluster.stopNode(node);
  await cluster.succeed(`berth delete node ${node}`);
}

/** The container keeps writing and restarting, so that no pause holds it. */
export function restartLoop({ cluster, team }: Scene): Disposable {
  const stack = new DisposableStack();
  const log = join(team.directory(), 'log');
  writeFileSync(log, '');
  // A timer would rest while other tests block this thread, and a copy of unchanged files is consistent.
  const writer = spawn('sh', ['-c', 'while [ -d /proc/$PPID ] && echo row >>"$0"; do sleep 0.02; done', log]);
  stack.defer(() => void writer.kill('SIGKILL'));
  const restart = (): void => {
    for (const { containers } of cluster.running(team.name)) (containers as Map<string, string>).set('c', randomUUID());
  };
  stack.use(realWorld.timers.every(1, restart));
  return stack;
}

/** Moves a directory away, as if its disk were not mounted, and returns the function that brings it back. */
export async function unmount(path: string, { cluster }: Scene): Promise<() => Promise<void>> {
  const aside = cluster.path(randomUUID());
  await rename(path, aside);
  return async () => {
    await rm(path, { recursive: true, force: true });
    await rename(aside, path);
  };
}

/** Runs the backup that the message names, and shows that it brings the data back. */
export async function backUpAndRestore(team: Team, message: string): Promise<void> {
  const command = commandIn(message, 'berth backup create');
  await team.succeed(command.replace('create', 'create again'));
  await team.write('overwritten');
  await team.succeed(`${command.replace('create', 'restore again')} --claim data --replace --yes`);
}

/** Deletes the PersistentVolume in spite of its finalizers, and then the claim, as the remedy says. */
export async function loseVolume({ cluster, deploy, team }: Scene, reported: () => Promise<string>): Promise<string> {
  const path = `/api/v1/persistentvolumes/${(await cluster.volumeOf(team.name, 'data')).metadata.name}`;
  await cluster.fixture.client.json({ method: 'DELETE', path });
  await team.patch(path, { metadata: { finalizers: null } });
  const message = await reported();
  await deploy('app:1', { replicas: 0 });
  await team.succeed(commandIn(message, 'berth delete'));
  await team.untilGone(team.claimPath);
  return message;
}
