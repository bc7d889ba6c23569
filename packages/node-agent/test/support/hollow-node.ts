import { formatTime, type Node, type Pod, type PodStatus } from '@berth/api';
import { realWorld } from '@berth/world';
import type { NodeIdentity } from '../../src/identity/node-identity.ts';
import { silentLog } from '../../src/logging/log.ts';
import { KnownServers } from '../../src/session/known-servers.ts';
import { ReportQueue } from '../../src/session/report-queue.ts';
import type { ServerPayload } from '../../src/session/server-session.ts';
import { SessionClient } from '../../src/session/session-client.ts';

export interface HollowNodeOptions {
  readonly identity: NodeIdentity;
  /** The node's capacity, as quantities by resource. */
  readonly capacity: Readonly<Record<string, string>>;
  /** Called when the node was removed from the cluster. */
  readonly onRemoved: (reason: string) => void;
}

/**
 * A node without a host: every pod is ready as soon as it is assigned, and gone as soon as it is deleted. It uses the
 * real session client, so it reconnects and reports its pods again. Resolves on the first welcome.
 */
export async function openHollowNode(options: HollowNodeOptions): Promise<AsyncDisposable> {
  const { identity, onRemoved, capacity } = options;
  const files = { loadServers: async () => undefined, saveServers: async () => undefined };
  const servers = await KnownServers.open(files, identity.servers, silentLog);
  const reports = new ReportQueue(() => client.flush());
  const pods = new HollowPods(reports);
  const welcomed = Promise.withResolvers<void>();
  const node = { metadata: {}, spec: {}, status: { capacity: capacity, allocatable: capacity } };
  const client: SessionClient = new SessionClient({
    identity: () => identity,
    servers,
    world: realWorld,
    log: silentLog,
    reports,
  });
  client.start({
    hello: () => ({
      nodeName: identity.nodeName,
      processId: 'hollow',
      protocolVersion: 1,
      agentVersion: '0.1.0',
      node: Buffer.from(JSON.stringify(node)),
    }),
    onWelcome() {
      pods.begin();
      welcomed.resolve();
    },
    onMessage: (payload) => pods.take(payload),
    onUnreachable: () => undefined,
    onCaBundle: () => undefined,
    onRemoved,
  });
  await welcomed.promise;
  return client;
}

class HollowPods {
  readonly #reports: ReportQueue;
  readonly #running = new Set<string>();
  /** The pods that the current session has listed, up to `synced`. */
  #named = new Set<string>();
  /** The first three octets of the node's pod CIDR. */
  #block = '';
  #made = 0;

  constructor(reports: ReportQueue) {
    this.#reports = reports;
  }

  begin(): void {
    this.#named = new Set();
  }

  take(payload: ServerPayload): void {
    if (payload.$case === 'node') {
      const { spec } = JSON.parse(Buffer.from(payload.value.node).toString()) as Node;
      this.#block = spec.podCIDR?.replace(/\.\d+\/.*/, '') ?? this.#block;
    }
    if (payload.$case === 'pod') this.#assigned(JSON.parse(Buffer.from(payload.value.pod).toString()) as Pod);
    if (payload.$case === 'reportPod') this.#reports.repeatPod(payload.value.uid);
    if (payload.$case === 'podGone') this.#forget(payload.value.uid);
    if (payload.$case === 'synced') {
      this.#reports.retainOnly(this.#named);
      for (const uid of this.#running) if (!this.#named.has(uid)) this.#running.delete(uid);
    }
  }

  #assigned({ metadata, spec }: Pod): void {
    const { deletionTimestamp, name = '', namespace = '', uid = '' } = metadata;
    this.#named.add(uid);
    if (deletionTimestamp !== undefined) {
      this.#running.delete(uid);
      this.#reports.podStatus({ namespace, name, uid, status: Buffer.alloc(0), gone: true });
    } else if (!this.#running.has(uid)) {
      this.#running.add(uid);
      this.#made += 1;
      const status = Buffer.from(JSON.stringify(readyStatus(spec, `${this.#block}.${2 + (this.#made % 250)}`)));
      this.#reports.podStatus({ namespace, name, uid, status, gone: false });
    }
  }

  #forget(uid: string): void {
    this.#running.delete(uid);
    this.#reports.forgetPod(uid);
  }
}

function readyStatus({ containers }: Pod['spec'], podIP: string): PodStatus {
  const now = formatTime(Date.now());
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
