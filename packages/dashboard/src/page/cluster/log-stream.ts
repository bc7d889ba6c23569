import {
  firstLinesOf,
  inTimeOrder,
  type LogLine,
  type LogSource,
  lineLengthMax,
  linesMax,
  parseLogLine,
} from '../model/log-lines.ts';
import { messageOf, openSocket } from './api-request.ts';

const batchMs = 100;
const reconnectMs = { min: 2_000, max: 30_000 } as const;
const concurrentDownloads = 4;
/** A download has at most this much of each log, from its beginning. */
const downloadBytesMax = 50 * 2 ** 20;

export interface LogState {
  /** Oldest first. */
  readonly lines: readonly LogLine[];
  /** The pods whose logs cannot be read at the moment. */
  readonly unreadable: readonly string[];
}

const pathOf = ({ namespace, pod }: LogSource): string =>
  `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}/log`;

const queryOf = ({ container, isPrevious, run }: LogSource): Record<string, string> => ({
  container,
  timestamps: 'true',
  previous: String(isPrevious),
  ...(run === undefined ? {} : { run }),
});

/** Follows the logs of a changing set of containers, merged by time. The lines of a container that is gone stay. */
export class LogFollower {
  readonly #show: (state: LogState) => void;
  readonly #following = new Map<string, AbortController>();
  readonly #unreadable = new Map<string, string>();
  /** The time of the last line by pod and by key, so that a log that is opened again adds no line twice. */
  readonly #lastTimes = new Map<string, string>();
  #lines: LogLine[] = [];
  #count = 0;
  #batchTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(show: (state: LogState) => void) {
    this.#show = show;
  }

  follow(sources: readonly LogSource[]): void {
    const keys = new Set(sources.map(({ key }) => key));
    for (const [key, following] of this.#following) {
      if (keys.has(key)) continue;
      following.abort();
      this.#following.delete(key);
      if (this.#unreadable.delete(key)) this.#publishSoon();
    }
    for (const source of sources) {
      if (this.#following.has(source.key)) continue;
      const following = new AbortController();
      this.#following.set(source.key, following);
      this.#connect(source, firstLinesOf(sources.length), following.signal, reconnectMs.min);
    }
  }

  stop(): void {
    this.follow([]);
    clearTimeout(this.#batchTimer);
  }

  #connect(source: LogSource, tailLines: number, signal: AbortSignal, pauseMs: number): void {
    if (signal.aborted) return;
    const { key, pod } = source;
    const knownUntil = this.#lastTimes.get(source.run === undefined ? pod : key) ?? '';
    const query = { ...queryOf(source), follow: String(!source.isPrevious), tailLines: String(tailLines) };
    const socket = openSocket(pathOf(source), query, 'binary.k8s.io');
    const leave = (): void => socket.close();
    signal.addEventListener('abort', leave, { once: true });
    socket.binaryType = 'arraybuffer';
    const decoder = new TextDecoder();
    let rest = '';
    let wasOpen = false;
    socket.addEventListener('open', () => {
      wasOpen = true;
      if (this.#unreadable.delete(key)) this.#publishSoon();
    });
    socket.addEventListener('message', ({ data }: MessageEvent<ArrayBuffer>) => {
      const parts = (rest + decoder.decode(data, { stream: true })).split('\n');
      rest = (parts.pop() ?? '').slice(0, 2 * lineLengthMax);
      this.#add(source, parts, knownUntil);
    });
    socket.addEventListener('close', ({ wasClean }) => {
      signal.removeEventListener('abort', leave);
      if (signal.aborted) return;
      if (wasClean) return this.#add(source, rest === '' ? [] : [rest], knownUntil);
      this.#unreadable.set(key, pod);
      this.#publishSoon();
      const waitMs = wasOpen ? reconnectMs.min : pauseMs;
      setTimeout(() => this.#connect(source, tailLines, signal, Math.min(2 * waitMs, reconnectMs.max)), waitMs);
    });
  }

  #add({ key, pod, run }: LogSource, texts: readonly string[], knownUntil: string): void {
    for (const { text, time } of texts.map(parseLogLine)) {
      if (time !== '' && time <= knownUntil) continue;
      if (time !== '') this.#lastTimes.set(key, time).set(run ?? pod, time);
      this.#lines.push({ id: this.#count++, pod, text, time: this.#lastTimes.get(key) ?? '' });
    }
    this.#publishSoon();
  }

  #publishSoon(): void {
    this.#batchTimer ??= setTimeout(() => {
      this.#batchTimer = undefined;
      this.#lines = inTimeOrder(this.#lines).slice(-linesMax);
      this.#show({ lines: [...this.#lines], unreadable: [...this.#unreadable.values()] });
    }, batchMs);
  }
}

/** The whole logs as one file, one replica after the other. A log that cannot be read is replaced by the reason. */
export async function downloadLogs(sources: readonly LogSource[], onProgress: (done: number) => void): Promise<Blob> {
  const parts: BlobPart[][] = [];
  const waiting = sources.entries();
  let done = 0;
  const work = async (): Promise<void> => {
    for (const [index, source] of waiting) {
      parts[index] = [`==> ${source.pod}/${source.container} <==\n`, ...(await readLog(source)), '\n'];
      onProgress(++done);
    }
  };
  await Promise.all(Array.from({ length: concurrentDownloads }, work));
  return new Blob(parts.flat(), { type: 'text/plain' });
}

async function readLog(source: LogSource): Promise<readonly BlobPart[]> {
  try {
    const query = new URLSearchParams({ ...queryOf(source), limitBytes: String(downloadBytesMax) });
    const response = await fetch(`${pathOf(source)}?${query}`);
    if (!response.ok) throw new Error(((await response.json()) as { readonly message?: string }).message);
    const log = await response.blob();
    return log.size < downloadBytesMax ? [log] : [log, '\nThe log is cut here. Use `berth logs` to read all of it.\n'];
  } catch (error) {
    return [`The log cannot be read: ${messageOf(error)}\n`];
  }
}
