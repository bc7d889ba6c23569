import {
  assignCaller,
  type GatewayCoreOptions,
  openCore,
  openGatewayCore,
  placeholderSigner,
  recoverState,
  restoreState,
  ServerClients,
  startCoreLoops,
} from '@berth/control-plane';
import { defaultTimings } from '@berth/controllers';
import {
  dataDirectoryId,
  type EmbeddedStore,
  type EmbeddedStoreOptions,
  type OpenCoreLink,
  openEmbeddedStore,
  PeerCredentials,
  type RestoreOptions,
  runCore,
} from '@berth/store';
import type { RpcNetwork } from '@berth/wire';
import { SeededRandom } from '@berth/world';
import { credentials, ServerCredentials, status } from '@grpc/grpc-js';
import { SimDisk } from '../machine/disk.ts';
import { type Host, orderedDelivery, SimProcess } from '../machine/host.ts';
import { simulatedRpc } from '../machine/rpc-client.ts';
import type { ServerCall } from '../machine/rpc-server.ts';
import { gatewayPort, peerPort } from '../scenario/scenario.ts';
import { startServerTasks } from '../volumes/server-tasks.ts';
import { type ClusterHost, clusterSettings, type Environment, logOf } from './environment.ts';
import { faultyStore, type StoreFaults } from './faulty-store.ts';

const dataDirectory = '/data';
const tls = { ca: '', cert: '', key: '' };
const caBundle = 'simulated CA';
const threadDelayMs = 0.05;
const defaultObjectControllers = new Set(['default-roles', 'default-flows', 'local-api-services']);
const shortLog = {
  log: { checkpointEntries: 20, trailingEntries: 5, snapshotChunkBytes: 32 * 1024 },
  retention: { historyMs: 20_000 },
  maintenanceEveryMs: 5_000,
};

export interface RunningServer {
  readonly store: EmbeddedStore;
  readonly core: ReturnType<typeof openCore>;
}

/** A server: the product's store, core, gateway and loops on a simulated machine. */
export class ServerHost implements ClusterHost {
  readonly host: Host;
  readonly disk: SimDisk;
  readonly addresses: EmbeddedStoreOptions['member'];
  readonly #environment: Environment;
  readonly #random: SeededRandom;
  #starts = 0;
  #hasRun = false;
  /** A recovery has replaced its history, so the invariants do not follow its store. */
  isAbandoned = false;
  process: SimProcess | undefined;
  /** Undefined while the server is down or starting. */
  running: RunningServer | undefined;
  /** How an empty disk is initialized. */
  found: NonNullable<EmbeddedStoreOptions['found']> = { kind: 'bootstrap' };
  readonly storeFaults: StoreFaults = { watchDelayMs: 0, watchStallMs: 0, losesAnswers: false, rejectsWrites: false };

  constructor(environment: Environment, host: Host) {
    const { seed, settings } = environment.scenario;
    const { ip, name } = host;
    this.host = host;
    this.#environment = environment;
    this.#random = new SeededRandom(seed, name);
    this.disk = new SimDisk(this.#random, settings.syncMs);
    this.addresses = {
      name,
      apiAddress: `${ip}:6443`,
      gatewayAddress: `${ip}:${gatewayPort}`,
      peerAddress: `${ip}:${peerPort}`,
    };
  }

  /** The ID that this server presents when it asks to join. */
  directoryId(): Promise<string> {
    const process = this.#newProcess();
    return dataDirectoryId(dataDirectory, process.world.random, this.disk.openedBy(process));
  }

  start(): void {
    const process = this.#newProcess();
    this.process = process;
    this.#open(process).catch((error: unknown) => this.#environment.observer.crashed(this.host.name, error));
  }

  kill(): void {
    this.#hasRun = true;
    this.process?.kill();
    this.process = undefined;
    this.running = undefined;
  }

  losePower(): void {
    this.disk.losePower();
  }

  /** Runs `berth recover` on the stopped server. */
  async recover(note: (text: string) => void): Promise<void> {
    const process = this.#newProcess();
    await recoverState({ note, world: process.world, disk: this.disk.openedBy(process), dataDirectory });
    process.kill();
  }

  /** Replaces the store of the stopped server. */
  async restore(source: Pick<RestoreOptions, 'snapshot' | 'amend'>, note: (text: string) => void): Promise<void> {
    const process = this.#newProcess();
    const disk = this.disk.openedBy(process);
    await disk.rm(dataDirectory, { recursive: true, force: true });
    await restoreState({ ...source, note, world: process.world, disk, dataDirectory, member: this.addresses });
    process.kill();
  }

  #newProcess(): SimProcess {
    const { virtual } = this.#environment;
    return new SimProcess(virtual, this.host, virtual.randomOf(`${this.host.name} ${this.#starts++}`));
  }

  async #open(process: SimProcess): Promise<void> {
    const { network, observer, scenario, volumes } = this.#environment;
    const { world } = process;
    const rpc = simulatedRpc(network, process);
    const embedded = await this.#openStore(process);
    if (!this.isAbandoned) observer.storeOpened(this.host.name, embedded);
    const store = this.isAbandoned
      ? embedded
      : faultyStore(embedded, this.storeFaults, { ...this.#environment, process, random: this.#random });
    const self = { memberId: embedded.memberId, ...this.addresses };
    const log = logOf(self.name, observer) as unknown as GatewayCoreOptions['log'];
    const core = openCore(store, world, { self, settings: clusterSettings, signer: placeholderSigner(caBundle), log });
    const { directory, gateway, usage } = await openSimulatedGateway(core, rpc, embedded.members);
    if (volumes !== undefined && !this.isAbandoned) startServerTasks(volumes, process, core, gateway.feeds.reports);
    startCoreLoops(core, {
      sessions: directory,
      usage,
      adapt: (controller) =>
        scenario.settings.hasDefaultObjects || !defaultObjectControllers.has(controller.name)
          ? controller
          : { ...controller, watches: [], initialKeys: [] },
      timings: { lostPodLifetimeMs: scenario.settings.lostPodLifetimeMs },
      // As in a real server, except that the first start counts as long ago, so that early faults are noticed.
      agentsExpectedFromMs: world.clock.monotonicMs() + (this.#hasRun ? 2 * defaultTimings.newLeaderGraceMs : 0),
    });
    if (process.isAlive) this.running = { store: embedded, core };
  }

  #openStore(process: SimProcess): Promise<EmbeddedStore> {
    const { network, observer, scenario, virtual } = this.#environment;
    const { hasShortLog, tickMs } = scenario.settings;
    const { world } = process;
    const disk = this.disk.openedBy(process);
    const thread = process.thread();
    const openCoreLink: OpenCoreLink = (options, receive) => {
      const toMain = orderedDelivery(virtual, (run) => process.deliver(run));
      const toCore = orderedDelivery(virtual, (run) => thread.deliver(run));
      const ended = Promise.withResolvers<void>();
      const take = runCore(
        thread.world,
        options,
        { post: (message) => toMain(threadDelayMs, () => receive(message)), end: ended.resolve },
        {
          disk: this.disk.openedBy(thread),
          rpc: simulatedRpc(network, thread),
          credentials: new TrustingCredentials(tls),
        },
      );
      const post = (message: Parameters<typeof take>[0]): void => toCore(threadDelayMs, () => take(message));
      const stop = (): Promise<void> => {
        post({ kind: 'stop' });
        return ended.promise;
      };
      return { post, stop, waitForFailedStart: () => ended.promise };
    };
    const fail = (reason: string): void => observer.crashed(this.host.name, reason);
    return openEmbeddedStore({
      world,
      ports: { disk, openCoreLink },
      dataDirectory,
      member: this.addresses,
      tls,
      found: this.found,
      timings: { tickMs, heartbeatMs: 2 * tickMs },
      ...(hasShortLog ? shortLog : {}),
      onFatal: fail,
      onDamage: fail,
    });
  }
}

/** The simulated network has no certificates to verify. */
class TrustingCredentials extends PeerCredentials {
  override errorOf(): undefined {
    return undefined;
  }
}

export function openSimulatedGateway(
  core: RunningServer['core'],
  rpc: RpcNetwork,
  members: GatewayCoreOptions['members'],
): ReturnType<typeof openGatewayCore> {
  return openGatewayCore(
    {
      ...core,
      members,
      recordEvent: core.events.record,
      clusterDomain: clusterSettings.clusterDomain,
      authorities: () => caBundle,
      removal: () => undefined,
      clients: new ServerClients(credentials.createInsecure(), rpc, core.world.clock),
      listener: listenerOf(core.self.gatewayAddress, rpc),
    },
    new AsyncDisposableStack(),
  );
}

function listenerOf(address: string, rpc: RpcNetwork): GatewayCoreOptions['listener'] {
  const identify =
    <Call extends object, Rest extends unknown[]>(handler: (call: Call, ...rest: Rest) => void) =>
    (call: Call, ...rest: Rest): void => {
      const { name, role } = (call as unknown as ServerCall).caller;
      assignCaller(call, { identity: { kind: role, name }, keyHash: '', issuedMs: 0, certificate: Buffer.alloc(0) });
      handler(call, ...rest);
    };
  const refuse = (_call: unknown, respond: (error: { code: status; details: string }) => void): void =>
    respond({ code: status.UNIMPLEMENTED, details: 'this call is not simulated' });
  return {
    address,
    rpc,
    credentials: ServerCredentials.createInsecure(),
    authenticator: { stream: identify, unary: identify },
    issuePodToken: refuse,
    requestPodCertificate: refuse,
    issueServingCertificate: refuse,
    reviewKubeletRequest: refuse,
    checkHealth: refuse,
  };
}
