import { existsSync, fstatSync, readSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { ipNumberText, parseNetwork } from '@berth/api';
import { detached, maskedPath, type RouteFailures } from '@berth/api/requests';
import { type LoggedRequest, parseRequestLine } from '@berth/proxy';
import { type Clock, writeFileAtomicallySync } from '@berth/world';
import type { DiskSpace } from '../node/host-facts.ts';
import { LineLosses, type StoredLosses } from './line-losses.ts';
import { logBudgetBytes } from './log-space.ts';
import { RecentFailures, routeKey } from './recent-failures.ts';
import { type OwnerTable, type RequestOwner, RequestOwners, type StoredOwners } from './request-owners.ts';
import { spoolBytesMax } from './request-spool.ts';
import { readJson } from './site-files.ts';
import { type Site, SiteStore } from './site-store.ts';

export interface RecorderOptions {
  readonly path: string;
  readonly bytesMax: number;
  readonly clock: Pick<Clock, 'wallMs'>;
}

export interface RecorderInput {
  readonly spool: { readonly id: string; readonly descriptor: number } | undefined;
  /** Only if it may have changed. */
  readonly table: OwnerTable | undefined;
  readonly disk: DiskSpace;
}

export interface RecorderState {
  /** The bytes of the spool that are read, and those that no restart reads again. */
  readonly readBytes: number;
  readonly savedBytes: number;
  /** When it has work even without new lines. */
  readonly dueMs: number;
  readonly diskBytes: number;
  readonly failures: readonly RouteFailures[];
}

/** After a restart, the agent reads the spool again from `offset`. A record's ID is `firstId` plus its offset. */
interface Checkpoint {
  readonly spoolId: string;
  readonly firstId: number;
  readonly offset: number;
  readonly owners: StoredOwners;
  readonly losses: StoredLosses;
  readonly failures: readonly RouteFailures[];
}

/** The requests of one backend. */
interface Target {
  /** `releases` applies to the requests that began from this time on. */
  readonly settledMs: number;
  readonly owner: RequestOwner | undefined;
  readonly site: Site;
  readonly failures: Parameters<RecentFailures['count']>[1] | undefined;
  /** By replica: the number of its release, and the key of that in the counts. */
  readonly releases: Map<string, readonly [number, string] | readonly []>;
}

const chunkBytes = 2 ** 18;
/** The counts are saved after this time or this part of the spool, which also bounds their memory. */
const saveAfterMs = 60_000;
const saveAfterBytes = spoolBytesMax / 8;
/** The clocks of HAProxy's threads differ by less. A line that is further behind shows that the clock was set back. */
const disorderMsMax = 5000;

/** Moves the lines of the spool into the files of their sites. After a failure, it must be replaced. */
export class RequestRecorder {
  readonly store: SiteStore;
  readonly owners: RequestOwners;
  losses: LineLosses;
  readonly #options: RecorderOptions;
  readonly #failures: RecentFailures;
  readonly #targets = new Map<string, Target>();
  readonly #buffer = Buffer.allocUnsafeSlow(chunkBytes);
  #spoolId: string;
  #firstId: number;
  #offset: number;
  #savedOffset: number;
  /** When the first change after the last checkpoint was made. */
  #changedMs: number | undefined;
  /** When the next file expires, as of the last checkpoint. A new recorder has yet to look. */
  #expiryMs = 0;
  #latestMs = 0;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.store = new SiteStore(options.path, options.bytesMax);
    const saved = readJson<Checkpoint>(this.#checkpointPath);
    this.owners = new RequestOwners(saved?.owners);
    this.losses = new LineLosses(saved?.losses ?? { writers: {}, losses: [] });
    this.#failures = new RecentFailures(saved?.failures ?? []);
    this.#spoolId = saved?.spoolId ?? '';
    this.#firstId = saved?.firstId ?? this.store.sites.reduce((id, { files }) => Math.max(id, files.last.id), 0);
    this.#offset = saved?.offset ?? 0;
    this.#savedOffset = this.#offset;
  }

  get #checkpointPath(): string {
    return join(this.#options.path, 'checkpoint.json');
  }

  /** No record has a higher ID, and no later one this or a lower one. */
  get endId(): number {
    return this.#firstId + this.#offset;
  }

  /** Reads all waiting lines, and does the work that is due. */
  record({ disk, spool, table }: RecorderInput): RecorderState {
    const nowMs = this.#options.clock.wallMs();
    const budgetBytes = logBudgetBytes(this.#options.bytesMax, this.store.bytes, disk);
    if (table !== undefined) {
      this.owners.extend(table, nowMs);
      this.#targets.clear();
    }
    if (spool !== undefined) this.#read(spool, budgetBytes);
    if (table !== undefined) this.owners.replace(table, nowMs);
    if (table !== undefined || this.#dueMs <= nowMs || this.store.excess(budgetBytes)) this.#save(budgetBytes);
    return {
      readBytes: this.#offset,
      savedBytes: this.#savedOffset,
      dueMs: this.losses.isUnsettled ? nowMs : this.#dueMs,
      diskBytes: this.store.bytes,
      failures: this.#failures.report(nowMs),
    };
  }

  get #dueMs(): number {
    return Math.min((this.#changedMs ?? Number.POSITIVE_INFINITY) + saveAfterMs, this.#expiryMs);
  }

  #read({ descriptor, id }: NonNullable<RecorderInput['spool']>, budgetBytes: number): void {
    const nowMs = this.#options.clock.wallMs();
    if (id !== this.#spoolId) this.#begin(id, descriptor, budgetBytes);
    const exited = new Set(this.losses.pids.filter((pid) => !existsSync(`/proc/${pid}`)));
    const [{ size }, startOffset] = [fstatSync(descriptor), this.#offset];
    const isFull = statfsSync(`/proc/self/fd/${descriptor}`).bavail === 0;
    while (this.#offset < size && this.#readChunk(descriptor)) {
      for (const { site } of this.#targets.values()) site.files.write();
      this.#changedMs ??= nowMs;
      if (this.#offset - this.#savedOffset >= saveAfterBytes || this.store.excess(budgetBytes)) this.#save(budgetBytes);
    }
    if (isFull && this.#offset > startOffset) this.losses.overflow(this.#latestMs, nowMs);
    if (this.losses.isUnsettled) this.#changedMs ??= nowMs;
    this.losses.settle();
    this.losses.prune(nowMs, (pid) => exited.has(pid));
  }

  /** The IDs of a new spool follow all that the last one can have given. */
  #begin(spoolId: string, descriptor: number, budgetBytes: number): void {
    this.#firstId = this.endId + 2 * spoolBytesMax;
    this.#spoolId = spoolId;
    // If the checkpoint was deleted, the beginning of the spool has been freed.
    this.#offset = Math.max(0, fstatSync(descriptor).size - spoolBytesMax);
    this.losses = new LineLosses({ ...this.losses.stored, writers: {} });
    this.#save(budgetBytes);
  }

  /** Returns false if no further line is complete. */
  #readChunk(descriptor: number): boolean {
    const length = readSync(descriptor, this.#buffer, 0, chunkBytes, this.#offset);
    const text = this.#buffer.toString('latin1', 0, length);
    const firstId = this.endId;
    let start = 0;
    for (let end = text.indexOf('\n'); end >= 0; end = text.indexOf('\n', start)) {
      const line = parseRequestLine(text.slice(start, end));
      start = end + 1;
      if (line?.request !== undefined) this.#take(line.request, firstId + start);
      if (line !== undefined) this.losses.count(line, this.#latestMs);
    }
    // A whole chunk without a line is a part that has been freed.
    const readBytes = start === 0 && length === chunkBytes ? length : start;
    this.#offset += readBytes;
    return readBytes > 0;
  }

  #take(logged: LoggedRequest, id: number): void {
    const path = maskedPath(logged.path);
    // Nobody can repeat a request without its token, so it is no usual page.
    const request = path === logged.path ? logged : { ...logged, path, isPlain: false };
    if (request.timeMs > this.#latestMs || request.timeMs < this.#latestMs - disorderMsMax)
      this.#latestMs = request.timeMs;
    const { isOff, shortensClients } = this.owners.settings ?? {};
    if (isOff) return;
    const target = this.#targets.get(request.target) ?? this.#targetOf(detached(request.target));
    const { route = '', service = '' } = target.owner ?? {};
    const beganMs = request.timeMs - request.durationMs;
    const known = beganMs < target.settledMs ? undefined : target.releases.get(request.replica);
    const [release, key] = known ?? this.#releaseOf(target, detached(request.replica), beganMs);
    const client = shortensClients ? shortened(request.client) : request.client;
    target.site.files.add(request, { id, timeMs: this.#latestMs, client, route, service, release }, key);
    if (target.failures !== undefined) this.#failures.count(request, target.failures);
  }

  #targetOf(name: string): Target {
    const owner = this.owners.ownerOf(name);
    const failures = owner && { key: routeKey(owner.source), source: owner.source };
    const settledMs = owner === undefined ? 0 : this.owners.settledMs(owner);
    const target = { owner, site: this.store.siteOf(owner), failures, releases: new Map(), settledMs };
    this.#targets.set(name, target);
    return target;
  }

  #releaseOf(
    { owner, releases, settledMs }: Target,
    replica: string,
    beganMs: number,
  ): readonly [number, string] | readonly [] {
    const number = owner && this.owners.releaseOf(owner, replica, beganMs);
    const release = number === undefined ? ([] as const) : ([number, `${owner?.stack} ${number}`] as const);
    if (beganMs >= settledMs) releases.set(replica, release);
    return release;
  }

  #save(budgetBytes: number): void {
    const nowMs = this.#options.clock.wallMs();
    this.#targets.clear();
    this.store.save(budgetBytes, nowMs);
    const checkpoint: Checkpoint = {
      spoolId: this.#spoolId,
      firstId: this.#firstId,
      offset: this.#offset,
      owners: this.owners.stored,
      losses: this.losses.stored,
      failures: this.#failures.report(nowMs),
    };
    writeFileAtomicallySync(this.#checkpointPath, JSON.stringify(checkpoint));
    this.#savedOffset = this.#offset;
    this.#changedMs = undefined;
    this.#expiryMs = this.store.expiryMs;
  }
}

/** Keeps the first 24 bits of an IPv4 address, and 48 of an IPv6 address. */
function shortened(client: string): string {
  if (client.includes('.')) return `${client.slice(0, client.lastIndexOf('.'))}.0`;
  const network = parseNetwork(`${client}/48`);
  return network === undefined ? '' : ipNumberText(network);
}
