// Reads the lines whose format `request-log.ts` configures.
import { type RequestReason, recordText, requestReasons } from '@berth/api/requests';
import { isSuccessor } from './held-requests.ts';
import { formatVersion } from './request-log.ts';

/** Each frontend of each worker numbers its lines from 0. With several threads, a number can occur in place of another. */
export interface LineNumber {
  /** `PID/FRONTEND`. */
  readonly writer: string;
  readonly number: number;
}

export interface LoggedRequest {
  /** When it ended. */
  readonly timeMs: number;
  /** `NAMESPACE/KIND/NAME/SERVICE`, where the Service may be empty. Empty if the request belongs to no namespace. */
  readonly target: string;
  readonly client: string;
  readonly method: string;
  readonly host: string;
  readonly path: string;
  readonly status: number;
  readonly bytes: number;
  readonly durationMs: number;
  readonly latencyMs: number;
  /** Empty if no pod was chosen. */
  readonly replica: string;
  readonly reason: RequestReason | undefined;
  /** It had no query, cookie or credentials, and `path` is complete. */
  readonly isPlain: boolean;
}

/** A longer path or method is cut. */
const pathLengthMax = 512;
const methodLengthMax = 32;
const absent = '-';
const malformed = '<BADREQ>';
/** The status that nginx logs for a client that has left. */
const clientClosedStatus = 499;

/** In the order of the format. The last field is the path, which has no tab. */
type Fields = [
  version: string,
  writer: string,
  number: string,
  timeMs: string,
  route: string,
  owner: string,
  backend: string,
  status: string,
  bytes: string,
  activeMs: string,
  transferMs: string,
  ending: string,
  ...Outcome,
  laterOutcome: string,
  personal: string,
  client: string,
  method: string,
  host: string,
  path: string,
];
type Outcome = [server: string, responseMs: string, step: string];
const fieldCount: Fields['length'] = 21;

/**
 * Undefined for a damaged line, and for HAProxy's other messages. `request` is undefined if a later pass through a
 * frontend has written the request's line.
 */
export function parseRequestLine(line: string): (LineNumber & { readonly request?: LoggedRequest }) | undefined {
  const fields = line.split('\t') as Fields;
  if (fields.length !== fieldCount || fields[0] !== formatVersion) return undefined;
  const [, writer, count, time, route, owner, backend, code, size, active, transfer, ending] = fields;
  const number = Number(count);
  const timeMs = Number(time);
  const durationMs = Math.max(0, Number(active));
  const bytes = Number(size);
  const sent = Number(code);
  if (!Number.isSafeInteger(number + timeMs + durationMs + bytes + sent) || time.length > 13) return undefined;
  const isAtFrontend = writer.endsWith(backend);
  if (!isAtFrontend && backend.startsWith('http-') && ending !== 'SC') return { writer, number };
  const outcome = lastOutcome(fields);
  const reason = reasonOf(sent, outcome, { backend: isAtFrontend ? '' : backend, ending, owner });
  const target = route !== absent ? route : owner.includes('/') ? owner : '';
  const path = pathOf(fields[20]);
  const request: LoggedRequest = {
    timeMs,
    target,
    client: clientOf(fields[17]),
    method: methodOf(fields[18]),
    host: hostOf(fields[19]),
    path,
    status: reason === 'client-closed' ? clientClosedStatus : sent,
    bytes,
    durationMs,
    latencyMs: Math.max(0, durationMs - Math.max(0, Number(transfer) || 0)),
    replica: outcome[0].slice(0, Math.max(0, outcome[0].indexOf('_'))),
    reason,
    isPlain: fields[16] === absent && path === fields[20],
  };
  return { writer, number, request };
}

/** A pod can send the header in which a later pass reports, so its content is checked. */
function lastOutcome(fields: Fields): Outcome {
  const later = fields[15];
  const found = later === absent ? null : /([\w.:<>-]+),(-?\d+),([a-z-]*),-?$/.exec(later.slice(-400));
  return found === null ? [fields[12], fields[13], fields[14]] : (found.slice(1) as Outcome);
}

const frontendReasons: Partial<Record<number, RequestReason>> = {
  200: 'acme-challenge',
  403: 'source-range',
  421: 'misdirected',
};
const serverReasons: Partial<Record<number, RequestReason>> = { 503: 'connection-failed', 504: 'timeout' };

/** `backend` is empty if the frontend has answered. `ending` is HAProxy's termination state. */
function reasonOf(
  status: number,
  [server, responseMs, step]: Outcome,
  { backend, ending, owner }: { readonly backend: string; readonly ending: string; readonly owner: string },
): RequestReason | undefined {
  if (server.startsWith('<lua.')) return 'authentication';
  // The frontend that counts a body has answered itself.
  if (server === 'internal' && status === 413) return 'body-size';
  const hasServer = !server.startsWith('<');
  if (hasServer && responseMs !== '-1' && status > 0) return undefined;
  if (ending.startsWith('C') || status < 100) return 'client-closed';
  if (ending.startsWith('c')) return 'client-timeout';
  if (status === 400 && step !== 'fixed-response') return 'invalid-request';
  if (isSuccessor(server)) return 'no-replica';
  if (hasServer) return serverReasons[status] ?? 'invalid-response';
  if (backend === '') return frontendReasons[status] ?? 'invalid-request';
  if (backend === 'unmatched') return owner === absent ? 'unknown-host' : 'no-route';
  if (backend === 'invalid') return 'closed-route';
  // The rule for the namespace's share precedes all steps.
  return Object.hasOwn(requestReasons, step) ? (step as RequestReason) : 'connection-limit';
}

/** Behind trusted proxies, the field has the client if it is known yet, and then the peer. */
function clientOf(field: string): string {
  const comma = field.indexOf(',');
  return comma < 0 ? field : field.startsWith(absent) ? field.slice(comma + 1) : field.slice(0, comma);
}

function methodOf(field: string): string {
  if (field === 'GET') return field;
  return field === malformed ? '' : recordText(field.slice(0, methodLengthMax));
}

function hostOf(field: string): string {
  if (/^[\w.][\w.-]*$/.test(field)) return field;
  const escapes = /\\(?:u00(..)|(.))/g;
  const controls: Partial<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' };
  const text = field.replaceAll(escapes, (_, hex: string | undefined, letter: string) =>
    hex === undefined ? (controls[letter] ?? letter) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return field === absent ? '' : recordText(text).slice(0, 253);
}

/** HAProxy writes escapes as `#XX`. A fragment, and a parameter such as `;jsessionid=`, can hold credentials. */
function pathOf(field: string): string {
  if (field.length <= pathLengthMax && /^\/[!$-:<->@-[\]-~]*$/.test(field)) return field;
  if (field === malformed || field === absent) return '';
  return recordText(field.replace(/(?:[;?]|#23).*/s, '').replaceAll('#', '%')).slice(0, pathLengthMax);
}
