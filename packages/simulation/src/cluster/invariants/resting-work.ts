import type { VirtualWorld } from '@berth/world';
import type { Host } from '../machine/host.ts';
import type { Problem } from './violation.ts';

/** The work at rest varies with periodic tasks, and with the servers that the agents have chosen. */
const tolerance = 1.5;

/** Compares the servers' modelled CPU time with what they used at rest before the faults. */
export class RestingWork {
  readonly #virtual: VirtualWorld;
  readonly #servers: readonly Host[];
  #last = { atMs: 0, workMs: 0 };
  /** In cores, for all servers together. Undefined until it has been measured. */
  level: number | undefined;

  constructor(virtual: VirtualWorld, servers: readonly Host[]) {
    this.#virtual = virtual;
    this.#servers = servers;
  }

  /** The cores that were in use since the previous call. */
  sample(): number {
    const before = this.#last;
    const workMs = this.#servers.reduce((sum, { cpu }) => sum + (cpu?.workMs ?? 0), 0);
    this.#last = { atMs: this.#virtual.nowMs, workMs };
    return (workMs - before.workMs) / (this.#last.atMs - before.atMs);
  }

  problemsOf(cores: number): readonly Problem[] {
    const { level = cores } = this;
    if (cores <= tolerance * level) return [];
    return [{ invariant: 31, message: `the servers do ${(cores / level).toFixed(1)} times their work at rest` }];
  }
}
