import type { World } from '@berth/world';
import { LeadershipNotifier } from '../leadership-notifier.ts';
import { type Revision, revision } from '../revision.ts';
import type { MemberAddress, StoreStatus } from '../store.ts';
import type { EtcdChannel } from './etcd-channel.ts';
import type { EngineEvent } from './etcd-event-groups.ts';
import { type EtcdKeys, noBytes } from './etcd-keys.ts';
import { EtcdLease } from './etcd-lease.ts';
import { compareCreated, deleteOperation, headerRevision, putOperation } from './etcd-txn.ts';

interface LeaderTerm {
  readonly leader: MemberAddress;
  /** Create revision of the leader's key: the fence. */
  readonly createRevision: number;
}

const campaignRetryMs = 250;
/** A server that has resigned leaves the leader key to the others for this long. */
const resignedMs = 3_000;

/**
 * Leader election among the servers that share an etcd: the server whose lease holds the leader key is the leader. Also
 * maintains the list of live servers, each with a key attached to its lease.
 */
export class EtcdElection {
  readonly notifier: LeadershipNotifier = new LeadershipNotifier({
    kind: 'leaderless',
    reason: 'not yet connected to etcd',
  });
  readonly #world: World;
  readonly #channel: EtcdChannel;
  readonly #keys: EtcdKeys;
  readonly #self: MemberAddress;
  readonly #lease: EtcdLease;
  readonly #members = new Map<string, MemberAddress>();
  #term: LeaderTerm | undefined;
  #leaseId = 0;
  #registeredAt: Revision = revision(0);
  #alive = false;
  #campaigning = false;
  #resigned: Disposable | undefined;
  #closed = false;

  constructor(world: World, channel: EtcdChannel, keys: EtcdKeys, self: MemberAddress) {
    this.#world = world;
    this.#channel = channel;
    this.#keys = keys;
    this.#self = self;
    this.#lease = new EtcdLease(world, channel, {
      granted: (lease) => this.#register(lease),
      alive: (alive) => {
        this.#alive = alive;
        this.#announce();
      },
    });
  }

  get members(): StoreStatus['members'] {
    return [...this.#members.values()].map((member) => ({ ...member, role: 'voter' as const }));
  }

  /** Resolves with the revision that shows this server among the members. */
  async start(): Promise<Revision> {
    await this.#lease.start();
    return this.#registeredAt;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#resigned?.[Symbol.dispose]();
    await this.#lease.close();
    this.notifier.announce({ kind: 'leaderless', reason: 'the store is shutting down' });
  }

  /** Gives up the leadership, if this server has it and there is another. */
  async resign(): Promise<void> {
    const term = this.#term;
    if (term?.leader.memberId !== this.#self.memberId || this.#members.size < 2 || this.#closed) return;
    this.#resigned?.[Symbol.dispose]();
    this.#resigned = this.#world.timers.after(resignedMs, () => {
      this.#resigned = undefined;
      this.#announce();
    });
    const own = compareCreated(this.#keys.leader, term.createRevision);
    await this.#channel.txn({ compare: [own], success: [deleteOperation(this.#keys.leader)], failure: [] });
  }

  /** Replaces the state with the current values of all engine keys. */
  load(events: readonly EngineEvent[]): void {
    this.#members.clear();
    this.#term = undefined;
    for (const event of events) this.#note(event);
    this.#announce();
  }

  take(events: readonly EngineEvent[]): void {
    for (const event of events) this.#note(event);
    if (events.length > 0) this.#announce();
  }

  #note(event: EngineEvent): void {
    if (event.etcdKey === this.#keys.leader) {
      const leader = memberOf(event);
      this.#term = leader === undefined ? undefined : { leader, createRevision: event.createRevision };
    } else if (event.etcdKey.startsWith(this.#keys.members.from)) {
      const member = memberOf(event);
      if (member === undefined) this.#members.delete(event.etcdKey);
      else this.#members.set(event.etcdKey, member);
    }
  }

  async #register(lease: number): Promise<void> {
    this.#leaseId = lease;
    const key = `${this.#keys.members.from}${this.#self.memberId}`;
    const put = putOperation(key, this.#encodedMember(), lease);
    const { header } = await this.#channel.txn({ compare: [], success: [put], failure: [] });
    this.#registeredAt = headerRevision(header);
    this.#announce();
  }

  #announce(): void {
    const term = this.#term;
    if (this.#closed) return;
    if (term === undefined) {
      this.notifier.announce({ kind: 'leaderless', reason: 'no server holds the leader lease in etcd' });
      this.#campaign();
    } else if (term.leader.memberId !== this.#self.memberId) {
      this.notifier.announce({ kind: 'follower', leader: term.leader });
    } else if (this.#alive) {
      this.notifier.announce({ kind: 'leader', fence: { token: String(term.createRevision) } });
    } else {
      this.notifier.announce({ kind: 'leaderless', reason: 'this server cannot renew its lease in etcd' });
    }
  }

  /**
   * Creates the leader key if it does not exist. Like all other servers, this one learns the winner from the mirror.
   */
  #campaign(): void {
    if (this.#campaigning || this.#resigned !== undefined || !this.#alive || this.#leaseId === 0) return;
    this.#campaigning = true;
    const free = compareCreated(this.#keys.leader, 0);
    const take = putOperation(this.#keys.leader, this.#encodedMember(), this.#leaseId);
    this.#channel
      .txn({ compare: [free], success: [take], failure: [] })
      .catch(() => noBytes)
      .finally(() => {
        this.#world.timers.after(campaignRetryMs, () => {
          this.#campaigning = false;
          this.#announce();
        });
      });
  }

  #encodedMember(): Buffer {
    return Buffer.from(JSON.stringify(this.#self));
  }
}

function memberOf({ value }: EngineEvent): MemberAddress | undefined {
  return value === undefined ? undefined : (JSON.parse(Buffer.from(value).toString()) as MemberAddress);
}
