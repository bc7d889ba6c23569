import { boolType, type CelType, listType, mapType, stringType } from '../check/cel-type.ts';
import { type CelValue, Failure, OpaqueValue, PlainList, PlainMap } from '../value/cel-value.ts';
import { fn, method, type Overload, opaque, text } from './declaration.ts';

class UrlValue extends OpaqueValue {
  readonly type = 'kubernetes.URL';
  readonly scheme: string;
  /** With the port. */
  readonly host: string;
  readonly path: string;
  readonly query: string;
  readonly #written: string;

  constructor(parts: Readonly<Record<'scheme' | 'host' | 'path' | 'query' | 'written', string>>) {
    super();
    this.scheme = parts.scheme;
    this.host = parts.host;
    this.path = parts.path;
    this.query = parts.query;
    this.#written = parts.written;
  }

  get identity(): string {
    return this.#written;
  }

  override toString(): string {
    return this.#written;
  }
}

/** An absolute path or an absolute URL, as in an HTTP request. */
const shape = /^(?:([a-zA-Z][a-zA-Z0-9+.-]*):)?(?:\/\/((?:[^/?@]*@)?)([^/?]*))?([^?]*)(?:\?(.*))?$/s;
/** Only non-ASCII characters may be percent-encoded in a host. */
const hostShape = /^(?:\[[0-9a-f:.]+(?:%25[^\]]+)?\]|(?:[^\s:[\]^`{}|\\#%]|%25|%[89a-f][0-9a-f])*)(?::[0-9]*)?$/i;

export function parseUrl(written: string): UrlValue | Failure {
  const reject = (why: string): Failure =>
    new Failure(`URL parse error during conversion from string: parse ${JSON.stringify(written)}: ${why}`);
  if (written === '') return reject('empty url');
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are rejected
  if (/[\x00-\x1f\x7f]/.test(written)) return reject('net/url: invalid control character in URL');
  const [, scheme = '', user = '', host, rest = '', asked = ''] = shape.exec(written) ?? [];
  const hasPath = rest.startsWith('/') || written === '*';
  if (scheme === '' && !hasPath && host === undefined) return reject('invalid URI for request');
  if (host !== undefined && !hostShape.test(host)) return reject(`invalid host ${JSON.stringify(host)}`);
  const badEscape = /%(?![0-9a-fA-F]{2}).{0,2}/s.exec(hasPath ? user + rest : user)?.[0];
  if (badEscape !== undefined) return reject(`invalid URL escape ${JSON.stringify(badEscape)}`);
  const path = hasPath ? withoutFragment(rest) : '';
  const query = rest.includes('#') ? '' : withoutFragment(asked);
  return new UrlValue({ scheme: scheme.toLowerCase(), host: decodedHost(host ?? ''), path, query, written });
}

function withoutFragment(text: string): string {
  return text.replace(/#.*$/s, '');
}

function decodedHost(host: string): string {
  return decoded(host.replaceAll('+', '%2B')) ?? host;
}

/** Percent-encodes characters that are not allowed in a path, keeping existing escapes. */
function escapedPath(path: string): string {
  return path.replace(/[^A-Za-z0-9\-_.~$&+,/:;=@%!'()*]/gu, encodeURIComponent);
}

function queryValues(query: string): CelValue {
  const values = new Map<string, string[]>();
  for (const part of query.split('&')) {
    if (part === '' || part.includes(';')) continue;
    const [name = '', value = ''] = part.split(/=(.*)/s, 2).map(decoded);
    if (name === undefined || value === undefined) continue;
    values.set(name, [...(values.get(name) ?? []), value]);
  }
  return new PlainMap([...values].map(([name, list]) => [name, new PlainList(list)] as const));
}

function decoded(part: string): string | undefined {
  try {
    return decodeURIComponent(part.replaceAll('+', ' '));
  } catch {
    return undefined;
  }
}

const url = opaque('kubernetes.URL', UrlValue);

function part(name: string, read: (value: UrlValue) => CelValue, type: CelType = stringType): Overload {
  return method(name, [url], type, read);
}

export const urlFunctions: readonly Overload[] = [
  fn('url', [text], url.type, parseUrl),
  fn('isURL', [text], boolType, (written) => parseUrl(written) instanceof UrlValue),
  part('getScheme', ({ scheme }) => scheme),
  part('getHost', ({ host }) => host),
  part('getHostname', ({ host }) => host.replace(/:[0-9]*$/, '').replace(/^\[(.*)\]$/, '$1')),
  part('getPort', ({ host }) => /:([0-9]*)$/.exec(host)?.[1] ?? ''),
  part('getEscapedPath', ({ path }) => escapedPath(path)),
  part('getQuery', ({ query }) => queryValues(query), mapType(stringType, listType(stringType))),
];
