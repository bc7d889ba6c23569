import { mapResumably, type Resumable } from '@berth/api';

/** One server or backend in the output of `show stat`. The counters begin at 0 in each worker process. */
export interface StatRow {
  readonly backend: string;
  /** Undefined for the totals of the backend. */
  readonly server: string | undefined;
  readonly isDisabled: boolean;
  readonly weight?: number;
  readonly openRequests: number;
  /** All requests or streams so far. */
  readonly sessions?: number;
  /** Only for HTTP. `retried` of the `sent` requests went on to another server, which `econ` does not count. */
  readonly attempts?: { readonly sent: number; readonly retried: number };
  /** The server gets no requests, because the connections of its check fail. */
  readonly isDown?: boolean;
  /** Responses by status class, 1xx to 5xx. A server's failed connections and timeouts count as 5xx. */
  readonly responses: readonly number[];
  /** HTTP requests for which no connection could be made. */
  readonly failedConnections: number;
  /** The responses that a server itself sent. */
  readonly answers: number;
  /** The time until the response headers, averaged over the last 1,024 requests. */
  readonly responseMs: number;
}

/** Lists backends and servers. */
export const statCommand = 'show stat -1 6 -1';

export function parseStats(csv: string): Resumable<StatRow[]> {
  const [header = '', ...lines] = csv.trim().split('\n');
  const columns = new Map(
    header
      .replace(/^# /, '')
      .split(',')
      .map((name, index) => [name, index]),
  );
  return mapResumably(lines, (line) => {
    const cells = line.split(',');
    const text = (name: string) => cells[columns.get(name) ?? -1] ?? '';
    const count = (name: string) => Number(text(name)) || 0;
    const server = text('svname') === 'BACKEND' ? undefined : text('svname');
    const failures = server === undefined ? 0 : count('econ') + count('eresp') - count('srv_abrt');
    return {
      backend: text('pxname'),
      server,
      isDisabled: text('status').startsWith('MAINT'),
      weight: count('uweight'),
      openRequests: count('scur'),
      sessions: count('stot'),
      ...(text('mode') === 'http' && { attempts: { sent: count('stot'), retried: count('wredis') } }),
      isDown: text('status').startsWith('DOWN'),
      responses: [1, 2, 3, 4, 5].map((digit) => count(`hrsp_${digit}xx`) + (digit === 5 ? Math.max(0, failures) : 0)),
      failedConnections: text('mode') === 'http' ? count('econ') : 0,
      answers: [1, 2, 3, 4, 5].reduce((sum, digit) => sum + count(`hrsp_${digit}xx`), 0),
      responseMs: count('rtime'),
    };
  });
}
