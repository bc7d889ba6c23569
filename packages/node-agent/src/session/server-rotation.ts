import type { ServerList } from '../identity/node-identity.ts';

/**
 * Picks the next server to connect to, round-robin, starting after the last one tried. Former servers are included once
 * all current ones have failed.
 */
export class ServerRotation {
  readonly #list: () => ServerList;
  #round: string[] = [];
  #last: string | undefined;
  #rounds = 0;
  readonly #skipped: (otherCount: number) => number;

  /**
   * `start` is the index at which the first round begins, which spreads nodes over the servers. `skipped` says how many
   * of the servers after the last one a round tries later.
   */
  constructor(list: () => ServerList, start: number, skipped: (otherCount: number) => number = () => 0) {
    this.#skipped = skipped;
    this.#list = list;
    this.#last = addresses(list().current).at(start - 1);
  }

  /** True when every server of this round has been tried. */
  get roundEnded(): boolean {
    return this.#round.length === 0;
  }

  /** The number of rounds since the last session, starting at 1. */
  get rounds(): number {
    return this.#rounds;
  }

  /** `host:port` of a gateway; undefined when no server other than `except` is known. */
  next(except?: string): string | undefined {
    if (this.#round.length === 0) this.#begin();
    this.#round = this.#round.filter((address) => address !== except);
    const address = this.#round.shift();
    if (address !== undefined) this.#last = address;
    return address;
  }

  /** Records a session with this server. When it closes, a new round begins with the next server. */
  succeeded(address?: string): void {
    this.#last = address ?? this.#last;
    this.#round = [];
    this.#rounds = 0;
  }

  #begin(): void {
    this.#rounds += 1;
    const { current, former } = this.#list();
    const gateways = addresses(current);
    const start = this.#last === undefined ? 0 : gateways.indexOf(this.#last) + 1;
    this.#round = [...gateways.slice(start), ...gateways.slice(0, start)];
    if (gateways.length > 2) this.#round.splice(-1, 0, ...this.#round.splice(0, this.#skipped(gateways.length - 1)));
    if (this.#rounds > 1 || gateways.length === 0) this.#round.push(...addresses(former));
  }
}

function addresses(servers: ServerList['current']): readonly string[] {
  return servers.map(({ gatewayAddress }) => gatewayAddress);
}
