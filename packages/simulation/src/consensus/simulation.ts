import {
  type Configuration,
  checkHandshake,
  foundingConfiguration,
  type Handshake,
  type Member,
  memberId,
} from '@berth/raft';
import { EventQueue, SeededRandom } from '@berth/world';
import { History } from '../history/history.ts';
import { Probes } from '../probes.ts';
import { TraceHash } from '../world/trace-hash.ts';
import type { Target } from './fault.ts';
import { FaultInjector } from './fault-injector.ts';
import { InvariantChecker } from './invariant-checker.ts';
import { Operator } from './operator.ts';
import type { Plan } from './plan.ts';
import type { Process } from './process.ts';
import { SimClient } from './sim-client.ts';
import { SimMember } from './sim-member.ts';
import { type Packet, SimNetwork } from './sim-network.ts';
import type { World } from './world.ts';

const clusterId = 'simulated';

/** A whole cluster with its clients, operator and faults, in one thread and driven by one seed. */
export class Simulation implements World {
  readonly plan: Plan;
  readonly queue: EventQueue = new EventQueue();
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  readonly probes: Probes = new Probes();
  readonly trace: TraceHash = new TraceHash();
  readonly history: History = new History();
  readonly members: Map<number, SimMember> = new Map();
  readonly checker: InvariantChecker;
  readonly bootstrapConfiguration: Configuration;
  readonly clients: SimClient[] = [];
  readonly injector: FaultInjector;
  finished = false;
  /** The run is meaningful only while the leader of this term stays. Set by faults that only that leader can detect. */
  steadyTerm: number | undefined;
  #nonce = 0;
  #incarnation = 0;
  #newestLevel = 1;

  constructor(plan: Plan) {
    this.plan = plan;
    this.random = new SeededRandom(plan.seed, 'shells');
    this.network = new SimNetwork(this.queue, new SeededRandom(plan.seed, 'network'), plan.network, (packet) =>
      this.#arrive(packet),
    );
    this.checker = new InvariantChecker(this.members, this.probes, this.trace);
    this.bootstrapConfiguration = initialConfiguration(plan);
    for (const record of this.bootstrapConfiguration.members) {
      this.members.set(record.id, new SimMember(this, record, this.bootstrapConfiguration, 1));
    }
    for (const member of this.members.values()) member.start();
    for (let id = 1; id <= plan.load.clients; id++) {
      this.clients.push(new SimClient(this, id, new SeededRandom(plan.seed, `client-${id}`)));
    }
    this.injector = new FaultInjector(this, new Operator(this));
  }

  nextNonce(): number {
    return ++this.#nonce;
  }

  nextIncarnation(): number {
    return ++this.#incarnation;
  }

  /** The server in this slot, when it runs. */
  serverAt(slot: number): Process | undefined {
    return this.memberAt(slot)?.process;
  }

  memberAt(target: Target): SimMember | undefined {
    if (target === 'leader') return this.leader();
    const present = [...this.members.values()].filter((member) => !member.retired);
    if (target === 'follower') return present.find((member) => member !== this.leader());
    return present[target % present.length];
  }

  /** Among the members that consider themselves leader, the one with the highest term. */
  leader(): SimMember | undefined {
    let best: SimMember | undefined;
    for (const member of this.members.values()) {
      if (member.process?.raft.role.kind !== 'leader') continue;
      if (best === undefined || member.process.raft.hardState.term > (best.process?.raft.hardState.term ?? 0))
        best = member;
    }
    return best;
  }

  /** The voters, in either half, of the latest configuration in any log. */
  voters(): number[] {
    let latest = this.bootstrapConfiguration;
    let index = -1;
    for (const { process } of this.members.values()) {
      if (process === undefined || process.raft.log.configurationIndex <= index) continue;
      latest = process.raft.log.configuration;
      index = process.raft.log.configurationIndex;
    }
    return [...new Set<number>([...latest.voters, ...latest.outgoing])];
  }

  /**
   * Whether every configuration that may be active somewhere keeps a majority of healthy voters, in both halves,
   * without these members.
   */
  canSpare(gone: ReadonlySet<number>): boolean {
    const isHealthy = (id: number): boolean => {
      const member = this.members.get(id);
      return member !== undefined && !gone.has(id) && !member.degraded && !member.retired;
    };
    for (const { process, disk } of this.members.values()) {
      for (const { voters, outgoing } of [disk.configuration, process?.raft.log.configuration ?? disk.configuration]) {
        for (const half of [voters, outgoing]) {
          if (half.length > 0 && half.filter(isHealthy).length * 2 <= half.length) return false;
        }
      }
    }
    return true;
  }

  /** The highest feature level ever installed, which new servers get. */
  get newestLevel(): number {
    return this.#newestLevel;
  }

  /** Installs a newer or older version with this feature level on a server. It takes effect at the next start. */
  install(member: SimMember, featureLevel: number): void {
    member.featureLevel = featureLevel;
    this.#newestLevel = Math.max(this.#newestLevel, featureLevel);
  }

  #arrive(packet: Packet): void {
    const { message } = packet;
    const process = this.members.get(message.to)?.process;
    if (process === undefined) {
      if (this.plan.network.hints) this.#hint(message.from, message.to);
      return;
    }
    process.run(() => {
      if (this.#rejected(packet, process)) {
        this.probes.hit('handshake-rejected');
        return;
      }
      this.checker.received(process, packet);
      process.step({ kind: 'message', message });
      if (message.kind === 'heartbeat-response')
        process.step({ kind: 'peer-near', peer: message.from, near: process.world.random.chance(0.5) });
    });
  }

  /** The sender's transport detects that the peer is down. */
  #hint(from: number, to: number): void {
    const sender = this.members.get(from)?.process;
    sender?.later(1_000, () => sender.step({ kind: 'peer-down', peer: memberId(to) }));
  }

  /** Either side of a connection rejects the other if its directory is not the one that joined (rule 44). */
  #rejected({ message, directory }: Packet, receiver: Process): boolean {
    const { disk, id } = receiver.member;
    const sender = this.members.get(message.from);
    const theirs = handshake(message.from, message.to, directory, message.incarnation);
    const mine = handshake(id, message.from, disk.directory, receiver.incarnation);
    if (checkHandshake(mine, theirs, receiver.raft.log.configuration) !== undefined) return true;
    const known = sender?.process?.raft.log.configuration;
    return known !== undefined && checkHandshake(theirs, mine, known) !== undefined;
  }
}

function handshake(member: number, peer: number, directory: string, incarnation: number): Handshake {
  return {
    clusterId,
    member: memberId(member),
    peer: memberId(peer),
    directory,
    incarnation,
    protocolMin: 1,
    protocolMax: 1,
  };
}

function initialConfiguration(plan: Plan): Configuration {
  const records = Array.from({ length: plan.voters + plan.learners }, (_, i): Member => {
    const id = i + 1;
    return {
      id: memberId(id),
      directory: `dir-${id}`,
      address: `host-${id}`,
      preferred: plan.preferred.includes(id),
    };
  });
  return foundingConfiguration(records.slice(0, plan.voters), records.slice(plan.voters));
}
