import {
  type ApiObject,
  isDoneOnSuccess,
  type Kind,
  type Pod,
  type PodStatus,
  resources,
  type Stored,
} from '@berth/api';
import { noRequests } from '@berth/api/rollout';
import { UsageDirectory } from '@berth/control-plane';
import { allControllers, defaultTimings } from '@berth/controllers';
import type { PodRequest, PodResponse } from '@berth/stack';
import { prefixRange, revision } from '@berth/store';
import type { DemandReports } from '../../packages/control-plane/src/usage/demand-directory.ts';
import { type ForkState, forkStateOf } from '../../packages/fork/src/forks.ts';
import type { NodeModel } from '../../packages/fork/src/model/node-model.ts';
import { podConfig } from '../../packages/fork/src/model/pod-config.ts';
import type { PodTimes } from '../../packages/fork/src/model/pod-times.ts';
import { type Machines, openNewCluster, podTimes, VirtualCluster } from '../support/commands/virtual-cluster.ts';
import { applyAll, stateOf } from '../support/fork/forked-state.ts';
import { faultOf, object } from './shop-files.ts';

export const namespace = 'shop';

/** These controllers have no part in a release, and would take most of a sequence's time. */
const unrelatedControllers =
  /^(default-|flow-|role-|system-|local-api|extension-|kubernetes-|dns-|service-address|backup|volume-|proxy-|entrance-|certificate-|endpoints$|endpoint-mirroring|load-balancer|policy-|route-status|ingress-classes|network-)/;
const unrelatedKeys = /^\/registry\/(clusterrole|role|flowschemas|prioritylevel|apiservices)/;

/** A moment in the history of a cluster. */
export interface Moment {
  readonly revision: number;
  readonly wallMs: number;
}

let empty: Promise<ForkState> | undefined;

async function emptyState(): Promise<ForkState> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
  await using fork = await openNewCluster(2);
  await applyAll(fork, namespace, [object('v1', 'Namespace', namespace, { metadata: { name: namespace, labels } })]);
  await fork.world.runFor(1_000);
  return await stateOf(fork);
}

/** A container that may complete stays ready after it has exited with code 0. */
function withExit(pod: Pod, status: PodStatus): PodStatus {
  const [container] = status.containerStatuses ?? [];
  if (container?.ready !== true || !isDoneOnSuccess(pod, container.name) || faultOf(container.image) !== 'exits')
    return status;
  return { ...status, containerStatuses: [{ ...container, state: { terminated: { exitCode: 0 } } }] };
}

/** A cluster in which programs can crash, and whose proxy reports requests. */
export class ReleaseCluster extends VirtualCluster {
  /** An image whose new pods crash, although it has worked before. */
  outdatedImage: string | undefined;
  /** By image, how long a Job runs. */
  readonly runTimesMs: Map<string | undefined, number> = new Map();
  readonly hangingImages: Set<string | undefined> = new Set();
  /** The pods of this image were sent ten requests recently, and have answered this many. */
  recentTraffic: { readonly image: string; readonly requests: number } | undefined;
  readonly #unrelatedObjects: ForkState['kvs'];
  #machines: Machines | undefined;
  /** During a start of the cluster, the pods whose image is not back on their node yet. */
  #lacksImage: (pod: Pod) => boolean = () => false;
  #requested: string | undefined;
  #onDemand: ((nodeName: string) => void) | undefined;

  static override async open(): Promise<ReleaseCluster> {
    empty ??= emptyState();
    const cluster = new ReleaseCluster(await empty);
    await cluster.#start();
    return cluster;
  }

  private constructor(state: ForkState) {
    const kvs = state.kvs.filter(({ key }) => !unrelatedKeys.test(key));
    super({ ...state, kvs }, { namespace, recordsEvents: false });
    this.#unrelatedObjects = state.kvs.filter(({ key }) => unrelatedKeys.test(key));
  }

  get moment(): Moment {
    return { revision: this.core.store.status().revision, wallMs: this.world.clock.wallMs() };
  }

  list<T extends ApiObject>(kind: Kind<T>): readonly Stored<T>[] {
    return this.core.cache.of(kind).list(namespace);
  }

  get<T extends ApiObject>(kind: Kind<T>, name: string | undefined): Stored<T> | undefined {
    return this.core.cache.of(kind).get(`${namespace}/${name}`);
  }

  /** Clients keep sending requests to this Service, or to none. */
  request(service: string | undefined): void {
    this.#requested = service;
    this.#onDemand?.('node-1');
  }

  /**
   * Switches all machines off, and starts them as a busy host does: the nodes connect one after another, no container
   * starts for longer than a monitoring period, and the pods that are `first` recover before the others.
   */
  async startSlowly(first: (pod: Pod) => boolean): Promise<void> {
    if (this.#machines === undefined) return;
    const { nodes, servers } = this.#machines;
    const all = [...nodes.nodes.values()];
    servers.setPower(['server-1'], false);
    for (const node of all) nodes.setPower(node, 'off');
    await this.world.runFor(20_000);
    this.#lacksImage = () => true;
    servers.setPower(['server-1'], true);
    for (const node of all) {
      await this.world.runFor(2_000);
      nodes.setPower(node, 'on');
    }
    for (const lacksImage of [(pod: Pod) => !first(pod), () => false]) {
      await this.world.runFor(15_000);
      this.#lacksImage = lacksImage;
      for (const node of all) node.retryBlocked();
    }
  }

  /** What a plan would have started from. */
  async stateAt(moment: Moment): Promise<ForkState> {
    const range = { ...prefixRange('/registry/'), revision: revision(moment.revision) };
    const { kvs } = await this.core.store.range({ ...range, consistency: { kind: 'local' } });
    const objects = [...kvs, ...this.#unrelatedObjects];
    return forkStateOf({ header: { ...this.state.header, ...moment }, objects, deletedPods: [] });
  }

  async #start(): Promise<void> {
    const { header } = this.state;
    await this.untilLoaded();
    this.#machines = this.startMachines((pod, nodes) => this.#run(pod, nodes));
    const { nodes } = this.#machines;
    for (const node of nodes.nodes.values()) {
      const [obstacleOf, report] = [node.obstacleOf.bind(node), node.report.bind(node)];
      const missing = { reason: 'ImagePullBackOff', message: 'the image is not on the node' };
      node.obstacleOf = (pod) => (this.#lacksImage(pod) ? missing : obstacleOf(pod));
      node.report = (pod, status, isGone) => report(pod, status && withExit(pod, status), isGone);
    }
    const usage = this.parts.use(this.#usage());
    const settings = { ...defaultTimings, ...header.settings, rootCaPem: header.caBundle, kubernetesServiceIp: '' };
    const controllers = allControllers(settings).filter(({ name }) => !unrelatedControllers.test(name));
    this.startLoops({ sessions: nodes.sessions, usage, controllers });
  }

  /** A program whose image ends in `-500` answers with that status, and none knows the host `unknown.test`. */
  override responseOf({ host, pod }: PodRequest): number | PodResponse {
    if (host === 'unknown.test') return 400;
    return this.get(resources.pods, pod)?.spec.containers[0]?.image?.endsWith('-500') ? 500 : 200;
  }

  hasBadConfig(spec: Pod['spec']): boolean {
    const pod = { metadata: { namespace }, spec } as Stored<Pod>;
    const { settings } = podConfig(pod, { cache: this.core.cache, withheld: this.state.withheld });
    return settings.some(({ text }) => text.endsWith('crash'));
  }

  /** A crashing container restarts twice, which fails a rollout, and then only when it can succeed. */
  #run(pod: Stored<Pod>, { nodes }: NodeModel): PodTimes {
    const fault = faultOf(pod.spec.containers[0]?.image);
    if (pod.spec.restartPolicy !== 'Always' && this.hangingImages.has(pod.spec.containers[0]?.image))
      return { ...podTimes, runMs: 86_400_000 };
    if (fault === 'unready') return { ...podTimes, readyMs: Number.POSITIVE_INFINITY };
    const crashes = (): boolean =>
      (fault === 'exits' && !isDoneOnSuccess(pod, 'web')) ||
      pod.spec.containers.some(({ image }) => image?.endsWith('crash') || image === this.outdatedImage) ||
      this.hasBadConfig(pod.spec);
    if (!crashes()) return { ...podTimes, runMs: this.runTimesMs.get(pod.spec.containers[0]?.image) ?? 0 };
    const timer = this.world.timers.every(2_000, () => {
      const running = nodes.get(pod.spec.nodeName ?? '')?.pods.get(pod.metadata.uid);
      if ((running?.pod.status?.containerStatuses?.[0]?.restartCount ?? 0) >= 2 && crashes()) return;
      timer[Symbol.dispose]();
      running?.restart();
    });
    return { ...podTimes, readyMs: Number.POSITIVE_INFINITY };
  }

  /** The traffic of a pod counts only if its node reports its containers. */
  #usage(): UsageDirectory {
    const get = () => {
      const pods = new Map(this.list(resources.pods).map(({ metadata }) => [metadata.uid, [{ name: 'web' }]]));
      return { takenAtMs: this.world.clock.wallMs(), pods, series: new Map() };
    };
    return Object.assign(new UsageDirectory(this.world, this.#reports()), { get });
  }

  #reports(): DemandReports {
    const all = () => {
      const source = { kind: resources.ingresses.kind, namespace, name: 'web' };
      const services = this.#requested === undefined ? [] : [{ namespace, service: this.#requested, source, held: 1 }];
      const reading = { ...noRequests, id: Math.floor(this.world.nowMs / 5_000), namespace, zone: '', sent: 10 };
      const revisions = this.list(resources.replicaSets)
        .filter(({ spec }) => this.hangingImages.has(spec.template?.spec?.containers[0]?.image))
        .map(({ metadata }) => ({ ...reading, revision: metadata.name }));
      const { image, requests } = this.recentTraffic ?? {};
      const row = { ...reading, ...source, route: 'web', serviceNamespace: namespace, service: 'web', revision: '' };
      const traffic = this.list(resources.pods)
        .filter(({ spec }) => spec.containers[0]?.image === image)
        .map(({ metadata }) => ({ ...row, pod: metadata.name, requests, windowMs: 30_000 }));
      const report = { demand: { services }, revisions, traffic };
      return new Map([['node-1', { report, receivedMs: this.world.nowMs }]]);
    };
    return {
      all: all as DemandReports['all'],
      onChange: (_section, listener) => {
        this.#onDemand = listener;
        return new DisposableStack();
      },
    };
  }
}
