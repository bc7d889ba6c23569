import { type Deployment, type Kind, type Pod, resources, type Stored, zoneLabel } from '@berth/api';
import {
  canaryPromotedAnnotation,
  endpointSplits,
  type RolloutStatus,
  rolledBackAnnotation,
  rolloutStatusOf,
} from '@berth/api/rollout';
import { parsePlanRequest } from '@berth/scenario';
import { applyAll, stateOf } from '../../../test/support/fork/forked-state.ts';
import { type Fork, type ForkState, openFork, openSimulatedCluster } from '../src/forks.ts';

const namespace = 'default';
const context = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };
const kinds: Readonly<Record<'Deployment' | 'StatefulSet' | 'DaemonSet', unknown>> = {
  Deployment: resources.deployments,
  StatefulSet: resources.statefulSets,
  DaemonSet: resources.daemonSets,
};
const imageOf = ({ spec }: Pod): string => spec.containers[0]?.image ?? '';
let empty: ForkState | undefined;

interface Web {
  readonly kind?: keyof typeof kinds;
  readonly annotations: Readonly<Record<string, string>>;
  readonly spec?: object;
  readonly service?: object;
}

/** The real controllers and scheduler on three zones of two nodes, with a workload `web`. The image `bad` never becomes ready. */
export class RollingCluster implements AsyncDisposable {
  readonly fork: Fork;
  /** The zones in which each image has run, in the order of its arrival. */
  readonly visited: Record<string, string[]> = {};
  readonly #kind: Kind;

  static async open({ annotations, kind = 'Deployment', service, spec }: Web): Promise<RollingCluster> {
    if (empty === undefined) {
      await using base = await openSimulatedCluster(
        { dataCenters: 3, nodesPerDataCenter: 2, servers: 3, demo: false },
        Date.UTC(2026, 0),
      );
      empty = await stateOf(base);
    }
    const { assume } = parsePlanRequest({ assume: [{ image: 'bad', readyAfter: 'never' }] });
    // With the seed of a plan, the plan would repeat the UIDs of these objects.
    const cluster = new RollingCluster(await openFork(empty, { seed: 77, assume }), kinds[kind] as Kind);
    const labels = { app: 'web' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'v1' }] } };
    const common = { ...(kind !== 'DaemonSet' && { replicas: 6 }), selector: { matchLabels: labels }, template };
    await cluster.apply(
      { apiVersion: 'apps/v1', kind, metadata: { name: 'web', annotations }, spec: { ...common, ...spec } },
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'web' },
        spec: { selector: labels, ports: [{ port: 80 }], ...service },
      },
    );
    await cluster.pass(60);
    return cluster;
  }

  private constructor(fork: Fork, kind: Kind) {
    this.fork = fork;
    this.#kind = kind;
    fork.core.cache.onChange(({ after, resource }) => {
      const pod = after as Stored<Pod> | undefined;
      if (resource !== 'pods' || pod?.spec.nodeName === undefined) return;
      this.visited[imageOf(pod)] = [...new Set([...(this.visited[imageOf(pod)] ?? []), this.zoneOf(pod)])];
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.fork[Symbol.asyncDispose]();
  }

  async pass(seconds: number): Promise<void> {
    await this.fork.world.runFor(seconds * 1_000);
  }

  async until(holds: () => boolean): Promise<void> {
    for (let seconds = 0; !holds(); seconds++) {
      if (seconds > 600) throw new Error(`the cluster never reached ${holds}`);
      await this.pass(1);
    }
  }

  apply(...manifests: readonly object[]): Promise<void> {
    return applyAll(this.fork, namespace, manifests);
  }

  async patch(value: object, kind: Kind = this.#kind, name = 'web'): Promise<void> {
    const place = kind.namespaced ? { namespace, name } : { name };
    await this.fork.world.run(this.fork.core.registry.patch(kind, place, 'object', { type: 'merge', value }, context));
  }

  async release(image: string, seconds: number, podSpec: object = {}): Promise<void> {
    await this.patch({ spec: { template: { spec: { containers: [{ name: 'web', image }], ...podSpec } } } });
    await this.pass(seconds);
  }

  promote(step: string = String(this.status.canary?.state.step)): Promise<void> {
    return this.#mark({ [canaryPromotedAnnotation]: step });
  }

  abort(): Promise<void> {
    return this.#mark({ [rolledBackAnnotation]: 'Aborted: by the test' });
  }

  #mark(annotations: object): Promise<void> {
    return this.patch(
      { metadata: { annotations } },
      resources.replicaSets as Kind,
      this.status.replicaSet?.metadata.name,
    );
  }

  async deletePod(pod: Stored<Pod> | undefined): Promise<void> {
    await this.fork.world.run(
      this.fork.core.registry.delete(resources.pods, { namespace, name: pod?.metadata.name ?? '' }, {}, context),
    );
  }

  async cordon(zone: string, unschedulable: boolean): Promise<void> {
    for (const { metadata } of this.fork.core.cache.of(resources.nodes).list())
      if (metadata.labels?.[zoneLabel] === zone)
        await this.patch({ spec: { unschedulable } }, resources.nodes as Kind, metadata.name);
  }

  get status(): RolloutStatus {
    const { cache } = this.fork.core;
    return rolloutStatusOf(
      cache.of(resources.deployments).get('default/web') as Deployment,
      cache.of(resources.replicaSets).list(),
    );
  }

  /** Those that are not terminating. */
  pods(image: string): readonly Stored<Pod>[] {
    return this.fork.core.cache
      .of(resources.pods)
      .list(namespace)
      .filter((pod) => imageOf(pod) === image && pod.metadata.deletionTimestamp === undefined);
  }

  zoneOf({ spec }: Pod): string {
    return this.fork.core.cache.of(resources.nodes).get(spec.nodeName ?? '')?.metadata.labels?.[zoneLabel] ?? '';
  }

  /** The number of pods in each zone. */
  spread(image: string): readonly number[] {
    return ['dc-1', 'dc-2', 'dc-3'].map((zone) => this.pods(image).filter((pod) => this.zoneOf(pod) === zone).length);
  }

  /** The ready endpoints of a Service, such as `6 v1, 1 v2 at 5%`. */
  served(service = 'web'): string {
    const { cache } = this.fork.core;
    const slices = cache.of(resources.endpointSlices).labelled(namespace, { 'kubernetes.io/service-name': service });
    const texts = slices.flatMap((slice) =>
      (slice.endpoints ?? []).flatMap(({ conditions, targetRef }) => {
        const pod = cache.of(resources.pods).get(`${namespace}/${targetRef?.name}`);
        const share = endpointSplits(slice).get(targetRef?.name ?? '')?.share;
        return conditions?.ready && pod ? `${imageOf(pod)}${share === undefined ? '' : ` at ${share}%`}` : [];
      }),
    );
    return [...Map.groupBy(texts.sort(), (text) => text)].map(([text, { length }]) => `${length} ${text}`).join(', ');
  }

  /** Collects every different value of `served` from now on. */
  recordServed(): readonly string[] {
    const seen = [this.served()];
    this.fork.core.cache.onChange(({ resource }) => {
      if (resource === resources.endpointSlices.resource && seen.at(-1) !== this.served()) seen.push(this.served());
    });
    return seen;
  }
}
