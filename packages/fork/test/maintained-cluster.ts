import { type ApiObject, isNodeReady, type Kind, resources, type Stored, zoneLabel } from '@berth/api';
import { DrillLoop } from '@berth/control-plane';
import type { Manifest } from '@berth/scenario';
import { expect, onTestFinished } from 'vitest';
import { deployment, stateOf } from '../../../test/support/fork/forked-state.ts';
import { whileLeader } from '../../control-plane/src/loops/while-leader.ts';
import { NodeReports } from '../../control-plane/src/sections/node-reports.ts';
import { startUpgradeLoop, type UpgradeLoopOptions } from '../../control-plane/src/upgrade/upgrade-loop.ts';
import { UpgradeRecord } from '../../control-plane/src/upgrade/upgrade-record.ts';
import { modelContext } from '../src/fork/machines.ts';
import { ObjectWrites } from '../src/fork/object-writes.ts';
import { type Fork, type ForkState, openFork, openSimulatedCluster } from '../src/forks.ts';

const { nodeMaintenances, nodes, pods } = resources;
const build = { version: '0.1.0+a', architecture: 'x64', clusterVersionMin: 1, clusterVersionMax: 2 };

/** node-1 and node-2 are in one zone, node-3 and node-4 in another. Each runs two pods of `shop/web`. */
export async function twoZones(): Promise<ForkState> {
  const topology = { dataCenters: 2, nodesPerDataCenter: 2, servers: 3, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1));
  const ceiling = {
    metadata: { namespace: 'kube-system', name: 'berth-drills' },
    data: { nodes: '2', duration: '10m' },
  };
  const writes = new ObjectWrites(cluster, 'shop');
  for (const manifest of [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop', labels: { 'berth.dev/drills': 'allowed' } } },
    { apiVersion: 'v1', kind: 'ConfigMap', ...ceiling },
    deployment('web', 8),
  ])
    await cluster.world.run(writes.apply(manifest as Manifest, 'client'));
  await cluster.world.runFor(15_000);
  return await stateOf(cluster);
}

/** A fork with the loops of a real leader for drills and reboots. Each change is followed by ten seconds. */
export class MaintainedCluster {
  readonly fork: Fork;
  readonly #loops = new AsyncDisposableStack();
  readonly #record: UpgradeRecord;
  readonly #rebooted = new Set<string>();

  static async open(state: ForkState): Promise<MaintainedCluster> {
    const cluster = new MaintainedCluster(await openFork(state, { seed: 1 }));
    await cluster.wait(10);
    return cluster;
  }

  constructor(fork: Fork) {
    this.fork = fork;
    this.#record = new UpgradeRecord(fork.core.store, fork.world);
    const ports = { voters: () => [], transferLeadership: async () => undefined, agentReport: () => ({}) };
    this.#loops.use(new DrillLoop(fork.core, ports));
    onTestFinished(async () => {
      await fork.world.run(this.#loops.disposeAsync());
      await fork[Symbol.asyncDispose]();
    });
  }

  runReboots(options: Partial<UpgradeLoopOptions> = {}): this {
    const { core, world } = this.fork;
    const machines: UpgradeLoopOptions['machines'] = async () =>
      core.cache
        .of(nodes)
        .list()
        .map((node) => {
          const { labels, name } = node.metadata;
          const task = { id: '1', state: this.#rebooted.has(name) ? 'done' : 'running', message: '' } as const;
          const facts = { isReady: isNodeReady(node), isCordoned: node.spec.unschedulable === true };
          return {
            key: `node/${name}`,
            role: 'node',
            name,
            zone: labels?.[zoneLabel] ?? '',
            ...facts,
            report: { build, task },
          };
        });
    const reports = new NodeReports(world);
    this.#loops.use(
      whileLeader(core.store, (fence) => startUpgradeLoop({ ...core, fence, machines, reports, ...options })),
    );
    return this;
  }

  /** The names of the cordoned nodes. */
  get cordoned(): readonly string[] {
    return this.list(nodes).flatMap(({ metadata, spec }) => (spec.unschedulable === true ? metadata.name : []));
  }

  /** The phase and message of each maintenance, by its name. */
  get progress(): Readonly<Record<string, string>> {
    return Object.fromEntries(
      this.list(nodeMaintenances).map(({ metadata, status }) => [
        metadata.name,
        [status?.phase, status?.message].filter(Boolean).join(': '),
      ]),
    );
  }

  list<T extends ApiObject>(kind: Kind<T>): readonly Stored<T>[] {
    return this.fork.core.cache.of(kind).list();
  }

  podsOn(nodeName: string): readonly string[] {
    return this.list(pods).flatMap(({ metadata, spec }) => (spec.nodeName === nodeName ? metadata.name : []));
  }

  async wait(seconds: number): Promise<void> {
    await this.fork.world.runFor(seconds * 1_000);
  }

  create<T extends ApiObject>(kind: Kind<T>, name: string, fields: object): Promise<void> {
    const namespace = kind.namespaced ? 'shop' : undefined;
    return this.#change(
      this.fork.core.registry.create(kind, namespace, { metadata: { name }, ...fields }, modelContext),
    );
  }

  patch<T extends ApiObject>(kind: Kind<T>, name: string, value: object): Promise<void> {
    const place = { name, ...(kind.namespaced && { namespace: 'shop' }) };
    return this.#change(this.fork.core.registry.patch(kind, place, 'object', { type: 'merge', value }, modelContext));
  }

  delete<T extends ApiObject>(kind: Kind<T>, name: string): Promise<void> {
    const place = { name, ...(kind.namespaced && { namespace: 'shop' }) };
    return this.#change(this.fork.core.registry.delete(kind, place, {}, modelContext));
  }

  maintain(name: string, nodeName: string, spec: object = {}): Promise<void> {
    return this.create(nodeMaintenances, name, { spec: { nodeName, ...spec } });
  }

  /** As `kubectl cordon` and `kubectl uncordon` do. */
  setCordon(name: string, unschedulable: boolean): Promise<void> {
    return this.patch(nodes, name, { spec: { unschedulable } });
  }

  requestReboot(node: string, fields: object = {}): Promise<void> {
    const reboot = { id: '1', node, phase: 'waiting', sinceMs: this.fork.world.clock.wallMs(), ...fields } as const;
    return this.#change(this.#record.change('user:test', (state) => ({ ...state, reboots: [reboot] })));
  }

  async finishReboot(node: string): Promise<void> {
    expect(await this.rebootState()).toBe('rebooting');
    this.#rebooted.add(node);
    await this.wait(10);
    expect(await this.rebootState()).toBe('done');
  }

  async rebootState(): Promise<string> {
    const [reboot] = (await this.fork.world.run(this.#record.state('local'))).reboots;
    return [reboot?.phase, reboot?.waitsFor ?? reboot?.error].filter(Boolean).join(': ');
  }

  async #change(write: Promise<unknown>): Promise<void> {
    await this.fork.world.run(write);
    await this.wait(10);
  }
}
