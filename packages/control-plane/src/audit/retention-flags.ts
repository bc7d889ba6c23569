import { type Flags, type FlagTable, UsageError } from '@berth/flags';
import { defaultRetention, type Retention } from '@berth/store';

export const retentionFlags: FlagTable = {
  'history-retention': { value: 'DURATION', help: 'how long earlier versions of objects are kept (default: 24h)' },
  'history-retention-size': { value: 'AMOUNT', help: 'size of the history before compression (default: 1Gi)' },
};

/** Watches resume from the history, and the pages of a list are read from it. */
const historyMsMin = 5 * 60_000;
/** The change recorder must read the history before the size limit drops it. */
const historyBytesMin = 64 * 1024 * 1024;

export function historyRetention(flags: Flags): Retention {
  const historyMs = flags.durationMs('history-retention') ?? defaultRetention.historyMs;
  const historyBytes = flags.bytes('history-retention-size') ?? defaultRetention.historyBytes;
  if (historyMs < historyMsMin)
    throw new UsageError(`--history-retention must be at least 5m, got ${flags.text('history-retention')}`);
  if (historyBytes < historyBytesMin)
    throw new UsageError(`--history-retention-size must be at least 64Mi, got ${flags.text('history-retention-size')}`);
  return { historyMs, historyBytes };
}

export function retentionFlagValues({ historyBytes, historyMs }: Retention = defaultRetention): Record<string, string> {
  return { 'history-retention': `${historyMs / 1_000}s`, 'history-retention-size': `${historyBytes / 1024 ** 2}Mi` };
}
