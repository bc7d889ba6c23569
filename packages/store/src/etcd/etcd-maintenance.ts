import * as etcdV3 from '@berth/wire/etcd';
import type { World } from '@berth/world';
import { Metadata } from '@grpc/grpc-js';
import {
  callUnary,
  defaultRequestTimeoutMs,
  type EtcdEndpoints,
  etcdChannelOptions,
  etcdCredentials,
  type Unary,
} from './etcd-endpoints.ts';

interface Clients {
  readonly kv: etcdV3.KVClient;
  readonly maintenance: etcdV3.MaintenanceClient;
}

/** A member blocks during defragmentation, for about a second per 100 MiB. */
const defragmentMs = 5 * 60_000;
/** After an attempt that did not help, and for writes that arrive while an alarm is still being disarmed. */
const retryAfterMs = 60_000;
const defaultQuotaBytes = 2 * 1024 ** 3;

const { GET, DEACTIVATE } = etcdV3.AlarmRequest_AlarmAction;
const { NONE, NOSPACE } = etcdV3.AlarmType;

/**
 * Recovers from etcd's NOSPACE alarm. etcd rejects writes when its files reach the quota, and continues to do so until
 * the history is compacted, the members are defragmented and the alarm is disarmed.
 */
export class EtcdMaintenance {
  readonly #world: World;
  readonly #clients: readonly Clients[];
  readonly #timeoutMs: number;
  readonly #onNotice: (notice: string) => void;
  #quotaBytes = defaultQuotaBytes;
  #freeing: Promise<boolean> | undefined;
  #notBeforeMs = 0;

  constructor(world: World, options: EtcdEndpoints, onNotice: (notice: string) => void) {
    const secure = etcdCredentials(options.tls);
    this.#world = world;
    this.#clients = options.endpoints.map((endpoint) => ({
      kv: new etcdV3.KVClient(endpoint, secure, etcdChannelOptions),
      maintenance: new etcdV3.MaintenanceClient(endpoint, secure, etcdChannelOptions),
    }));
    this.#timeoutMs = options.requestTimeoutMs ?? defaultRequestTimeoutMs;
    this.#onNotice = onNotice;
  }

  /** The backend quota: as reported (since etcd 3.6), as observed at the last alarm, or etcd's default. */
  get quotaBytes(): number {
    return this.#quotaBytes;
  }

  /** Bytes in use on the fullest responding member. */
  async usedBytes(): Promise<number> {
    const members = await this.#status();
    const reported = members.map(({ dbSizeQuota }) => dbSizeQuota).filter((bytes) => bytes > 0);
    if (reported.length > 0) this.#quotaBytes = Math.min(...reported);
    return Math.max(...members.map(({ dbSizeInUse }) => dbSizeInUse));
  }

  /**
   * Frees space after a write hit the quota. Returns true if it should be retried. Concurrent callers share one
   * attempt.
   */
  freeSpace(): Promise<boolean> {
    if (this.#freeing === undefined) {
      if (this.#world.clock.monotonicMs() < this.#notBeforeMs) return Promise.resolve(false);
      this.#freeing = this.#freeSpace().finally(() => {
        this.#freeing = undefined;
      });
    }
    return this.#freeing;
  }

  close(): void {
    for (const { kv, maintenance } of this.#clients) {
      kv.close();
      maintenance.close();
    }
  }

  async #freeSpace(): Promise<boolean> {
    try {
      const alarms = await this.#alarms();
      // Another server has already freed space.
      if (alarms.length === 0) return true;
      const before = await this.#status();
      const sizeBytes = Math.max(...before.map(({ dbSize }) => dbSize));
      this.#quotaBytes = sizeBytes;
      const revision = Math.max(...before.map(({ header }) => header?.revision ?? 0));
      await this.#onAnyMember(({ kv }) => kv.compact.bind(kv), { revision, physical: true }).catch(ignoreCompacted);
      for (const { maintenance } of this.#clients)
        await this.#ask(maintenance.defragment.bind(maintenance), {}, defragmentMs).catch(() => undefined);
      for (const alarm of alarms) await this.#onAnyMember(alarmCall, { ...alarm, action: DEACTIVATE });
      const after = Math.max(...(await this.#status()).map(({ dbSize }) => dbSize));
      const helped = after < sizeBytes * 0.9;
      if (!helped) this.#notBeforeMs = this.#world.clock.monotonicMs() + retryAfterMs;
      this.#onNotice(
        `etcd had reached its quota and rejected writes: its history was compacted, its members were defragmented (${mebibytes(sizeBytes)} to ${mebibytes(after)}) and its alarm disarmed${helped ? '' : '; the remaining data is live: raise --quota-backend-bytes'}`,
      );
      return true;
    } catch (error) {
      this.#notBeforeMs = this.#world.clock.monotonicMs() + retryAfterMs;
      const { details } = error as { readonly details?: string };
      this.#onNotice(
        `etcd has reached its quota and rejects writes; this server could not free space (${details ?? String(error)}): use "etcdctl compact", "etcdctl defrag" and "etcdctl alarm disarm"`,
      );
      return false;
    }
  }

  /** The NOSPACE alarms, one for each member that is full. */
  async #alarms(): Promise<readonly etcdV3.AlarmMember[]> {
    const { alarms } = await this.#onAnyMember(alarmCall, { action: GET, memberID: '0', alarm: NONE });
    return alarms.filter(({ alarm }) => alarm === NOSPACE);
  }

  /** The status of all responding members. Rejects if none responds. */
  async #status(): Promise<readonly etcdV3.StatusResponse[]> {
    const asked = this.#clients.map(({ maintenance }) => this.#ask(maintenance.status.bind(maintenance), {}));
    const answers = await Promise.allSettled(asked);
    const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
    return found.length > 0 ? found : [await Promise.any(asked)];
  }

  /** Returns the response of the first member that succeeds. */
  async #onAnyMember<Request, Response>(
    method: (clients: Clients) => Unary<Request, Response>,
    request: Request,
  ): Promise<Response> {
    let failure: unknown;
    for (const clients of this.#clients) {
      try {
        return await this.#ask(method(clients), request);
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  }

  #ask<Request, Response>(
    call: Unary<Request, Response>,
    request: Request,
    limitMs = this.#timeoutMs,
  ): Promise<Response> {
    return callUnary(call, request, new Metadata(), this.#world.clock.wallMs() + limitMs);
  }
}

function alarmCall({ maintenance }: Clients): Unary<etcdV3.AlarmRequest, etcdV3.AlarmResponse> {
  return maintenance.alarm.bind(maintenance);
}

/** Ignores the error that another client has already compacted. */
function ignoreCompacted(error: unknown): void {
  if (!/has been compacted/.test(String((error as { details?: string }).details))) throw error;
}

function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 1024 ** 2)} MiB`;
}
