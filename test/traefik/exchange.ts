import { EventEmitter, once } from 'node:events';
import http, { type IncomingHttpHeaders, type IncomingMessage, type RequestListener } from 'node:http';
import https from 'node:https';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import type { ProxyCertificate } from '@berth/api';
import { cases, type Probe } from './cases.ts';

export const answersFile: URL = new URL('answers.jsonl', import.meta.url);

export interface Ports {
  readonly httpPort: number;
  readonly tlsPort: number;
}

/** Emits `held` with the function that sends the response. */
const holds = new EventEmitter();

/** These describe the connection or the proxy itself. */
const incidental =
  /^(?:connection|keep-alive|date|content-length|transfer-encoding|accept-encoding|x-forwarded-(?:server|port)|x-request-id)$/;
/** Each proxy has its own error pages. */
const ofErrorPages = /^(?:content-type|cache-control|x-retry-in)$/;

function comparable(headers: IncomingHttpHeaders, ...ignored: readonly RegExp[]): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(headers)
      .filter(([name]) => ![incidental, ...ignored].some((each) => each.test(name)))
      .sort(),
  );
}

function application(name: string): RequestListener {
  return (request, response) => {
    const { headers, method, url } = request;
    const body = JSON.stringify({ name, method, url, headers: comparable(headers) });
    const respond = () =>
      response
        .writeHead(url === '/unavailable' ? 503 : 200, {
          'content-type': 'application/json',
          'x-powered-by': 'test',
          'x-frame-options': 'own',
        })
        .end(body.padEnd(url === '/large' ? 4_000 : 0));
    request.resume().on('end', () => (url === '/hold' ? holds.emit('held', respond) : respond()));
  };
}

const authentication: RequestListener = ({ headers, method, url }, response) => {
  const verdict = `${headers['x-verdict']}`;
  const seen = ['method', 'proto', 'host', 'uri', 'for'].map((name) => headers[`x-forwarded-${name}`]);
  const location = { redirect: 'https://login.test/?rd=1', relative: '/login' }[verdict];
  response.writeHead({ allow: 200, deny: 401, fail: 500 }[verdict] ?? 302, {
    'content-type': 'application/json',
    'x-asked': [method, headers.host, url, ...seen, headers['x-user'] ?? 'none'].join(' '),
    'x-user': 'ann',
    'set-cookie': ['session=1', 'other=2'],
    ...(location && { location }),
  });
  response.end(JSON.stringify({ verdict }));
};

export function containerServer(name: string, { chainPem, keyPem }: ProxyCertificate): http.Server {
  if (name === 'encrypted') return https.createServer({ cert: chainPem, key: keyPem }, application(name));
  return http.createServer(name === 'localhost' ? authentication : application(name));
}

export async function send(
  ports: Ports,
  name: string,
  { bodyBytes = 0, headers, line }: Probe,
): Promise<{ readonly status: number }> {
  const [, method = 'GET', isSecure, path] = /^(?:(\w+) )?(https:)?(.*)$/.exec(line) ?? [];
  const options = {
    host: '127.0.0.1',
    method,
    path,
    agent: false,
    headers: { host: `${name}.example.test`, ...headers },
  };
  const request = isSecure
    ? https.request({ ...options, port: ports.tlsPort, rejectUnauthorized: false })
    : http.request({ ...options, port: ports.httpPort });
  const [response] = (await once(request.end('x'.repeat(bodyBytes)), 'response')) as [IncomingMessage];
  const bytes = await buffer(response);
  const text = `${response.headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes}`;
  const isRelayed = text.startsWith('{');
  const shown = comparable(response.headers, ...(isRelayed ? [] : [ofErrorPages]));
  // The value of a sticky cookie is opaque, and its attributes have no order or case.
  shown['set-cookie'] &&= response.headers['set-cookie']?.map((cookie) =>
    cookie
      .replace(/^pod=[^;]+/, 'pod')
      .toLowerCase()
      .split('; ')
      .sort()
      .join('; '),
  );
  // Traefik also sends this with a type that it never compresses, where it has no effect.
  if (shown['vary'] === 'Accept-Encoding' && shown['content-encoding'] === undefined) shown['vary'] = undefined;
  shown['retry-after'] &&= 'SECONDS';
  const answer = { case: name, request: line, status: response.statusCode ?? 0, headers: shown };
  return { ...answer, ...(isRelayed && { received: JSON.parse(text) }) };
}

/** Sends the requests of a case in order. */
export async function answersOf(ports: Ports, name: string): Promise<readonly object[]> {
  const answers: object[] = [];
  for (const each of cases[name]?.probes ?? []) {
    const probe: Probe = typeof each === 'string' ? { line: each } : each;
    const held = probe.isConcurrent ? send(ports, name, { line: '/hold' }) : undefined;
    const [release] = held === undefined ? [] : await Promise.race([once(holds, 'held'), held.then(() => [])]);
    answers.push(await send(ports, name, probe));
    release?.();
    await held;
  }
  return answers;
}
