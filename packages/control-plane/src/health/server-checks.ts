import { X509Certificate } from 'node:crypto';
import { formatDuration } from '@berth/api';
import type { ProblemCode } from '@berth/api/health';
import type { Retention, Store } from '@berth/store';
import type { Clock, World } from '@berth/world';
import { historyShortening } from '../audit/history-writers.ts';
import type { ServerClocks } from '../cluster/server-clocks.ts';
import { offsetText } from '../gateway/clock-skew.ts';
import type { Readiness } from '../http/readiness.ts';
import type { HostResources } from './host-resources.ts';

/** A problem of this server. The monitor adds the server's name and the time when it first saw the problem. */
export interface ServerFinding {
  readonly code: ProblemCode;
  readonly message: string;
}

/** One aspect of this server's health. It must return at once or within the time of a local file call. */
export type ServerCheck = () => readonly ServerFinding[] | Promise<readonly ServerFinding[]>;

const mebibyte = 1024 ** 2;
const diskLowBytes = 2 * 1024 ** 3;
const diskLowShare = 0.1;
const heapHighShare = 0.85;
/** Certificates are renewed after two thirds of their lifetime, so this share is left only when renewal fails. */
const certificateLeftShare = 1 / 6;
const caLeftMs = 90 * 86_400_000;

const mebibytes = (bytes: number): string => `${Math.round(bytes / mebibyte)} MiB`;

export function readinessCheck(readiness: Pick<Readiness, 'ready'>): ServerCheck {
  return () =>
    readiness
      .ready()
      .filter(({ ok }) => !ok)
      .slice(0, 1)
      .map(({ name, reason }) => ({ code: 'ServerNotReady', message: `the check ${name} fails: ${reason}` }));
}

export function diskCheck(resources: HostResources, dataDir: string): ServerCheck {
  return async () => {
    const { freeBytes, totalBytes } = await resources.disk(dataDir);
    if (freeBytes >= Math.min(diskLowBytes, totalBytes * diskLowShare)) return [];
    const message = `the disk of ${dataDir} has ${mebibytes(freeBytes)} of ${mebibytes(totalBytes)} free`;
    return [{ code: 'ServerDiskLow', message }];
  };
}

export function memoryCheck(resources: HostResources): ServerCheck {
  return () => {
    const { limitBytes, usedBytes } = resources.heap();
    if (usedBytes < limitBytes * heapHighShare) return [];
    return [{ code: 'ServerMemoryHigh', message: `the heap uses ${mebibytes(usedBytes)} of ${mebibytes(limitBytes)}` }];
  };
}

export function workCheck({ failures }: Pick<World, 'failures'>): ServerCheck {
  return () => {
    const message = failures?.summary('warning');
    return message === undefined ? [] : [{ code: 'ServerDegraded', message }];
  };
}

export interface StoreFaults {
  /** The log index that the server must reach before it votes again. */
  readonly quarantinedUpTo: number | undefined;
  readonly damagedFiles: number;
}

export function storeCheck(faults: () => StoreFaults): ServerCheck {
  return () => {
    const { damagedFiles, quarantinedUpTo: upTo } = faults();
    const findings: ServerFinding[] = [];
    if (upTo !== undefined)
      findings.push({ code: 'ServerQuarantined', message: `the server does not vote until it has log entry ${upTo}` });
    if (damagedFiles > 0)
      findings.push({ code: 'StoreDamaged', message: `${damagedFiles} files of the store are damaged` });
    return findings;
  };
}

export function clockCheck(clocks: Pick<ServerClocks, 'majorityOffset'>): ServerCheck {
  return () => {
    const other = clocks.majorityOffset();
    if (other === undefined) return [];
    return [{ code: 'ClockSkew', message: `its clock is ${offsetText(-other.offsetMs)} that of ${other.name}` }];
  };
}

/** All servers have the same history, so only the leader reports it. */
export function historyCheck(
  store: Pick<Store, 'history' | 'range' | 'status'>,
  clock: Pick<Clock, 'wallMs'>,
  retention?: Retention,
): ServerCheck {
  return async () => {
    const isLeader = store.status().leadership.kind === 'leader';
    const shortening = isLeader ? await historyShortening(store, clock.wallMs(), retention) : undefined;
    if (shortening === undefined) return [];
    const { keptMs, largestWriter, wantedMs } = shortening;
    const place = largestWriter.namespace === undefined ? '' : ` in namespace ${largestWriter.namespace}`;
    const cause = `${largestWriter.writer} wrote ${mebibytes(largestWriter.bytes)}${place}`;
    const message = `the history covers ${formatDuration(keptMs)} instead of ${formatDuration(wantedMs)}: ${cause}`;
    return [{ code: 'HistoryShortened', message }];
  };
}

/** `certificates` returns PEM texts: this server's certificate and that of the CA that issues new ones. */
export function certificateCheck(
  certificates: () => { readonly server: string; readonly ca: string },
  clock: Pick<Clock, 'wallMs'>,
): ServerCheck {
  return () => {
    const { ca, server } = certificates();
    const expiring = (what: string, pem: string, leftMsMin: (lifetimeMs: number) => number): ServerFinding[] => {
      const { validFromDate, validToDate } = new X509Certificate(pem);
      const leftMs = validToDate.getTime() - clock.wallMs();
      if (leftMs >= leftMsMin(validToDate.getTime() - validFromDate.getTime())) return [];
      const when = leftMs > 0 ? `expires in ${formatDuration(leftMs)}` : `expired ${formatDuration(-leftMs)} ago`;
      return [{ code: 'CertificateExpiring', message: `${what} ${when}` }];
    };
    return [
      ...expiring("the server's certificate", server, (lifetimeMs) => lifetimeMs * certificateLeftShare),
      ...expiring('the CA certificate', ca, () => caLeftMs),
    ];
  };
}
