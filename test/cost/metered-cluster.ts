import { policySection } from '../../packages/api/src/entry/network-policy.ts';
import { ApiError, type Kind } from '../../packages/api/src/index.ts';
import { sectionProviders } from '../../packages/control-plane/src/composition/node-sections.ts';
import { NetworkProvider } from '../../packages/control-plane/src/gateway/network-provider.ts';
import { boundedJson } from '../../packages/control-plane/src/http/json-text.ts';
import { NodeReports } from '../../packages/control-plane/src/sections/node-reports.ts';
import { type NodeSection, SectionFeed } from '../../packages/control-plane/src/sections/section-feed.ts';
import { type Fork, openFork } from '../../packages/fork/src/fork/fork.ts';
import { modelContext } from '../../packages/fork/src/fork/machines.ts';
import { openSimulatedCluster } from '../../packages/fork/src/serve/simulated-cluster.ts';
import type { ForkState } from '../../packages/fork/src/state/fork-state.ts';
import { networkSection } from '../../packages/wire/src/index.ts';
import { BenchedAgent, sectionMessage } from '../bench/agent-table/benched-agent.ts';
import { cpuMs, MeteredWorld } from './metered-world.ts';
import { kindSchemas } from './schema-fields.ts';
import { contextObjects, type Manifest, namespace, type Seed } from './seed-objects.ts';
import { valueAt } from './value-templates.ts';

const node = { nodeName: 'node-1', nodeIp: '172.16.1.1', podCidr: '10.128.0.0/24', zone: 'dc-1' };
const settleMs = 6000;
const announceMs = 100;
const context = { ...modelContext, fieldManager: { name: 'search', subresource: '' }, warn: () => undefined };

const kindOf = ({ kind }: Manifest): Kind => kindSchemas.keys().find((each) => each.kind === kind) as Kind;
const namespaceOf = (kind: Kind): string | undefined => (kind.namespaced ? namespace : undefined);

/** Two nodes that run the context. A minute begins shortly afterwards, so that schedules are due. */
export async function contextState(): Promise<ForkState> {
  const topology = { dataCenters: 1, nodesPerDataCenter: 2, servers: 1, demo: false };
  await using fork = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1, 0, 0, 26));
  const { core, state, world } = fork;
  for (const object of contextObjects)
    await world.run(core.registry.create(kindOf(object), namespaceOf(kindOf(object)), object, context));
  await world.runFor(30_000);
  const { kvs, revision } = await world.run(core.store.range({ from: '/', to: '0', consistency: { kind: 'local' } }));
  return { ...state, kvs, header: { ...state.header, revision, wallMs: world.clock.wallMs() } };
}

/** The admission, controllers, scheduler and sections of a server, and the tables of one agent. */
export class MeteredCluster implements AsyncDisposable {
  readonly world: MeteredWorld;
  /** The most CPU time that the agent needed for one section. */
  agentMs = 0;
  heapBytes = 0;
  readonly #parts = new AsyncDisposableStack();
  readonly #core: Fork['core'];
  readonly #sent = new Map<string, NodeSection>();

  private constructor(fork: Fork, world: MeteredWorld) {
    this.world = world;
    this.#core = this.#parts.use(fork).core;
    const { cache } = fork.core;
    const reports = new NodeReports(world);
    let isDue = false;
    const changed = (): void => {
      if (isDue) return;
      isDue = true;
      world.timers.after(announceMs, () => {
        isDue = false;
        for (const feed of feeds) if (feed.isReady()) this.#send(feed);
      });
    };
    const feeds = [...sectionProviders, () => new NetworkProvider(cache)].map((open) =>
      this.#parts.use(new SectionFeed(open, { cache, world, reports }, changed)),
    );
    for (const feed of feeds)
      this.#parts.use(
        cache.onChange((change) => (change.resource !== 'pods' || feed.followsPods) && feed.consider(change)),
      );
    changed();
  }

  static async open(state: ForkState, clock: 'cpu' | 'virtual'): Promise<MeteredCluster> {
    const world = new MeteredWorld(state.header.wallMs, clock);
    const cluster = new MeteredCluster(await openFork(state, { seed: 1, recordsEvents: true, world }), world);
    await world.runFor(2 * announceMs);
    world.longestTurn.cpuMs = 0;
    return cluster;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync();
  }

  /** Returns the message of a rejection. */
  create(kind: Kind, object: object, { dryRun = false }: { dryRun?: boolean } = {}): Promise<string | undefined> {
    const text = JSON.stringify(object);
    const [body, sent] = [JSON.parse(text), { ...context, dryRun, sentBytes: text.length }];
    return this.#request(() => boundedJson(text) && this.#core.registry.create(kind, namespaceOf(kind), body, sent));
  }

  /** Uses the created object, changes it, which rolls a workload out, and deletes it. */
  async exercise({ kind, object, users }: Seed): Promise<void> {
    const { registry } = this.#core;
    const name = { name: object.metadata.name, ...(kind.namespaced && { namespace }) };
    for (const user of users) await this.create(kindOf(user), user);
    await this.#settle();
    const sections = new Map(this.#sent);
    const change = { metadata: { annotations: { changed: 'true' } } };
    const rolls = kind.group === 'apps' && valueAt(object, ['spec', 'template']) !== undefined;
    const value = rolls ? { spec: { template: change } } : change;
    await this.#request(() =>
      registry.patch(kind, name, 'object', { type: 'merge', value }, { ...context, sentBytes: 100 }),
    );
    await this.#settle();
    await this.#request(() => registry.delete(kind, name, {}, context));
    await this.#settle();
    // Last, because the agent's background work would count towards the server's turns.
    await this.#runAgent(sections);
  }

  /** Whether the API has rejected a controller's write, which hides the cost of the later steps. */
  async hasRefusals(): Promise<boolean> {
    const { values } = await this.#core.loopMetrics.reconciliations.get();
    return values.some(({ labels }) => labels.result === 'refused');
  }

  async #request(send: () => unknown): Promise<string | undefined> {
    try {
      await this.world.run(this.world.timers.sleep(0).then(send));
      return undefined;
    } catch (error) {
      if (error instanceof ApiError) return error.message;
      throw error;
    }
  }

  async #settle(): Promise<void> {
    await this.world.runFor(settleMs);
    this.heapBytes = Math.max(this.heapBytes, process.memoryUsage().heapUsed);
  }

  #send(feed: SectionFeed): void {
    const current = feed.read(node.nodeName);
    feed.encoder.difference(this.#sent.get(feed.name)?.entries ?? new Map(), current.entries);
    feed.announced();
    this.#sent.set(feed.name, current);
  }

  async #runAgent(sections: ReadonlyMap<string, NodeSection>): Promise<void> {
    const entriesOf = (name: string) =>
      new Map(sections.get(name)?.values as ReadonlyMap<string, { address?: string }>);
    const policies = entriesOf(policySection.name);
    // The agent has one sandbox, whose pod has the UID u1.
    const pod = policies.values().find(({ address }) => address !== undefined);
    if (pod !== undefined) policies.set('u1', { ...pod, ...{ uid: 'u1' } });
    await using agent = await BenchedAgent.open(node, pod?.address ?? '10.128.0.2');
    for (const message of [
      sectionMessage(policySection.name, policies),
      sectionMessage(networkSection.name, entriesOf(networkSection.name)),
    ]) {
      const fromMs = cpuMs();
      await agent.receive(message);
      this.agentMs = Math.max(this.agentMs, cpuMs() - fromMs);
    }
  }
}
