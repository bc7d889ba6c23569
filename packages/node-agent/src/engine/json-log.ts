import type { LogEntry, LogFormat } from './log-format.ts';

const lineFeed = 0x0a;

/** An entry of the driver `json-file`. Only the last piece of a line ends with a line feed. */
interface JsonEntry {
  readonly log: string;
  readonly stream: string;
  /** RFC 3339 with up to nine fractional digits. */
  readonly time: string;
}

/**
 * The format of the `json-file` log driver, used by containers of earlier versions. It loses bytes that are not UTF-8.
 */
export const jsonLog: LogFormat = {
  endOf(bytes, start) {
    const end = bytes.indexOf(lineFeed, start);
    return end < 0 ? undefined : end + 1;
  },
  startOf(bytes, end, isAll) {
    const before = end < 2 ? -1 : bytes.lastIndexOf(lineFeed, end - 2);
    return before < 0 && !isAll ? undefined : before + 1;
  },
  parse(bytes, start, end): LogEntry | undefined {
    try {
      const { log, stream, time } = JSON.parse(bytes.toString('utf8', start, end)) as Partial<JsonEntry>;
      if (typeof log !== 'string' || typeof time !== 'string') return undefined;
      const isLineEnd = log.endsWith('\n');
      return {
        stream: stream === 'stderr' ? 'stderr' : 'stdout',
        bytes: Buffer.from(isLineEnd ? log.slice(0, -1) : log),
        isLineEnd,
        time: () => fixedTime(time),
      };
    } catch {
      return undefined;
    }
  },
};

/** Pads to nine fractional digits, so that columns line up. */
function fixedTime(time: string): string {
  const [, seconds = time, digits = '', zone = ''] = /^([^.Z+]+)(?:\.(\d+))?(.*)$/.exec(time) ?? [];
  return `${seconds}.${digits.padEnd(9, '0')}${zone}`;
}
