import { abandonmentMessage, type agentV1, isAbandoned, parseEpoch } from '@berth/wire';
import { type Clock, KeyedMutex, messageOf } from '@berth/world';

/** Older refusals are no longer reported. */
const refusalsMax = 16;

export interface NodeEpochOptions {
  /** Undefined if the node has seen no recovery or restore. */
  readonly saved: agentV1.Epoch | undefined;
  /** Resolves when the epoch is on the disk. */
  save(epoch: agentV1.Epoch): Promise<void>;
  readonly clock: Clock;
}

/** What a server has shown of its history. */
interface Evidence {
  /** `host:port`. */
  readonly address: string;
  /** Its epoch header. A server that is still loading its state sends none. */
  readonly header: string | undefined;
}

type Verdict =
  | { readonly kind: 'current' }
  /** The node may obey the server after `enter`. */
  | { readonly kind: 'later'; readonly epoch: agentV1.Epoch }
  | { readonly kind: 'refused'; readonly reason: string };

/** The latest epoch that this node has seen. It decides which servers the node obeys. */
export class NodeEpoch {
  readonly #options: NodeEpochOptions;
  readonly #mutex = new KeyedMutex();
  readonly #refusedMs = new Map<string, number>();
  #current: agentV1.Epoch;

  constructor(options: NodeEpochOptions) {
    this.#options = options;
    this.#current = options.saved ?? { id: '', revision: 0, ancestors: [] };
  }

  get current(): agentV1.Epoch {
    return this.#current;
  }

  /** In the first epoch of a cluster, no history has been abandoned. */
  get #isFirst(): boolean {
    return this.#current.revision === 0;
  }

  report(): Pick<agentV1.Hello, 'epoch' | 'refused'> {
    if (this.#isFirst) return {};
    const nowMs = this.#options.clock.monotonicMs();
    const ages = [...this.#refusedMs].map(([address, atMs]) => [address, Math.round(nowMs - atMs)]);
    return { epoch: this.#current, refused: { ageMs: Object.fromEntries(ages) } };
  }

  /** Remembers a refusal for `report`. */
  check(evidence: Evidence): Verdict {
    const verdict = this.#verdictOf(evidence);
    this.#refusedMs.delete(evidence.address);
    if (verdict.kind === 'refused') this.#refusedMs.set(evidence.address, this.#options.clock.monotonicMs());
    for (const address of [...this.#refusedMs.keys()].slice(0, -refusalsMax)) this.#refusedMs.delete(address);
    return verdict;
  }

  /** Saves a later epoch, and then makes it the current one. */
  enter(epoch: agentV1.Epoch): Promise<void> {
    return this.#mutex.run('', async () => {
      if (epoch.revision <= this.#current.revision) return;
      await this.#options.save(epoch).catch((cause: unknown) => {
        throw new Error(`cannot save the server's epoch in the agent's data directory: ${messageOf(cause)}`, { cause });
      });
      this.#current = epoch;
    });
  }

  /** Rejects unless the node may act on an HTTP response with this epoch header. */
  readonly admit = async (address: string, header: string | undefined): Promise<void> => {
    const verdict = this.check({ address, header });
    if (verdict.kind === 'refused') throw new Error(`refused the response of ${address}: ${verdict.reason}`);
    if (verdict.kind === 'later') await this.enter(verdict.epoch).then(() => this.admit(address, header));
  };

  #verdictOf({ header }: Evidence): Verdict {
    const seen = this.#current;
    if (header === undefined)
      return this.#isFirst ? { kind: 'current' } : { kind: 'refused', reason: 'the server states no epoch' };
    const epoch = parseEpoch(header);
    if (epoch === undefined) return { kind: 'refused', reason: `the server states an invalid epoch: ${header}` };
    if (isAbandoned(epoch, seen)) return { kind: 'refused', reason: abandonmentMessage(epoch, seen) };
    return epoch.id === seen.id ? { kind: 'current' } : { kind: 'later', epoch };
  }
}
