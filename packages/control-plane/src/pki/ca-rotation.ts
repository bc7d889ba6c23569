import { ApiError } from '@berth/api';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { type FoundRecord, SharedRecord, type SharedRecordOptions } from '../coordination/shared-record.ts';
import { certificateHash, createCertificateAuthority } from './certificate-authority.ts';
import type { ClusterTrust, RotationPhase } from './cluster-trust.ts';
import type { Issuer } from './x509.ts';

export interface CaRotationOptions extends SharedRecordOptions {
  readonly world: World;
  readonly trust: ClusterTrust;
  readonly log: Pick<Logger, 'info' | 'debug'>;
  /** Fetches a CA and its key from the other servers. Resolves to undefined if none has it. */
  fetchCa(hash: string): Promise<Issuer | undefined>;
}

/** The replicated state of a CA rotation. */
interface RotationRecord {
  readonly phase: RotationPhase;
  /** The certificate hash of the old CA. `next` is that of the new CA. */
  readonly former: string;
  readonly next: string;
  readonly startedMs: number;
  /** Since when tokens are signed with the new CA. Absent if an earlier version ran the rotation. */
  readonly overlappingMs?: number;
}

export interface RotationStatus extends RotationRecord {
  /** Servers that have not reached this phase yet. */
  readonly waitingFor: readonly string[];
}

/** The phase that follows once all servers have reached a phase. Only an administrator can end `overlapping`. */
const successors: Readonly<Partial<Record<RotationPhase, RotationPhase>>> = {
  spreading: 'overlapping',
  ending: 'ended',
};

/**
 * Rotates the cluster CA while the cluster runs. Each server performs the current phase and records its progress, and
 * the first to see that all are done starts the next phase. The new key is sent from server to server and never written
 * to the store.
 */
export class CaRotation implements AsyncDisposable {
  readonly #options: CaRotationOptions;
  readonly #shared: SharedRecord<RotationRecord>;

  constructor(options: CaRotationOptions) {
    this.#options = options;
    this.#shared = new SharedRecord(options, '/berth/authority/', 'rotation');
    this.#shared.follow('caRotation', () => this.#step());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#shared[Symbol.asyncDispose]();
  }

  /**
   * Creates the new CA. During the `spreading` phase it starts over with another CA, in case the first was lost with
   * its server.
   */
  async begin(): Promise<void> {
    const { trust, world } = this.#options;
    const { kv, record } = await this.#shared.read('linearizable');
    if (record !== undefined && record.phase !== 'ended' && record.phase !== 'spreading')
      throw new ApiError('Conflict', 'a CA rotation is already in progress: run "berth ca status" to see its state');
    const next = await createCertificateAuthority(world);
    await trust.learn({ certificate: next.certificate, privateKey: next.privateKey });
    const begun = {
      phase: 'spreading',
      former: trust.servingCa.hash,
      next: next.hash,
      startedMs: world.clock.wallMs(),
    } as const;
    if (!(await this.#write(kv, begun)))
      throw new ApiError('Conflict', 'another CA rotation was started at the same time');
  }

  /** Retires the old CA. */
  async end(): Promise<void> {
    const { kv, record } = await this.#shared.read('linearizable');
    if (record?.phase !== 'overlapping')
      throw new ApiError(
        'Conflict',
        `there is no old CA to retire now: ${record === undefined ? 'no CA rotation was started' : `the rotation is in the phase ${record.phase}`}`,
      );
    if (!(await this.#write(kv, { ...record, phase: 'ending' })))
      throw new ApiError(
        'Conflict',
        'the CA rotation has advanced in the meantime: run "berth ca status" to see its state',
      );
  }

  /** Resolves to undefined if the CA was never rotated. */
  async status(): Promise<RotationStatus | undefined> {
    const { record } = await this.#shared.read('linearizable');
    return record && { ...record, waitingFor: await this.#shared.behind(reached(record)) };
  }

  async #step(): Promise<'soon' | 'settled'> {
    const { log, trust } = this.#options;
    const { kv, record } = await this.#shared.read('local');
    if (record === undefined) return 'settled';
    // This server was down when the previous rotation finished.
    if (trust.next?.hash === record.former) await trust.enter('ended');
    const isDone = trust.servingCa.hash === record.next && trust.next === undefined;
    if (!isDone && trust.next?.hash !== record.next) await this.#learn(record.next);
    if (!isDone && trust.phase !== record.phase) {
      await trust.enter(record.phase);
      log.info({ phase: record.phase, next: record.next }, 'the CA rotation has entered a new phase');
    }
    await this.#shared.reportReached(reached(record));
    const phase = successors[record.phase];
    if (phase === undefined) return 'settled';
    if ((await this.#shared.behind(reached(record))).length > 0) return 'soon';
    const since = phase === 'overlapping' ? { overlappingMs: this.#options.world.clock.wallMs() } : {};
    await this.#write(kv, { ...record, ...since, phase });
    return 'soon';
  }

  async #learn(hash: string): Promise<void> {
    const next = await this.#options.fetchCa(hash);
    if (next === undefined) throw new Error(`no server has the key of the CA ${hash}`);
    if (certificateHash(next.certificate) !== hash)
      throw new Error(`a server sent a CA that does not match the hash ${hash}`);
    await this.#options.trust.learn(next);
  }

  #write(before: FoundRecord<RotationRecord>['kv'], record: RotationRecord): Promise<boolean> {
    return this.#shared.write(before, record, `authority:${record.phase}`);
  }
}

function reached({ next, phase }: RotationRecord): string {
  return `${phase} ${next}`;
}
