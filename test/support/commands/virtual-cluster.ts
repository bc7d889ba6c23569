import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type JsonRequest, type Pod, resources, type Stored } from '@berth/api';
import { joinedReports } from '@berth/api/databases';
import {
  type Core,
  openCore,
  placeholderSigner,
  SessionDirectory,
  startCoreLoops,
  UsageDirectory,
} from '@berth/control-plane';
import type { PodRequest, PodResponse } from '@berth/stack';
import { memoryStore, revision } from '@berth/store';
import { type Timers, VirtualWorld, type World } from '@berth/world';
import type { CoreLoopPorts } from '../../../packages/control-plane/src/composition/core-loops.ts';
import type { CopyObservers } from '../../../packages/control-plane/src/copies/copy-observers.ts';
import { whileLeader } from '../../../packages/control-plane/src/loops/while-leader.ts';
import type { AuthorAccess, AuthorScope } from '../../../packages/control-plane/src/stacks/author-access.ts';
import * as code from '../../../packages/control-plane/src/stacks/namespace-work.ts';
import { StackRunner } from '../../../packages/control-plane/src/stacks/stack-runner.ts';
import { type ForkState, openSimulatedCluster } from '../../../packages/fork/src/forks.ts';
import { NodeModel } from '../../../packages/fork/src/model/node-model.ts';
import { LearnedTimes, type PodTimes } from '../../../packages/fork/src/model/pod-times.ts';
import { ServerModel } from '../../../packages/fork/src/model/server-model.ts';
import { stateOf } from '../fork/forked-state.ts';
import { type RecordingTerminal, recordingTerminal } from './recording-terminal.ts';
import { RegistryClient } from './registry-client.ts';

export const podTimes: PodTimes = { pullMs: 0, startMs: 1_000, initMs: 0, readyMs: 0, runMs: 0, stopMs: 300 };

/** `eventually` fails after this much virtual time. */
const eventuallyMs = 120_000;

interface ClusterOptions {
  /** The default namespace of its clients. */
  readonly namespace?: string;
  readonly recordsEvents?: boolean;
}

export interface CommandUser {
  /** Default: `admin`. */
  readonly user?: string;
  readonly namespace?: string;
  /** Replaces the waits of the commands. */
  readonly sleep?: (delayMs: number) => Promise<void>;
}

export interface CommandContext {
  readonly client: RegistryClient;
  /** It also gets the warnings of the server. */
  readonly terminal: RecordingTerminal;
  readonly world: World;
}

export interface Machines {
  readonly servers: ServerModel;
  readonly nodes: NodeModel;
}

/** A world in which the time passes while a command sleeps. */
export function commandWorld(world: VirtualWorld, sleep: (delayMs: number) => Promise<void>): World {
  return { clock: world.clock, random: world.random, timers: { ...world.timers, sleep } };
}

/** A cluster that has run for some seconds, with the objects that a server creates for itself. */
export function openNewCluster(nodesPerDataCenter: number): ReturnType<typeof openSimulatedCluster> {
  return openSimulatedCluster({ dataCenters: 1, nodesPerDataCenter, servers: 1, demo: false }, Date.UTC(2026, 0));
}

const initialStates = new Map<number, Promise<ForkState>>();

async function initialState(nodeCount: number): Promise<ForkState> {
  await using fork = await openNewCluster(nodeCount);
  return await stateOf(fork);
}

/**
 * The real registry, controllers, scheduler and release loop in virtual time, for tests of commands. It has no HTTP
 * layer, and therefore no authorization and no streams. The time passes only while a command writes or sleeps, or
 * while the test runs the world.
 */
export class VirtualCluster implements AsyncDisposable {
  readonly world: VirtualWorld;
  readonly core: Core;
  readonly client: RegistryClient;
  /** For scripts that play the nodes, such as `fakeNodes`. */
  readonly background: { readonly client: RegistryClient; readonly timers: Timers };
  /** Called after each request that the leader makes for a release. */
  afterReleaseRequest: ((request: JsonRequest) => void) | undefined;
  /** Answers a request of the leader in place of the registry, unless it gives undefined. */
  releaseResponseOf: ((request: JsonRequest) => unknown) | undefined;
  /** What the nodes say about a copy. A test may replace the members. */
  readonly copyObservers: CopyObservers = {
    missingRoom: async () => undefined,
    nodeFor: async () => ({ obstacle: 'this cluster has no backups' }),
    refusals: async () => ({ connections: [], silentNodes: [] }),
    usedCores: () => new Map(),
    readData: async ({ namespace }) => {
      const claims = this.core.cache.of(resources.persistentVolumeClaims).list(namespace);
      const volumes = claims.map(({ metadata }) => ({ claim: metadata.name, files: 0, directories: [] }));
      return joinedReports([{ volumes }]);
    },
  };
  protected readonly state: ForkState;
  protected readonly parts: AsyncDisposableStack = new AsyncDisposableStack();
  #releases: AsyncDisposable | undefined;
  #directory: string | undefined;
  #nodes: NodeModel | undefined;
  #interruption: { readonly atMs: number; run(): Promise<void> } | undefined;

  /**
   * Modelled nodes run every pod successfully. Without them, the test sets the status of pods, and the Nodes that it
   * creates keep theirs.
   */
  static async open({ modelledNodes = 0 }: { readonly modelledNodes?: number } = {}): Promise<VirtualCluster> {
    const state = initialStates.get(modelledNodes) ?? initialState(modelledNodes);
    initialStates.set(modelledNodes, state);
    const cluster = new VirtualCluster(await state);
    await cluster.untilLoaded();
    if (modelledNodes > 0)
      cluster.startLoops({ sessions: cluster.startMachines((pod) => cluster.timesOf(pod)).nodes.sessions });
    else cluster.startLoops({ timings: { newLeaderGraceMs: 86_400_000 } });
    await cluster.world.runFor(1_000);
    return cluster;
  }

  protected constructor(state: ForkState, { namespace = 'default', recordsEvents = true }: ClusterOptions = {}) {
    const { header, kvs } = state;
    const address = 'server-1.invalid:6443';
    const name = 'server-1';
    const self = { memberId: name, name, apiAddress: address, gatewayAddress: address, peerAddress: address };
    const initial = { revision: revision(header.revision), kvs };
    this.state = state;
    // With the seed of a plan, the plan would repeat the UIDs of these objects.
    this.world = new VirtualWorld({ seed: 77, startWallMs: header.wallMs, clockReadUs: 0 });
    const options = { clusterId: 'model', members: [{ ...self, role: 'voter' } as const], initial, commitMs: 5 };
    const store = this.parts.use(memoryStore(this.world, options));
    const signer = placeholderSigner(header.caBundle);
    const core = this.parts.use(openCore(store, this.world, { self, settings: header.settings, signer }));
    this.core = recordsEvents ? core : { ...core, events: { ...core.events, record: () => undefined } };
    this.client = new RegistryClient(this, { namespace });
    this.background = { client: new RegistryClient(this, { isInBackground: true }), timers: this.world.timers };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world.run(this.parts.disposeAsync());
  }

  /** What a command needs to run. */
  contextOf({ namespace = this.client.namespace, sleep, user = 'admin' }: CommandUser = {}): CommandContext {
    const terminal = recordingTerminal();
    const warn = (message: string): void => terminal.error(`Warning: ${message}`);
    return {
      client: new RegistryClient(this, { namespace, requester: { user, groups: ['system:masters'] }, warn }),
      terminal,
      world: commandWorld(this.world, sleep ?? ((delayMs) => this.#sleep(delayMs))),
    };
  }

  /** Writes a file into the fixture's directory and returns its path. */
  async file(name: string, content: string): Promise<string> {
    this.#directory ??= this.parts.use(mkdtempDisposableSync(join(tmpdir(), 'berth-virtual-'))).path;
    writeFileSync(join(this.#directory, name), content);
    return join(this.#directory, name);
  }

  /** Lets time pass until the attempt succeeds. During `expect.poll`, the time would stand still. */
  async eventually<T>(attempt: () => Promise<T>): Promise<T> {
    for (const endMs = this.world.nowMs + eventuallyMs; ; await this.world.runFor(200)) {
      try {
        return await attempt();
      } catch (error) {
        if (this.world.nowMs >= endMs) throw error;
      }
    }
  }

  /** Runs an action while a command waits, once `delayMs` have passed. The command continues afterwards. */
  whileWaiting<T>(delayMs: number, action: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#interruption = { atMs: this.world.nowMs + delayMs, run: () => action().then(resolve, reject) };
    });
  }

  /** The work on releases ends where it is, and a new leader begins with what is stored. */
  async replaceLeader(electionMs: number): Promise<void> {
    const earlier = this.#releases;
    this.#releases = undefined;
    await earlier?.[Symbol.asyncDispose]();
    if (earlier !== undefined) this.world.timers.after(electionMs, () => this.#startReleases());
  }

  protected async untilLoaded(): Promise<void> {
    await this.world.run(this.core.cache.waitFor(revision(this.state.header.revision)));
  }

  protected startMachines(ofNewPod: (pod: Stored<Pod>, nodes: NodeModel) => PodTimes): Machines {
    const { core, parts, state, world } = this;
    const store = core.store as ReturnType<typeof memoryStore>;
    const servers = new ServerModel({ servers: state.header.servers, store, timers: world.timers, electionMs: 0 });
    const times = Object.assign(new LearnedTimes(state, []), {
      of: () => podTimes,
      ofNewPod: (pod: Stored<Pod>) => ofNewPod(pod, nodes),
    });
    const nodes: NodeModel = parts.use(new NodeModel(core, parts.use(servers), times, state.withheld));
    this.#nodes = nodes;
    return { servers, nodes };
  }

  protected startLoops(ports: Partial<CoreLoopPorts>): void {
    const { core, parts, world } = this;
    const { sessions = new SessionDirectory(world.clock), usage = parts.use(new UsageDirectory(world)) } = ports;
    parts.use(startCoreLoops(core, { apiServers: () => [], hasModelledNodes: true, ...ports, sessions, usage }));
    this.#startReleases();
    parts.defer(async () => await this.#releases?.[Symbol.asyncDispose]());
  }

  /** The containers of a pod on a modelled node crash, and start again. */
  crash({ metadata, spec }: Stored<Pod>): void {
    this.#nodes?.nodes
      .get(spec.nodeName ?? '')
      ?.pods.get(metadata.uid)
      ?.restart();
  }

  /** How long a new pod on a modelled node takes. */
  timesOf(_pod: Stored<Pod>): PodTimes {
    return podTimes;
  }

  /** How a pod answers the request of a release. A number is a status. */
  responseOf(_request: PodRequest, _namespace?: string): number | PodResponse {
    return 200;
  }

  async #sleep(delayMs: number): Promise<void> {
    await this.world.runFor(delayMs);
    const interruption = this.#interruption;
    if (interruption === undefined || this.world.nowMs < interruption.atMs) return;
    this.#interruption = undefined;
    await interruption.run();
  }

  #startReleases(): void {
    const options = { ...this.core, code, accessFor: (scope: AuthorScope) => this.#accessFor(scope) };
    this.#releases = whileLeader(
      this.core.store,
      (fence) => new StackRunner({ ...options, nodes: this.copyObservers }, fence),
    );
  }

  #accessFor({ author, namespace, signal, warn }: AuthorScope): AuthorAccess {
    const client = new RegistryClient(this, { requester: author, isInBackground: true, warn });
    return {
      json: async <T>(request: JsonRequest): Promise<T> => {
        signal.throwIfAborted();
        const given = this.releaseResponseOf?.(request);
        if (given !== undefined) return given as T;
        return await client.json<T>(request).finally(() => this.afterReleaseRequest?.(request));
      },
      requestPod: async (request) => {
        const response = this.responseOf(request, namespace);
        return typeof response === 'number' ? { status: response } : response;
      },
      [Symbol.dispose]() {},
    };
  }
}
