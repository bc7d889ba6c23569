import type { ExportedServer } from '@berth/control-plane';
import type { MemoryStore } from '@berth/store';
import type { Timers } from '@berth/world';

export interface ModelledServer extends ExportedServer {
  isUp: boolean;
}

export interface ServerModelOptions {
  /** The first one is the leader. */
  readonly servers: readonly ExportedServer[];
  readonly store: Pick<MemoryStore, 'elect'>;
  readonly timers: Timers;
  readonly electionMs: number;
}

/** A cut to every other zone. */
const everyZone = '*';

/** The servers as a quorum with an election delay, and the links between zones. The fork's core acts as the leader. */
export class ServerModel implements Disposable {
  readonly servers: readonly ModelledServer[];
  readonly #options: ServerModelOptions;
  readonly #cuts = new Set<string>();
  readonly #listeners = new Set<() => void>();
  #leader: ModelledServer | undefined;
  #election: Disposable | undefined;
  #term = 1;

  constructor(options: ServerModelOptions) {
    this.#options = options;
    this.servers = options.servers.map((server) => ({ ...server, isUp: server.isDown !== true }));
    this.#leader = this.servers[0];
  }

  get leader(): ModelledServer | undefined {
    return this.#leader;
  }

  get term(): number {
    return this.#term;
  }

  /** The pairs of zones whose link is cut. */
  get cuts(): readonly (readonly string[])[] {
    return [...this.#cuts].map((cut) => cut.split(' '));
  }

  /** Called when the leader or a route to it may have changed. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Whether an agent in this zone reaches the leader, or a server that does. */
  reachesLeader(zone: string): boolean {
    return this.servers.some((server) => this.isLinked(zone, server.zone) && this.isFollowing(server));
  }

  isFollowing({ isUp, zone }: ModelledServer): boolean {
    return isUp && this.#leader !== undefined && this.isLinked(zone, this.#leader.zone);
  }

  setPower(names: readonly string[], isUp: boolean): void {
    for (const server of this.servers) if (names.includes(server.name)) server.isUp = isUp;
    this.#update();
  }

  /** Without `other`, applies to all links of the zone. */
  setCut(zone: string, other: string | undefined, isCut: boolean): void {
    const key = linkKey(zone, other ?? everyZone);
    if (isCut) this.#cuts.add(key);
    else this.#cuts.delete(key);
    this.#update();
  }

  /** Transfers the leadership to the next server that can have it, without an election timeout. */
  moveLeader(): void {
    const next = this.servers.find((server) => server !== this.#leader && this.#hasQuorum(server)) ?? this.#leader;
    if (next !== undefined) this.#lead(next);
  }

  [Symbol.dispose](): void {
    this.#election?.[Symbol.dispose]();
  }

  isLinked(from: string, to: string): boolean {
    if (from === to || this.#cuts.size === 0) return true;
    return ![linkKey(from, to), linkKey(from, everyZone), linkKey(to, everyZone)].some((key) => this.#cuts.has(key));
  }

  #hasQuorum(candidate: ModelledServer): boolean {
    const voters = this.servers.filter(({ role }) => role === 'voter');
    const reached = voters.filter(({ isUp, zone }) => isUp && this.isLinked(candidate.zone, zone));
    return reached.includes(candidate) && reached.length > voters.length / 2;
  }

  #update(): void {
    const { electionMs, store, timers } = this.#options;
    if (this.#leader !== undefined && !this.#hasQuorum(this.#leader)) {
      this.#leader = undefined;
      store.elect({ leaderless: 'no server reaches a majority of the servers' });
    }
    // A follower starts an election after one to two times the timeout, and the first of them wins.
    if (this.#leader === undefined)
      this.#election ??= timers.after(1.33 * electionMs, () => {
        this.#election = undefined;
        const winner = this.servers.find((server) => this.#hasQuorum(server));
        if (winner !== undefined) this.#lead(winner);
      });
    for (const listener of this.#listeners) listener();
  }

  #lead(server: ModelledServer): void {
    this.#leader = server;
    this.#term++;
    this.#options.store.elect('lead');
    for (const listener of this.#listeners) listener();
  }
}

function linkKey(a: string, b: string): string {
  return [a, b].sort().join(' ');
}
