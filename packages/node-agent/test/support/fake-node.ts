import type { Container, Pod, PodSpec, PodStatus } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { StartLimiter } from '../../src/concurrency/start-limiter.ts';
import type { ContainerSpec } from '../../src/engine/container-spec.ts';
import type { FakeEngineOptions } from '../../src/engine/fake-engine.ts';
import { silentLog } from '../../src/logging/log.ts';
import { PodManager } from '../../src/pod/pod-manager.ts';
import { configHash } from '../../src/pod-model/config-hash.ts';
import { containerName, identityLabels, type NodeScope } from '../../src/pod-model/container-identity.ts';
import { ContainerTable, type ContainerTableOptions } from '../../src/pod-model/container-table.ts';
import type { PodEvent, PodPorts } from '../../src/pod-model/pod-ports.ts';
import type { PodSituation } from '../../src/pod-model/pod-situation.ts';
import { resourceSettings } from '../../src/pod-spec/resource-settings.ts';
import { RestartableEngine } from './restartable-engine.ts';

export const scope: NodeScope = { clusterId: 'cluster', nodeName: 'n1' };

/** The pod manager on a fake engine, without other components. Tests assign pods and read statuses and events. */
export class FakeNode implements AsyncDisposable {
  readonly world: FakeWorld;
  readonly engine: RestartableEngine;
  readonly statuses: Map<string, PodStatus> = new Map();
  readTermination: () => Promise<string> = async () => '';
  readonly gone: string[] = [];
  /** The containers that were reported as lost. */
  readonly lost: string[] = [];
  readonly events: PodEvent[] = [];
  readonly hooks: string[] = [];
  /** The addresses that are service endpoints. */
  readonly served: Set<string> = new Set();
  barrierTimeoutMs = 5_000;
  confirmedRevision: number = Number.POSITIVE_INFINITY;
  oomKills: NonNullable<ContainerTableOptions['oomKills']> = new Set();
  restarts = 0;
  /** The memory usage of every container. */
  memoryBytes = 0;
  /** While set, unmounting fails with this error. */
  unmountFailure: Error | undefined;
  lastPass: PodSituation | undefined;
  onPass: (situation: PodSituation) => void = () => undefined;
  #podManager: PodManager | undefined;
  #table: ContainerTable | undefined;

  constructor(options: Partial<FakeEngineOptions> = {}) {
    this.world = new FakeWorld();
    this.engine = new RestartableEngine({ images: { web: {}, sandbox: {} }, ...options, world: this.world });
  }

  get podManager(): PodManager {
    if (this.#podManager === undefined) throw new Error('the agent is not running');
    return this.#podManager;
  }

  get table(): ContainerTable {
    if (this.#table === undefined) throw new Error('the agent is not running');
    return this.#table;
  }

  /** Starts an agent. Kill an earlier one first. */
  async boot(ports: Partial<PodPorts> = {}): Promise<void> {
    const { world, engine } = this;
    this.#table = await ContainerTable.open({
      engine,
      world,
      scope,
      log: silentLog,
      oomKills: this.oomKills,
      onLost: (containerIds) => this.lost.push(...containerIds),
    });
    const podManager = new PodManager({
      ports: { ...this.#ports(this.#table), ...ports },
      hostIps: () => ['192.0.2.1'],
      allocatable: { cpu: '4', memory: '8Gi' },
      onStatus: (pod, status) => this.statuses.set(pod.metadata.name ?? '', status),
      onGone: (uid) => this.gone.push(uid),
      onPass: (situation) => {
        this.lastPass = situation;
        this.onPass(situation);
      },
    });
    this.#podManager = podManager;
    this.#table.subscribe({
      onChange: (uid) => podManager.containersChanged(uid),
      onHealth: (isResponding) => {
        if (isResponding) podManager.retryAll();
      },
    });
  }

  /** Boots, and runs a pod until its containers have started. */
  async run(pod: Pod): Promise<Pod> {
    await this.boot();
    this.podManager.assign(pod);
    await this.world.advance(10);
    return pod;
  }

  /** Simulates SIGKILL: there is no graceful shutdown, and the engine keeps running. */
  async kill(): Promise<void> {
    this.#podManager?.[Symbol.dispose]();
    await this.#table?.[Symbol.asyncDispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  status(name: string): PodStatus {
    return this.statuses.get(name) ?? {};
  }

  /** Engine id of the newest attempt of a container. */
  idOf(pod: Pod, container: string): string {
    const found = this.table
      .ofPod(pod.metadata.uid ?? '')
      .filter(({ identity }) => (identity.role === 'sandbox' ? 'sandbox' : identity.container) === container)
      .sort((a, b) => b.identity.attempt - a.identity.attempt)[0];
    if (found === undefined) throw new Error(`no container ${container}`);
    return found.id;
  }

  #ports(containers: ContainerTable): PodPorts {
    const { world, engine } = this;
    let addresses = 1;
    const unmount = async (): Promise<void> => {
      if (this.unmountFailure !== undefined) throw this.unmountFailure;
    };
    return {
      engine,
      containers,
      scope,
      handOver: async () => undefined,
      restoreSandboxImage: async () => engine.addImage('sandbox', {}),
      groups: {
        limit: async () => undefined,
        memoryInUse: async () => this.memoryBytes,
        remove: async () => undefined,
      },
      devices: { reserve: () => ({ devices: '', [Symbol.dispose]: () => undefined }) },
      processes: { shareNetwork: async () => true, enableOomGroupKill: async () => undefined },
      files: {
        prepare: async () => undefined,
        writeIdentity: async () => undefined,
        unmount,
        readTermination: () => this.readTermination(),
        release: unmount,
      },
      network: {
        reserve: async () => ({ podIp: `10.244.0.${++addresses}`, [Symbol.dispose]: () => undefined }),
        attach: async () => undefined,
      },
      served: {
        timeoutMs: this.barrierTimeoutMs,
        isServed: (address) => this.served.has(address),
        isServedAsReady: (address) => this.served.has(address),
        isConfirmed: (revision) => revision <= this.confirmedRevision,
      },
      images: {
        ensure: async (_pod, { spec }) => {
          if ((await engine.inspectImage(spec.image ?? '')) === undefined)
            await engine.pullImage(spec.image ?? '', undefined);
        },
      },
      hooks: {
        run: async (handler, { container }) => {
          this.hooks.push(`${container}: ${handler.exec?.command?.join(' ')}`);
        },
      },
      composer: fakeComposer(),
      countRestart: () => {
        this.restarts += 1;
      },
      events: { emit: (_pod, event) => this.events.push(event) },
      starts: new StartLimiter(4),
      world,
      log: silentLog,
    };
  }
}

function fakeComposer(): PodPorts['composer'] {
  const member = (pod: Pod) => {
    const { uid = '', namespace = '', name = '' } = pod.metadata;
    return { uid, namespace, pod: name };
  };
  return {
    sandbox: async (pod, attempt, given) => {
      const identity = { ...member(pod), role: 'sandbox', attempt, ...given, hostPorts: '', runtime: '' } as const;
      return bareSpec(containerName(identity), 'sandbox', identityLabels(scope, identity));
    },
    container: async (pod, { spec, role }, { attempt, sandboxId, backoffSeconds }) => {
      const own = { role, container: spec.name, attempt, sandboxId, backoffSeconds, hash: configHash(spec) };
      const identity = { ...member(pod), ...own };
      const bare = bareSpec(containerName(identity), spec.image ?? '', identityLabels(scope, identity));
      return { ...bare, resources: resourceSettings(pod, spec, 2 ** 34) };
    },
  };
}

export function bareSpec(name: string, image: string, labels: Readonly<Record<string, string>>): ContainerSpec {
  return {
    name,
    image,
    labels,
    environment: [],
    network: { kind: 'host' },
    ipc: { kind: 'shareable' },
    pid: { kind: 'own' },
    mounts: [],
    security: {
      user: '',
      supplementalGroups: [],
      privileged: false,
      addCapabilities: [],
      dropCapabilities: [],
      readOnlyRoot: false,
      noNewPrivileges: false,
      seccomp: 'default',
      appArmor: 'default',
      seLinux: [],
    },
    resources: { cpuShares: 2, cpuQuotaMicros: 0, memoryBytes: 0, oomScoreAdjust: 0 },
    terminal: { tty: false, stdin: false, stdinOnce: false },
    sysctls: {},
    log: { kind: 'none' },
  };
}

/** A pod with one container `web` by default. */
export function aPod(spec: Partial<PodSpec> = {}, metadata: Partial<Pod['metadata']> = {}): Pod {
  const containers: readonly Container[] = [{ name: 'web', image: 'web' }];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web-1', namespace: 'default', uid: 'u1', ...metadata },
    spec: { containers, ...spec },
  };
}
