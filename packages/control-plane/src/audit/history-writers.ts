import { defaultRetention, type Operation, type Retention, type Store, StoreError } from '@berth/store';

/** Hourly totals of history bytes by writer. The change recorder stores them, so that every server can report them. */

const progressKey = '/berth/change-records/progress';
const hourMs = 3_600_000;
/** The number of writers that are kept for each hour. */
const writersMax = 10;
/** With a longer retention, only the last week's writers are known. */
const hoursMax = 168;

export interface HistoryWriter {
  /** `user:NAME`, `controller:NAME`, `node:NAME`, `scheduler`… */
  readonly writer: string;
  /** The namespace written to. Absent for cluster-scoped objects. */
  readonly namespace?: string;
  readonly bytes: number;
}

interface WrittenHour {
  /** Hours since 1970. */
  readonly hour: number;
  readonly bytes: number;
  readonly writers: readonly HistoryWriter[];
}

export interface RecorderProgress {
  /** The history up to this revision is recorded. */
  readonly through: number;
  readonly hours: readonly WrittenHour[];
}

export async function readProgress(
  store: Pick<Store, 'range'>,
  consistency: 'linearizable' | 'local',
): Promise<RecorderProgress> {
  const [kv] = (await store.range({ from: progressKey, consistency: { kind: consistency } })).kvs;
  return kv === undefined
    ? { through: 0, hours: [] }
    : (JSON.parse(Buffer.from(kv.value).toString()) as RecorderProgress);
}

/** Stores that the history up to `through` is recorded, and who wrote the part that is new. */
export function progressWrite(
  { hours }: RecorderProgress,
  {
    nowMs,
    through,
    writers,
  }: { readonly through: number; readonly nowMs: number; readonly writers: readonly HistoryWriter[] },
  retention: Retention = defaultRetention,
): Operation {
  const hour = Math.floor(nowMs / hourMs);
  const present = hours.find((each) => each.hour === hour);
  const written: WrittenHour = {
    hour,
    bytes: writers.reduce((sum, { bytes }) => sum + bytes, present?.bytes ?? 0),
    writers: largestFirst([...(present?.writers ?? []), ...writers]).slice(0, writersMax),
  };
  const earlier = recentHours(hours, nowMs, retention)
    .filter((each) => each !== present)
    .slice(-hoursMax);
  const progress: RecorderProgress = { through, hours: [...earlier, written] };
  return { kind: 'put', key: progressKey, value: Buffer.from(JSON.stringify(progress)) };
}

/** The size limit has forced compaction of history that was still within the retention period. */
export interface HistoryShortening {
  /** The time of the oldest revision that can still be read. */
  readonly oldestMs: number;
  /** How far the history reaches back now, and how far it should. */
  readonly keptMs: number;
  readonly wantedMs: number;
  /** The writer of the most bytes within `wantedMs`. */
  readonly largestWriter: HistoryWriter;
}

/** Returns undefined while the history covers the retention period. Uses local reads, so it works without a quorum. */
export async function historyShortening(
  store: Pick<Store, 'history' | 'range' | 'status'>,
  nowMs: number,
  retention: Retention = defaultRetention,
): Promise<HistoryShortening | undefined> {
  const hours = recentHours((await readProgress(store, 'local')).hours, nowMs, retention);
  const [largestWriter] = largestFirst(hours.flatMap(({ writers }) => writers));
  // With so few writes, the history was compacted for another reason, such as an administrator's request.
  const writtenBytes = hours.reduce((sum, { bytes }) => sum + bytes, 0);
  if (largestWriter === undefined || writtenBytes < retention.historyBytes / 4) return undefined;
  const oldestMs = await compactedAtMs(store);
  // Compaction by age stops at a revision that is older than the retention period.
  if (oldestMs === undefined || nowMs - oldestMs >= retention.historyMs) return undefined;
  return { oldestMs, keptMs: Math.max(0, nowMs - oldestMs), wantedMs: retention.historyMs, largestWriter };
}

/** The time of the compaction revision, or undefined if the history was never compacted. */
async function compactedAtMs(store: Pick<Store, 'history' | 'status'>): Promise<number | undefined> {
  for (;;) {
    const from = store.status().compactRevision;
    try {
      return from <= 1 ? undefined : (await store.history({ from, limit: 1 })).transactions[0]?.wallMs;
    } catch (error) {
      const wasCutMeanwhile =
        error instanceof StoreError && error.code === 'compacted' && store.status().compactRevision > from;
      if (!wasCutMeanwhile) throw error;
    }
  }
}

function recentHours(hours: readonly WrittenHour[], nowMs: number, { historyMs }: Retention): readonly WrittenHour[] {
  return hours.filter(({ hour }) => (hour + 1) * hourMs > nowMs - historyMs);
}

/** Adds up the entries of the same writer in the same namespace. */
function largestFirst(writers: readonly HistoryWriter[]): readonly HistoryWriter[] {
  const sums = new Map<string, HistoryWriter>();
  for (const each of writers) addWriter(sums, each);
  return [...sums.values()].sort((left, right) => right.bytes - left.bytes);
}

export function addWriter(sums: Map<string, HistoryWriter>, added: HistoryWriter): void {
  const key = `${added.namespace ?? ''}/${added.writer}`;
  sums.set(key, { ...added, bytes: added.bytes + (sums.get(key)?.bytes ?? 0) });
}
