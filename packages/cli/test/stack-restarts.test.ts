import { formatTime, type Pod, waitsForWorkloads } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import {
  hasPendingRestart,
  healthCheckCondition,
  repeatedCrashesCondition,
  requestedRestartCount,
  startLimitReason,
} from '@berth/api/stack';
import { serviceLabel } from '@berth/compose';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { restartStack } from '../src/stack/stack-restart.ts';
import { showStack } from '../src/stack/stack-tables.ts';
import { ClientWithImages } from './client-with-images.ts';
import { statusOf } from './fake-nodes.ts';
import { stackCommands } from './stack-commands.ts';

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const { terminal } = user;
const commands = stackCommands(cluster, { ...user, client: new ClientWithImages(user.client) });
const { contextOf } = commands;
const waiting = { wait: true, timeoutSeconds: 60 };
const check = 'healthcheck: {test: "true"}';
const checkFailure = 'the health check of web fails: sh: curl: not found';

const deployed = async (stack: string, content: string, options = waiting) =>
  (await commands.deployed(stack, content, options)).code;

/** Plays the agents of a namespace. A replica is ready one round after it has started. */
class Agents implements Disposable {
  /** For example `start web`, `restart web` and `ready web`. */
  #history: string[] = [];
  /** The services whose check fails from their next start on. */
  unhealthy: readonly string[] = [];
  /** The services on nodes with an agent of 0.3.0. */
  earlier: readonly string[] = [];
  #seconds = 0;
  #isBusy = false;
  readonly #path: string;
  readonly #timer = cluster.world.timers.every(100, () => void this.#round().catch(() => undefined));

  constructor(namespace: string) {
    this.#path = `/api/v1/namespaces/${namespace}/pods`;
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  take(pattern = /start/): readonly string[] {
    return this.#history.splice(0).filter((line) => pattern.test(line));
  }

  async #round(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      for (const pod of (await cluster.background.client.json<{ items: Pod[] }>({ path: this.#path })).items)
        await this.#run(pod);
    } finally {
      this.#isBusy = false;
    }
  }

  async #run(pod: Pod): Promise<void> {
    const service = pod.metadata.labels?.[serviceLabel] ?? '';
    const [before] = pod.status?.containerStatuses ?? [];
    const step = before === undefined ? 'start' : hasPendingRestart(pod) ? 'restart' : 'ready';
    const isStuck = this.unhealthy.includes(service);
    if (waitsForWorkloads(pod) || (step === 'ready' && (isPodReady(pod) || isStuck))) return;
    const now = formatTime(++this.#seconds * 1_000);
    const base = statusOf(pod, step === 'ready' ? 'healthy' : 'unhealthy', (image) => image);
    const own = [
      { type: repeatedCrashesCondition, status: 'False' },
      ...(isStuck
        ? [{ type: healthCheckCondition, status: 'False', reason: startLimitReason, message: checkFailure }]
        : []),
    ];
    const status = {
      ...base,
      startTime: pod.status?.startTime ?? now,
      conditions: [...(base?.conditions ?? []), ...(this.earlier.includes(service) ? [] : own)],
      containerStatuses: base?.containerStatuses?.map((each) => ({
        ...each,
        started: step === 'ready',
        restartCount: requestedRestartCount(pod, each.name),
        state: step === 'ready' ? before?.state : { running: { startedAt: now } },
      })),
    };
    const request = { method: 'PATCH', contentType: 'application/merge-patch+json', body: { status } } as const;
    await cluster.background.client.json({ path: `${this.#path}/${pod.metadata.name}/status`, ...request });
    this.#history.push(`${step} ${service}`);
  }
}

const fileOf = ({ db = 1, web = 1 } = {}) => `
services:
  web: {image: "web:${web}", scale: 2, ${check}, depends_on: {db: {condition: service_healthy, restart: true}}}
  db: {image: "db:${db}", ${check}, secrets: [word]}
  other: {image: other, ${check}, depends_on: [db]}
secrets: {word: {environment: HOME}}`;

test('restart takes the replicas in turn and in start order, with the services that restart with them', async () => {
  using agents = new Agents('turns');
  await deployed('turns', fileOf());
  agents.take();
  expect(await restartStack(contextOf('turns'), ['db'], waiting)).toBe(0);
  expect(agents.take(/./)).toEqual(['db', 'web', 'web'].flatMap((name) => [`restart ${name}`, `ready ${name}`]));
  expect(terminal.take().out.filter((line) => line.includes('`berth stack deploy`'))).toHaveLength(1);
  expect(await restartStack(contextOf('turns'), [], { ...waiting, wait: false })).toBe(0);
  await cluster.world.runFor(10_000);
  expect(agents.take().toSorted()).toEqual(['db', 'other', 'web', 'web'].map((name) => `restart ${name}`));
});

test('restart replaces the pods of an earlier agent, and stops at a replica that does not recover', async () => {
  using agents = new Agents('halt');
  agents.earlier = ['db'];
  await deployed('halt', fileOf());
  agents.take();
  agents.unhealthy = ['web'];
  expect(await restartStack(contextOf('halt'), ['db'], waiting)).toBe(1);
  expect(agents.take(/./)).toEqual(['start db', 'ready db', 'restart web']);
  expect(terminal.take().err).toContain(`web | ${checkFailure}`);
});

test('depends_on.restart restarts a service once after an update, also if that deploy was cut short', async () => {
  using agents = new Agents('follow');
  const starts = async (versions: Parameters<typeof fileOf>[0], options = waiting) => {
    agents.take();
    return [await deployed('follow', fileOf(versions), options), ...agents.take()];
  };
  await starts({});
  expect(await starts({ db: 2 })).toEqual([0, 'start db', 'restart web', 'restart web']);
  expect(await starts({ db: 2 })).toEqual([0]);
  expect(await starts({ db: 3, web: 3 })).toEqual([0, 'start db', 'start web', 'start web']);
  agents.unhealthy = ['db'];
  expect(await starts({ db: 4, web: 3 })).toEqual([1, 'start db']);
  agents.unhealthy = [];
  await cluster.eventually(async () => expect(await showStack(contextOf('follow'))).toBe(0));
  expect(await starts({ db: 4, web: 3 })).toEqual([0, 'restart web', 'restart web']);
  expect(await starts({ db: 5, web: 3 }, { ...waiting, wait: false })).toEqual([
    0,
    'start db',
    'restart web',
    'restart web',
  ]);
});

test('a deploy fails with the output of a check that has never passed, and the next one leaves the replica running', async () => {
  using agents = new Agents('slow');
  agents.unhealthy = ['web'];
  const file = `services: {web: {image: web, ${check}}}`;
  const [first, second] = [await commands.deployed('slow', file), await commands.deployed('slow', file)];
  expect([first.code, second.code, agents.take()]).toEqual([1, 1, ['start web']]);
  expect([...first.err, ...second.err]).toEqual(
    expect.arrayContaining([`web | ${checkFailure}`, expect.stringContaining('raise healthcheck.start_period')]),
  );
  await showStack(contextOf('slow'));
  expect(terminal.take().out.join('\n')).toContain(checkFailure);
});
