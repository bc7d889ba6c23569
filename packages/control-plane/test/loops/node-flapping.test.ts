import { type Node, resources } from '@berth/api';
import { isUpgrading, ownBuild } from '@berth/upgrade';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { SessionDirectory } from '../../src/cluster/session-directory.ts';
import { NodeRegistration } from '../../src/gateway/node-registration.ts';
import { admin, LoopCluster, node } from './loop-cluster.ts';

/** Two nodes with the leader's real session directory, and the part of the gateway that keeps a connected node `Ready`. */
class FlappingNode implements AsyncDisposable {
  readonly cluster: LoopCluster = new LoopCluster({ directory: () => this.directory });
  readonly directory: SessionDirectory = new SessionDirectory(this.cluster.world.clock, undefined, () =>
    isUpgrading({ build: ownBuild(), task: this.task }),
  );
  /** The progress that the agent has reported last. */
  task: object | undefined;
  /** When n1 was set to `Unknown`, on the monotonic clock. */
  readonly losses: number[] = [];
  #session = new AbortController();
  #registration: NodeRegistration | undefined;

  async start(): Promise<this> {
    const { cluster } = this;
    cluster.start();
    await cluster.settle();
    for (const name of ['n1', 'n2']) await cluster.create('nodes', undefined, node(name));
    this.directory.update('s1', [{ nodeName: 'n2', connected: true }]);
    this.connect();
    cluster.cache.onChange(({ after, before, key, resource }) => {
      if (resource !== 'nodes' || key !== 'n1') return;
      if (isUnknown(after) && !isUnknown(before)) this.losses.push(cluster.world.clock.monotonicMs());
      this.#registration?.wake();
    });
    await cluster.world.advance(10_000);
    return this;
  }

  connect(processId = 'first'): void {
    const { cache, registry, world } = this.cluster;
    this.directory.update('s2', [{ nodeName: 'n1', connected: true, processId }]);
    this.#session = new AbortController();
    this.#registration = new NodeRegistration({
      registry: registry.typed,
      cache,
      world,
      log: pino({ level: 'silent' }),
      nodeName: 'n1',
      context: admin,
      node: { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' }, spec: {} },
      signal: this.#session.signal,
    });
  }

  disconnect(): void {
    this.#session.abort();
    this.directory.update('s2', [{ nodeName: 'n1', connected: false }]);
  }

  async flap(times: number, processIdOf: (time: number) => string = () => 'first'): Promise<void> {
    for (let time = 0; time < times; time++) {
      this.disconnect();
      await this.cluster.world.advance(5_000);
      this.connect(processIdOf(time));
      await this.cluster.world.advance(5_000);
    }
  }

  /** How long it takes until a node that dies now is lost. */
  async secondsUntilLoss(): Promise<number> {
    const beginMs = this.cluster.world.clock.monotonicMs();
    this.disconnect();
    await this.cluster.world.advance(40_000);
    expect(isUnknown(this.cluster.cache.of(resources.nodes).get('n1'))).toBe(true);
    return Math.round(((this.losses.at(-1) ?? 0) - beginMs) / 1_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#session.abort();
    await this.cluster[Symbol.asyncDispose]();
  }
}

function isUnknown(object: unknown): boolean {
  const { status } = object as Node;
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'Unknown') === true;
}

test('a node that disconnects for 5 s ten times is considered lost twice, and after 8 s when it dies', async () => {
  await using flapping = await new FlappingNode().start();
  await flapping.flap(10);
  expect(flapping.losses).toHaveLength(2);
  expect(await flapping.secondsUntilLoss()).toBe(8);
});

test('ten minutes after it last flapped, a node has the usual grace period again', async () => {
  await using flapping = await new FlappingNode().start();
  await flapping.flap(3);
  await flapping.cluster.world.advance(600_000);
  expect(await flapping.secondsUntilLoss()).toBe(2);
});

test.each([
  [3, 2],
  [10, 8],
])('after %i restarts of its agent a node is lost after %i s', async (restarts, seconds) => {
  await using flapping = await new FlappingNode().start();
  await flapping.flap(restarts, String);
  expect(await flapping.secondsUntilLoss()).toBe(seconds);
});

test.each([
  ['running', 'restarting', 30],
  ['running', 'checking health', 30],
  ['done', '', 2],
])('a node whose task is %s (%s) is lost after %i s', async (state, message, seconds) => {
  await using flapping = await new FlappingNode().start();
  flapping.task = { id: 'task', state, message };
  expect(await flapping.secondsUntilLoss()).toBe(seconds);
});

test('the kind of a task decides whether the node is upgrading, whatever its progress says', async () => {
  await using flapping = await new FlappingNode().start();
  flapping.task = { id: 'task', kind: 'reboot', state: 'running', message: 'restarting' };
  expect(await flapping.secondsUntilLoss()).toBe(2);
});

test('a slow restart in an upgrade is no loss, and the node has the usual grace period afterwards', async () => {
  await using flapping = await new FlappingNode().start();
  flapping.task = { id: 'task', state: 'running', message: 'restarting' };
  flapping.disconnect();
  flapping.task = undefined;
  await flapping.cluster.world.advance(25_000);
  flapping.connect('second');
  await flapping.cluster.world.advance(5_000);
  expect(flapping.losses).toEqual([]);
  expect(await flapping.secondsUntilLoss()).toBe(2);
});

test('a node whose server cannot report to the leader is marked Unknown less and less often, and is lost when it dies', async () => {
  await using flapping = await new FlappingNode().start();
  flapping.directory.lose('s2');
  await flapping.cluster.world.advance(125_000);
  const pauses = flapping.losses.slice(1).map((atMs, at) => Math.round((atMs - (flapping.losses[at] ?? 0)) / 1_000));
  expect(pauses).toEqual([4, 8, 16, 30, 30, 30]);
  expect(await flapping.secondsUntilLoss()).toBeLessThanOrEqual(30);
});
