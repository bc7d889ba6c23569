export interface LogRetention {
  /** Counts from the removal of the container. With 0, nothing is retained. */
  readonly retentionMs: number;
  readonly bytesMax: number;
}

export const logRetentionDefault: LogRetention = { retentionMs: 7 * 86_400_000, bytesMax: 2 ** 30 };
/** Beyond this number on one node, the namespace with the most logs loses its oldest. */
export const retainedLogsMax = 5_000;

export interface SizedLog {
  /** The name, so that a namespace that is created again gets no second share. */
  readonly namespace: string;
  readonly bytes: number;
  readonly removedAtMs: number;
}

/** The logs that have expired, and then, until the rest is within the limits, the oldest of the namespace that uses most. */
export function logsToRemove<T extends SizedLog>(
  logs: readonly T[],
  { bytesMax, countMax, retentionMs }: LogRetention & { readonly countMax: number },
  nowMs: number,
): readonly T[] {
  const kept = new Set(
    logs.filter(({ removedAtMs }) => nowMs < removedAtMs + retentionMs).sort((a, b) => a.removedAtMs - b.removedAtMs),
  );
  trim(kept, bytesMax, ({ bytes }) => bytes);
  trim(kept, countMax, () => 1);
  return logs.filter((log) => !kept.has(log));
}

function trim<T extends SizedLog>(kept: Set<T>, limit: number, costOf: (log: T) => number): void {
  const shares = [...Map.groupBy(kept, ({ namespace }) => namespace).values()].map((logs) => ({
    logs,
    used: logs.reduce((sum, log) => sum + costOf(log), 0),
  }));
  while (shares.reduce((sum, { used }) => sum + used, 0) > limit) {
    const largest = shares.reduce((a, b) => (b.used > a.used ? b : a));
    const oldest = largest.logs.shift() as T;
    largest.used -= costOf(oldest);
    kept.delete(oldest);
  }
}
