import { existsSync, globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type BackupStatus, inconsistencyOf } from '@berth/api/backup';
import { expect } from 'vitest';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import type { Cluster } from '../../system/support/cluster.ts';
import { type DatabaseVolume, loseDirectories, type Postgres, untilAccepted } from '../../system/support/postgres.ts';
import { problemsBesideBackups } from '../../system/support/status-problems.ts';
import { until } from '../../system/support/waiting.ts';
import { type Operation, overlapPlan } from './overlap-plan.ts';

export const nodes: readonly string[] = ['node-1', 'node-2', 'node-3'];

/** Runs the operations of a seed during a standby refresh, and checks the database and the cluster afterwards. */
export async function runOverlap(cluster: Cluster, postgres: Postgres, seed: number): Promise<void> {
  const plan = overlapPlan(seed);
  const has = (pattern: RegExp): boolean => plan.some(({ operation }) => pattern.test(operation));
  const before = await postgres.untilVolumes('a refresh is running', ({ standby }) => standby?.attempt !== undefined);
  const earlierTargets = moveTargets(cluster);
  const overlap = new Overlap(cluster, postgres, before, `seed-${seed}`);
  const running = plan.map(({ afterMs, operation }) => delay(afterMs).then(overlap.operations[operation]));
  await Promise.allSettled(running);
  await Promise.all(running);

  const after = await postgres.untilVolumes('no move is left', ({ move }) => move === undefined);
  expect(after[1]?.node).toBe(after[0]?.node);
  expect(after[0]?.node !== before[0]?.node, 'the volumes have changed their node').toBe(has(/move|drain|failover/));
  await postgres.expectIntact(has(/failover/) ? before[0]?.standby?.complete?.asOfMs : undefined);
  if (has(/failover/)) {
    // A failover keeps the old directories for the administrator, and the targets of a move that it ends.
    const ended = moveTargets(cluster).difference(new Set([...earlierTargets, ...after.map(({ path }) => path)]));
    for (const path of [...before.map((each) => each.path), ...ended]) rmSync(path, { recursive: true, force: true });
  }

  const { backup } = overlap;
  if (backup !== undefined) {
    const problem = backup.phase === 'Completed' ? inconsistencyOf(backup) : backup.message;
    if (problem === undefined) await postgres.expectRestorable(`seed-${seed}`, backup);
    else {
      // A backup may fail if it loses its volumes or its pod. It must say so, and the next one must succeed.
      process.stdout.write(`seed ${seed}: ${problem}\n`);
      expect(has(/move|drain|failover|PostgreSQL/), problem).toBe(true);
      await postgres.expectRestorable(`after-${seed}`, await postgres.backUp(`after-${seed}`));
    }
  }
  await postgres.untilStandby(Date.now());
  expect(await cluster.kubectl.run('get', 'nodes')).not.toContain('SchedulingDisabled');
  await untilAccepted('berth status', async () => expect(await problemsBesideBackups(cluster)).toEqual([]));
}

function moveTargets({ directory }: Cluster): ReadonlySet<string> {
  return new Set(globSync(nodes.map((node) => join(devDirectory(directory).dataOf(node), 'volumes', '*-moved-*'))));
}

class Overlap {
  backup: BackupStatus | undefined;
  readonly operations: Readonly<Record<Operation, () => Promise<unknown>>>;
  readonly #cluster: Cluster;
  readonly #postgres: Postgres;
  readonly #source: string;
  #lastCommand: Promise<unknown> = Promise.resolve();

  constructor(cluster: Cluster, postgres: Postgres, volumes: readonly DatabaseVolume[], name: string) {
    const [source, standby] = [volumes[0]?.node ?? '', volumes[0]?.standby?.nodeName ?? ''];
    this.#cluster = cluster;
    this.#postgres = postgres;
    this.#source = source;
    this.operations = {
      backup: async () => {
        this.backup = await postgres.backUp(name);
      },
      'move to the standby node': () => this.#move(standby),
      'move to the third node': () => this.#move(nodes.find((node) => node !== source && node !== standby) ?? ''),
      drain: async () => {
        await untilAccepted('the drain', () => cluster.berth('node', 'drain', source, '--move-volumes'));
        await untilAccepted('uncordon', () => cluster.kubectl.run('uncordon', source));
      },
      'failover after a power cut': () => this.#whileOff(source, () => postgres.failOver(source)),
      'failover after a disk failure': async () => {
        using _lost = loseDirectories(volumes.filter(({ path }) => existsSync(path)));
        await postgres.failOver(source);
      },
      'kill of the agent in a pause': () => this.#killAgent(),
      'kill of PostgreSQL': () => untilAccepted('the kill', () => postgres.kill()),
      'kill of the leader': async () => await this.#whileOff(await cluster.leader()),
      'kill of the standby node': () => this.#whileOff(standby),
    };
  }

  #move(to: string): Promise<void> {
    return untilAccepted(`the move to ${to}`, async () => {
      if ((await this.#postgres.volumes()).some(({ node }) => node !== to))
        await this.#postgres.berth('volume', 'move', 'data', '--to', to);
    });
  }

  /** If a move ends before the next pause, the agent is killed then. */
  async #killAgent(): Promise<void> {
    const { pid = Number.NaN } = await this.#cluster.host(this.#source);
    const [volume] = (await this.#postgres.volumes()).filter(({ node }) => node === this.#source);
    await until({
      what: 'the pod is paused or has moved',
      withinMs: 120_000,
      poll: () => !existsSync(volume?.path ?? '') || globSync(`/run/berth/${this.#source}-*/paused/*`).length > 0,
      condition: (isDue) => isDue,
    });
    process.kill(pid, 'SIGKILL');
    await this.#dev('start', this.#source);
  }

  async #whileOff(host: string, work?: () => Promise<void>): Promise<void> {
    await this.#dev('kill', host);
    try {
      await work?.();
    } finally {
      await this.#dev('start', host);
    }
  }

  /** Only one command at a time may change a local cluster. */
  #dev(...args: readonly string[]): Promise<unknown> {
    this.#lastCommand = Promise.allSettled([this.#lastCommand]).then(() => this.#cluster.dev(...args));
    return this.#lastCommand;
  }
}
