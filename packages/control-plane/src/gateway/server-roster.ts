import { serverEntries } from '@berth/api';
import type { agentV1 } from '@berth/wire';

interface RosterSource {
  servers(): readonly agentV1.ServerAddress[];
  authorities(): string;
}

/** The server list and CA bundle that agents are sent, with change detection. */
export class ServerRoster {
  readonly #source: RosterSource;
  #current: agentV1.Servers;

  constructor(source: RosterSource) {
    this.#source = source;
    this.#current = this.#make();
  }

  get current(): agentV1.Servers {
    return this.#current;
  }

  /** Reads the list again; true when it differs from before. */
  refresh(): boolean {
    const now = this.#make();
    if (JSON.stringify(now) === JSON.stringify(this.#current)) return false;
    this.#current = now;
    return true;
  }

  #make(): agentV1.Servers {
    return {
      servers: serverEntries(this.#source.servers()),
      authorities: this.#source.authorities(),
    };
  }
}
