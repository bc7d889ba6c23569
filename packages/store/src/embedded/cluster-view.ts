import { type Configuration, emptyConfiguration, findMember, memberId, type RoleKind } from '@berth/raft';
import { LeadershipNotifier } from '../leadership-notifier.ts';
import type { StorageReport } from '../link/storage-report.ts';
import { decodeAddress, memberAddress, statusMembers } from '../member-record.ts';
import type { Leadership, StoreStatus } from '../store.ts';

interface Role {
  readonly role: RoleKind;
  readonly term: number;
  readonly leader: number | undefined;
}

const afterRemoval = 'stop it; to add it again, empty its data directory and join it as a new server';

/** The members, the leader and the unreachable peers, as last reported by the consensus thread. */
export class ClusterView {
  readonly notifier: LeadershipNotifier = new LeadershipNotifier({
    kind: 'leaderless',
    reason: 'this server is starting',
  });
  #configuration: Configuration = emptyConfiguration;
  #role: Role = { role: 'follower', term: 0, leader: undefined };
  #unreachable: ReadonlyMap<number, string> = new Map();
  #report: StorageReport = { verdict: 'ok', reasons: [] };
  #self = 0;
  #removed = false;
  /** Highest term of which this server has applied an entry. */
  #appliedTerm = 0;
  readonly #changed = new Set<() => void>();

  get role(): Role {
    return this.#role;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  get members(): StoreStatus['members'] {
    return statusMembers(this.#configuration);
  }

  get unreachable(): ReadonlyMap<number, string> {
    return this.#unreachable;
  }

  /** Whether there is a leader to send proposals and reads to. */
  get hasLeader(): boolean {
    return this.#role.leader !== undefined;
  }

  /** Own member id, 0 before the start. */
  get self(): number {
    return this.#self;
  }

  close(): void {
    this.#changed.clear();
    this.notifier.announce({ kind: 'leaderless', reason: 'the store is shutting down' });
  }

  begin(self: number, configuration: Configuration, report: StorageReport): void {
    this.#self = self;
    this.#configuration = configuration;
    this.#report = report;
  }

  setRole(role: Role): void {
    this.#role = role;
    this.#announce();
  }

  setConfiguration(configuration: Configuration): void {
    this.#configuration = configuration;
    this.#announce();
  }

  /** Removal is permanent, because member IDs are never reused. */
  setRemoved(): void {
    this.#removed = true;
    this.#announce();
  }

  setUnreachable(peers: ReadonlyMap<number, string>): void {
    this.#unreachable = peers;
    this.#announce();
  }

  /** An entry of this term was applied here. */
  applied(term: number): void {
    if (term <= this.#appliedTerm) return;
    this.#appliedTerm = term;
    this.#announce();
  }

  /** Called whenever role or leader have changed. */
  onRole(listener: () => void): Disposable {
    this.#changed.add(listener);
    return { [Symbol.dispose]: () => void this.#changed.delete(listener) };
  }

  /** Explains why there is no leader, for error messages. */
  leaderlessReason(): string {
    if (this.#removed) return `${this.#nameOf(this.#self)} was removed from the cluster: ${afterRemoval}`;
    const parts = [`no leader is known to ${this.#nameOf(this.#self)}`];
    const hasVoters = this.#configuration.voters.length > 0;
    const missing = [...this.#unreachable].filter(([id]) => !hasVoters || this.#isVoter(id));
    for (const [id, why] of missing) parts.push(`${this.#nameOf(id)} does not answer (${why})`);
    if (this.#report.verdict === 'quarantined')
      parts.push(`this server is quarantined until a leader brings it up to date: ${this.#report.reasons.join('; ')}`);
    if (!hasVoters) parts.push('no leader has contacted this server yet');
    return parts.join('; ');
  }

  /** Names the servers whose full disks make the leader reject writes. `low` is complete only on the leader. */
  fullDiskReason(low: readonly number[]): string {
    const { leader } = this.#role;
    const names = low.map((id) => this.#nameOf(id)).join(' and ');
    const advice = 'only deletions are accepted until space is freed';
    if (leader === this.#self && low.length > 0) return `the disk of ${names} is almost full: ${advice}`;
    const own = low.length === 0 ? '' : ` (so is the disk of ${names})`;
    return `the disk of the leader ${this.#nameOf(leader ?? 0)}, or of a majority of the servers, is almost full${own}: ${advice}`;
  }

  #announce(): void {
    this.notifier.announce(this.#leadership());
    for (const listener of [...this.#changed]) listener();
  }

  /**
   * A leader is announced only after it has applied all entries of earlier terms, so that it never acts on stale state.
   */
  #leadership(): Leadership {
    const { role, term, leader } = this.#role;
    if (this.#removed) return { kind: 'leaderless', reason: this.leaderlessReason(), removed: true };
    if (role === 'leader') {
      if (this.#appliedTerm >= term) return { kind: 'leader', fence: { token: String(term) } };
      return { kind: 'leaderless', reason: 'this server was elected and is still applying entries of earlier terms' };
    }
    const member = leader === undefined ? undefined : findMember(this.#configuration, memberId(leader));
    if (member !== undefined) return { kind: 'follower', leader: memberAddress(member) };
    return { kind: 'leaderless', reason: this.leaderlessReason() };
  }

  #isVoter(id: number): boolean {
    return this.#configuration.voters.includes(memberId(id)) || this.#configuration.outgoing.includes(memberId(id));
  }

  #nameOf(id: number): string {
    const member = id === 0 ? undefined : findMember(this.#configuration, memberId(id));
    if (member === undefined) return `member ${id}`;
    const { name, peerAddress } = decodeAddress(member.address);
    return `${name} (${peerAddress})`;
  }
}
