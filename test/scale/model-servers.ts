import { openCore, placeholderSigner, startCoreLoops } from '@berth/control-plane';
import { defaultTimings } from '@berth/controllers';
import { type MemberAddress, type MemoryStore, memoryStore, type Store, StoreError } from '@berth/store';
import { SeededRandom, VirtualWorld, type World } from '@berth/world';
import type { Logger } from 'pino';
import { logOf } from '../../packages/simulation/src/cluster/hosts/environment.ts';
import { faultyStore } from '../../packages/simulation/src/cluster/hosts/faulty-store.ts';
import { openSimulatedGateway } from '../../packages/simulation/src/cluster/hosts/server-host.ts';
import { type Host, SimProcess } from '../../packages/simulation/src/cluster/machine/host.ts';
import { Network } from '../../packages/simulation/src/cluster/machine/network.ts';
import { simulatedRpc } from '../../packages/simulation/src/cluster/machine/rpc-client.ts';
import { LeadershipNotifier } from '../../packages/store/src/leadership-notifier.ts';

export interface ModelOptions {
  readonly seed: number;
  readonly mbitPerSecond: number;
  readonly cpuFactor: number;
  readonly runsControllers: boolean;
}

export interface ModelServer {
  readonly host: Host;
  readonly member: MemberAddress;
  running?: RunningServer | undefined;
}

interface RunningServer extends Awaited<ReturnType<typeof openSimulatedGateway>> {
  readonly process: SimProcess;
  readonly core: ReturnType<typeof openCore>;
  readonly leadership: LeadershipNotifier;
}

export const settings = { podCidr: '10.128.0.0/10', serviceCidr: '10.96.0.0/16', clusterDomain: 'cluster.local' };
const commitMs = 5;
const ignore = (): void => undefined;
const leaderless = { kind: 'leaderless', reason: 'an election is in progress' } as const;

/**
 * Three servers with the product's core, gateway and controllers, on the network of the cluster simulation. Raft is a
 * model: the servers share one store, and so their decoded objects, and the caller decides the elections.
 */
export class ModelServers {
  readonly virtual: VirtualWorld;
  readonly network: Network;
  readonly store: MemoryStore;
  readonly all: readonly [ModelServer, ModelServer, ModelServer];
  /** What any server has logged as an error. */
  readonly errors: string[] = [];
  readonly #options: ModelOptions;
  #processes = 0;
  leader: ModelServer | undefined;

  constructor(options: ModelOptions) {
    const { cpuFactor, mbitPerSecond, seed } = options;
    this.#options = options;
    this.virtual = new VirtualWorld({ seed, clockReadUs: 0 });
    const links = { mbitPerSecond, zoneDelayMs: 2, loss: 0, windowBytes: 2 ** 20 };
    this.network = new Network(this.virtual, new SeededRandom(seed, 'network'), links);
    const server = (at: number): ModelServer => {
      const [name, ip] = [`server-${at + 1}`, `192.0.2.${at + 1}`];
      const addresses = { apiAddress: `${ip}:6443`, gatewayAddress: `${ip}:6444`, peerAddress: `${ip}:6445` };
      const host = this.addHost({ name, ip, role: 'server', zone: `dc-${at}`, cpu: { factor: cpuFactor, workMs: 0 } });
      return { host, member: { memberId: name, name, ...addresses } };
    };
    this.all = [server(0), server(1), server(2)];
    this.store = memoryStore(this.virtual, { members: this.all.map(({ member }) => ({ ...member, role: 'voter' })) });
  }

  addHost(facts: Omit<Host, 'isUp' | 'skewMs'>): Host {
    const host = { ...facts, isUp: true, skewMs: 0 };
    this.network.add(host);
    return host;
  }

  processOn(host: Host): SimProcess {
    host.isUp = true;
    return new SimProcess(this.virtual, host, this.virtual.randomOf(`process ${this.#processes++}`));
  }

  openCore(store: Store, world: World, self: MemberAddress): ReturnType<typeof openCore> {
    const log = logOf(self.name, {
      logged: (host, level, { err }: { readonly err?: Error }, message) =>
        level === 'error' && this.errors.push(`${host} logged "${message}": ${err?.stack}`),
    });
    return openCore(store, world, { self, settings, signer: placeholderSigner('CA'), log: log as unknown as Logger });
  }

  async start(server: ModelServer): Promise<void> {
    const process = this.processOn(server.host);
    const leadership = new LeadershipNotifier(
      this.leader ? { kind: 'follower', leader: this.leader.member } : leaderless,
    );
    const core = this.openCore(this.#storeOf(process, leadership), process.world, server.member);
    await this.virtual.run(core.cache.waitFor(this.store.status().revision));
    const parts = await this.virtual.run(openSimulatedGateway(core, simulatedRpc(this.network, process), undefined));
    const agentsExpectedFromMs = process.world.clock.monotonicMs() + 2 * defaultTimings.newLeaderGraceMs;
    if (this.#options.runsControllers)
      startCoreLoops(core, { sessions: parts.directory, usage: parts.usage, agentsExpectedFromMs });
    server.running = { ...parts, process, core, leadership };
  }

  kill(server: ModelServer): void {
    server.running?.process.kill();
    server.running = undefined;
    if (server === this.leader) this.elect(undefined);
  }

  elect(leader: ModelServer | undefined): void {
    this.leader = leader;
    this.store.elect('lead');
    const { leadership: leading } = this.store.status();
    const following = leader === undefined ? leaderless : ({ kind: 'follower', leader: leader.member } as const);
    for (const { host, running } of this.all)
      running?.process.deliver(() => running.leadership.announce(host === leader?.host ? leading : following));
  }

  #storeOf(process: SimProcess, leadership: LeadershipNotifier): Store {
    const { store, virtual } = this;
    const withQuorum = <T>(work: () => Promise<T>): Promise<T> =>
      process.later(commitMs, () => {
        if (leadership.present.kind === 'leaderless') throw new StoreError('unavailable', leaderless.reason);
        return work();
      });
    const own: Store = {
      clusterId: store.clusterId,
      txn: (request) => withQuorum(() => store.txn(request)),
      range: (request) =>
        request.consistency.kind === 'linearizable' ? withQuorum(() => store.range(request)) : store.range(request),
      watch(request, sink) {
        const watch = store.watch(request, {
          events: (events, revision) => process.deliver(() => sink.events(events, revision)) === undefined,
          bookmark: (revision) => process.deliver(() => sink.bookmark?.(revision)) === undefined,
          end: (reason) => process.deliver(() => sink.end(reason)),
        });
        process.died.addEventListener('abort', () => watch[Symbol.dispose]());
        return watch;
      },
      status: () => ({ ...store.status(), leadership: leadership.present }),
      onLeadership: (listener) => leadership.listen(listener),
      compact: (revision) => store.compact(revision),
      revisionAt: (wallMs) => store.revisionAt(wallMs),
      history: (request) => store.history(request),
      [Symbol.asyncDispose]: async () => undefined,
    };
    // It has no faults here, and charges the CPU time of writes and watches.
    const faults = { watchDelayMs: 0, watchStallMs: 0, losesAnswers: false, rejectsWrites: false };
    const observer = { acknowledged: ignore, proposed: ignore, rejected: ignore };
    return faultyStore(own, faults, { observer, process, virtual, random: this.network.random });
  }
}
