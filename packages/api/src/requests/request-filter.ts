import { badRequest } from '../errors/request-error.ts';
import { parseIpNumber, parseNetwork } from '../text/ip-number.ts';
import { detached } from './request-counts.ts';
import { type RequestRecord, recordText } from './request-record.ts';

/** The query parameters that select requests, besides their time. All given ones must match. */
export interface RequestFilter {
  /** Statuses and classes, such as `404,5xx`. */
  readonly status?: string | undefined;
  readonly method?: string | undefined;
  /** In this and `path`, `*` stands for any text. */
  readonly host?: string | undefined;
  readonly path?: string | undefined;
  /** An address or a CIDR. */
  readonly client?: string | undefined;
  readonly durationMsMin?: number | undefined;
  /** `KIND/NAME`. */
  readonly route?: string | undefined;
}

export type RequestTest = (record: Omit<RequestRecord, 'id' | 'time'>) => boolean;

/** A longer filter is refused. */
const filterLengthMax = 1024;

/** One test for each given filter. Throws a `BadRequest` that names the invalid one. */
export function requestTests(filter: RequestFilter): readonly RequestTest[] {
  const { client, durationMsMin, host, method, path, route, status } = filter;
  for (const [name, text = ''] of Object.entries({ client, host, method, path, route, status }))
    if (text.length > filterLengthMax)
      throw badRequest(`${name}: expected at most ${filterLengthMax} characters, got ${text.length}`);
  const tests: RequestTest[] = [];
  if (status !== undefined) tests.push(statusTest(status));
  if (durationMsMin !== undefined && durationMsMin < 0)
    throw badRequest(`durationMsMin: expected at least 0, got ${durationMsMin}`);
  if (durationMsMin !== undefined) tests.push((record) => record.durationMs >= durationMsMin);
  if (route !== undefined) tests.push((record) => record.route === route);
  if (method !== undefined) tests.push((record) => record.method === method);
  if (host !== undefined) {
    if (/\/|:\d+$/.test(host))
      throw badRequest(`host: expected a name without a scheme, port or path, got ${JSON.stringify(host)}`);
    tests.push(patternTest('host', host.toLowerCase()));
  }
  if (path !== undefined) {
    if (!/^[/*][^?]*$/.test(path))
      throw badRequest(`path: expected a path without a query, such as /cart or /api/*, got ${JSON.stringify(path)}`);
    // Browsers send other characters as escapes of UTF-8.
    tests.push(patternTest('path', recordText(path.toWellFormed().replaceAll(/[^\0-~]+/g, encodeURIComponent))));
  }
  if (client !== undefined) tests.push(clientTest(client));
  return tests;
}

function statusTest(text: string): RequestTest {
  const words = text.toLowerCase().split(',');
  if (!words.every((word) => /^[1-5](?:\d\d|xx)$/.test(word)))
    throw badRequest(`status: expected statuses or classes such as 404 or 4xx,5xx, got ${JSON.stringify(text)}`);
  const [statuses, classes] = [
    new Set(words.map(Number)),
    new Set(words.map((word) => Number(word.replace('xx', '')))),
  ];
  return ({ status }) => statuses.has(status) || classes.has(Math.floor(status / 100));
}

function patternTest(field: 'host' | 'path', pattern: string): RequestTest {
  const [first = '', ...middle] = pattern.split('*');
  const last = middle.pop();
  if (last === undefined) return (record) => record[field] === pattern;
  return ({ [field]: text }) => {
    if (!text.startsWith(first)) return false;
    let at = first.length;
    for (const part of middle) {
      const found = text.indexOf(part, at);
      if (found < 0) return false;
      at = found + part.length;
    }
    return text.length - last.length >= at && text.endsWith(last);
  };
}

/** Parsing an address costs more than reading its record, so this many results are remembered. */
const knownClientsMax = 10_000;

function clientTest(text: string): RequestTest {
  const network = parseNetwork(text.includes('/') ? text : `${text}/${text.includes(':') ? 128 : 32}`);
  if (network === undefined)
    throw badRequest(`client: expected an address or a range such as 198.51.100.0/24, got ${JSON.stringify(text)}`);
  const hostBits = BigInt(network.bits - network.prefix);
  const known = new Map<string, boolean>();
  return ({ client }) => {
    const found = known.get(client);
    if (found !== undefined) return found;
    const address = parseIpNumber(client);
    const matches = address?.bits === network.bits && address.value >> hostBits === network.value >> hostBits;
    if (known.size >= knownClientsMax) known.clear();
    known.set(detached(client), matches);
    return matches;
  };
}
