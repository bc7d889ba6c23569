import { barrierTimeoutMs, buildVersionAnnotation, formatTime, type Node, type Pod, type PodStatus } from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import { type agentV1, networkSection, type RpcNetwork } from '@berth/wire';
import { realWorld, type World } from '@berth/world';
import type { NodeIdentity } from '../../../packages/node-agent/src/identity/node-identity.ts';
import { type Log, silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { EventReports } from '../../../packages/node-agent/src/session/event-reports.ts';
import { KnownServers } from '../../../packages/node-agent/src/session/known-servers.ts';
import type { NodeEpoch } from '../../../packages/node-agent/src/session/node-epoch.ts';
import { ReceivedState } from '../../../packages/node-agent/src/session/received-state.ts';
import { ReportQueue } from '../../../packages/node-agent/src/session/report-queue.ts';
import type { ServerPayload } from '../../../packages/node-agent/src/session/server-session.ts';
import { SessionClient } from '../../../packages/node-agent/src/session/session-client.ts';
import { memoryEpoch } from './memory-epoch.ts';

export interface HollowNodeOptions {
  readonly identity: NodeIdentity;
  /** The node's capacity, as quantities by resource. */
  readonly capacity: Readonly<Record<string, string>>;
  /** Called when the node was removed from the cluster. */
  readonly onRemoved: (reason: string) => void;
  /** Lets the node take part in the cluster's network: it confirms tables and sections, and waits for barriers. */
  readonly network?: HollowNetwork;
  readonly epoch?: NodeEpoch;
  readonly rpc?: RpcNetwork;
  readonly world?: World;
  /** Default: one that keeps only hashes. */
  readonly state?: ReceivedState;
  readonly onMessage?: (payload: ServerPayload) => void;
  /** The pods of Jobs succeed at once, and every new pod has the Events of a real start. */
  readonly hasLifecycle?: boolean;
  readonly onSession?: () => void;
  /** Of the session client. Default: none. */
  readonly log?: Log;
}

export interface HollowNetwork {
  readonly metadata: Node['metadata'];
  readonly address: string;
  readonly sections: readonly string[];
  /** By section. */
  readonly reports: Readonly<Record<string, object>>;
}

export interface HollowNode extends AsyncDisposable {
  /** Reports a constant usage for the node and its pods. */
  reportUsage(): void;
  /** Replaces the node's report for a section. */
  reportSection(name: string, report: object): void;
}

/**
 * A node without a host: every pod is ready as soon as it is assigned, and gone as soon as it is deleted. It uses the
 * real session client, so it reconnects and reports its pods again. Resolves on the first welcome.
 */
export async function openHollowNode(options: HollowNodeOptions): Promise<HollowNode> {
  const { identity, onRemoved, capacity, network, rpc, world = realWorld } = options;
  const state = options.state ?? new ReceivedState(() => []);
  const files = { loadServers: async () => undefined, saveServers: async () => undefined };
  const servers = await KnownServers.open(files, identity.servers, silentLog);
  const reports = new ReportQueue(() => client.flush());
  const pods = new HollowPods(reports, world, options);
  const welcomed = Promise.withResolvers<void>();
  const addresses = network && [{ type: 'InternalIP', address: network.address }];
  const annotations = { [buildVersionAnnotation]: releaseVersion, ...network?.metadata.annotations };
  const metadata = { ...network?.metadata, annotations };
  const node = { metadata, spec: {}, status: { capacity, allocatable: capacity, addresses } };
  const client: SessionClient = new SessionClient({
    identity: () => identity,
    servers,
    epoch: options.epoch ?? memoryEpoch(),
    world,
    log: options.log ?? silentLog,
    reports,
    ...(rpc && { rpc }),
  });
  const reportSection = (name: string, report: object): void =>
    reports.sectionReport({ name, json: JSON.stringify(report) });
  for (const [name, report] of Object.entries(network?.reports ?? {})) reportSection(name, report);
  client.start({
    hello: () => ({
      nodeName: identity.nodeName,
      processId: 'hollow',
      protocolVersion: 1,
      agentVersion: '0.1.0',
      ...(network && { features: { sections: [...network.sections] } }),
      state: state.offer(),
      node: Buffer.from(JSON.stringify(node)),
    }),
    onWelcome() {
      state.begin();
      pods.begin();
      welcomed.resolve();
      options.onSession?.();
    },
    onMessage(payload, { intervalFactor }) {
      if (payload.$case === 'sectionChange') state.change(payload.value);
      if (payload.$case === 'stateComplete') state.complete(payload.value);
      pods.heartbeatFactor = intervalFactor;
      pods.take(payload);
      options.onMessage?.(payload);
    },
    onUnreachable: () => undefined,
    onCaBundle: () => undefined,
    onRemoved,
  });
  await welcomed.promise;
  return {
    reportUsage: () => reports.usage(pods.usage()),
    reportSection,
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  };
}

class HollowPods {
  heartbeatFactor = 1;
  readonly #world: World;
  /** As on a real node, nothing is confirmed before `synced`. */
  #held: ServerPayload[] | undefined;
  readonly #reports: ReportQueue;
  readonly #running = new Set<string>();
  /** The pods that the current session has listed, up to `synced`. */
  #named = new Set<string>();
  /** The first three octets of the node's pod CIDR. */
  #block = '';
  #made = 0;
  readonly #hasNetwork: boolean;
  readonly #hasLifecycle: boolean;
  /** The terminating pods. Each waits for the barrier of the first table after its deletion. */
  readonly #draining = new Set<{ readonly deletedAt: number; barrier?: number; finish(): void }>();

  constructor(reports: ReportQueue, world: World, { hasLifecycle = false, network }: HollowNodeOptions) {
    this.#reports = reports;
    this.#world = world;
    this.#hasNetwork = network !== undefined;
    this.#hasLifecycle = hasLifecycle;
  }

  usage(): agentV1.NodeUsage {
    const usage = { cpuNanocores: 1_000_000, memoryBytes: 2 ** 24, windowMs: 5_000 };
    const pods = [...this.#running].map((uid) => ({ uid, containers: [{ name: 'main', usage }] }));
    return { takenAtMs: Math.round(this.#world.clock.wallMs()), node: usage, pods, series: [] };
  }

  begin(): void {
    this.#named = new Set();
    this.#held = [];
  }

  take(payload: ServerPayload): void {
    if (payload.$case === 'node') {
      const { spec } = JSON.parse(Buffer.from(payload.value.node).toString()) as Node;
      this.#block = spec.podCIDR?.replace(/\.\d+\/.*/, '') ?? this.#block;
    }
    if (payload.$case === 'pod') this.#assigned(JSON.parse(Buffer.from(payload.value.pod).toString()) as Pod);
    if (payload.$case === 'reportPod') this.#reports.repeatPod(payload.value.uid);
    if (payload.$case === 'podGone') this.#forget(payload.value.uid);
    if (this.#held === undefined) this.#takeNetwork(payload);
    else if (payload.$case !== 'sectionChange') this.#held.push(payload);
    if (payload.$case === 'synced') {
      for (const each of this.#held ?? []) this.#takeNetwork(each);
      this.#held = undefined;
      this.#reports.retainOnly(this.#named);
      for (const uid of this.#running) if (!this.#named.has(uid)) this.#running.delete(uid);
    }
  }

  #takeNetwork({ $case, value }: ServerPayload): void {
    if (!this.#hasNetwork) return;
    if ($case === 'stateComplete') for (const { name, version } of value.sections) this.#applied(name, version);
    if ($case === 'barrier')
      for (const { barrier = Number.POSITIVE_INFINITY, finish } of this.#draining)
        if (barrier <= value.revision) finish();
  }

  #applied(name: string, version: number): void {
    this.#reports.sectionApplied({ name, version });
    if (name !== networkSection.name) return;
    for (const pod of this.#draining) {
      if (pod.barrier !== undefined || pod.deletedAt >= version) continue;
      pod.barrier = version;
      this.#reports.barrier(version);
    }
  }

  #terminate({ name = '', namespace = '', uid = '', resourceVersion }: Pod['metadata']): void {
    const finish = (): void => {
      timer[Symbol.dispose]();
      this.#draining.delete(pod);
      this.#reports.podStatus({ namespace, name, uid, status: Buffer.alloc(0), gone: true });
    };
    const pod = { deletedAt: Number(resourceVersion), finish };
    const timer = this.#world.timers.after(barrierTimeoutMs(this.heartbeatFactor), finish);
    if (this.#running.delete(uid) && this.#hasNetwork) this.#draining.add(pod);
    else finish();
  }

  #assigned(pod: Pod): void {
    const { metadata, spec, status: stored } = pod;
    const { deletionTimestamp, name = '', namespace = '', uid = '' } = metadata;
    this.#named.add(uid);
    if (deletionTimestamp !== undefined) this.#terminate(metadata);
    else if (!this.#running.has(uid)) {
      this.#running.add(uid);
      this.#made += 1;
      const ready = readyStatus(
        spec,
        stored?.podIP ?? `${this.#block}.${2 + (this.#made % 250)}`,
        stored?.startTime ?? formatTime(this.#world.clock.wallMs()),
      );
      const hasSucceeded = this.#hasLifecycle && metadata.ownerReferences?.[0]?.kind === 'Job';
      const status = Buffer.from(JSON.stringify(hasSucceeded ? { phase: 'Succeeded' } : ready));
      if (this.#hasLifecycle && stored?.phase === 'Pending') this.#reportStart(pod);
      this.#reports.podStatus({ namespace, name, uid, status, gone: false });
    }
  }

  #reportStart(pod: Pod): void {
    const events = new EventReports(this.#reports);
    for (const { name: container } of pod.spec.containers)
      for (const reason of ['Pulled', 'Created', 'Started'])
        events.emit(pod, { type: 'Normal', container, role: 'container', reason, message: `${reason} ${container}` });
  }

  #forget(uid: string): void {
    this.#running.delete(uid);
    this.#reports.forgetPod(uid);
  }
}

export function readyStatus({ containers }: Pod['spec'], podIP: string, now: string): PodStatus {
  const conditions = (['Initialized', 'ContainersReady', 'Ready'] as const).map((type) => ({
    type,
    status: 'True' as const,
    lastTransitionTime: now,
  }));
  return {
    phase: 'Running',
    podIP,
    startTime: now,
    conditions,
    containerStatuses: containers.map(({ image = '', name }) => ({
      name,
      image,
      imageID: image,
      ready: true,
      restartCount: 0,
      state: { running: { startedAt: now } },
    })),
  };
}
