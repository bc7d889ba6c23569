import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';

export interface S3Bucket extends AsyncDisposable {
  readonly url: string;
  /** The access key that may do everything. Signatures are not checked. */
  keyId: string;
  /** Further keys, each with the paths that it may delete. */
  readonly limitedKeys: Map<string, RegExp>;
  isDown: boolean;
}

/** Serves a directory with the part of the S3 protocol that restic uses. */
export async function serveBucket(root: string, keyId: string, host = '127.0.0.1'): Promise<S3Bucket> {
  const server = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined);
    const [, id = ''] = /Credential=([^/]*)/.exec(request.headers.authorization ?? '') ?? [];
    const deletable = bucket.limitedKeys.get(id);
    const isAllowed =
      id === bucket.keyId || (deletable && (request.method !== 'DELETE' || deletable.test(request.url ?? '')));
    if (bucket.isDown || body === undefined) request.socket.resetAndDestroy();
    else if (isAllowed) respond(root, request, body, response);
    else response.writeHead(403).end('<Error><Code>AccessDenied</Code><Message>Access Denied.</Message></Error>');
  }).listen(0, host);
  await once(server, 'listening');
  const url = `s3:http://${host}:${(server.address() as AddressInfo).port}/bucket`;
  const bucket: S3Bucket = {
    url,
    keyId,
    limitedKeys: new Map(),
    isDown: false,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
  return bucket;
}

function respond(root: string, { headers, method, url = '' }: IncomingMessage, body: Buffer, response: ServerResponse) {
  const { pathname, searchParams } = new URL(url, 'http://s3');
  const key = pathname.replace(/^\/bucket\/?/, '');
  const path = join(root, key);
  if (searchParams.has('location')) return response.end('<LocationConstraint/>');
  if (key === '') return response.end(listing(root, searchParams.get('prefix') ?? ''));
  if (method === 'PUT') {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'x-amz-decoded-content-length' in headers ? unchunked(body) : body);
    return response.end();
  }
  if (method === 'DELETE') rmSync(path, { force: true });
  if (!existsSync(path)) return response.writeHead(method === 'DELETE' ? 204 : 404).end();
  const [, first = 0, last] = /(\d+)-(\d*)/.exec(headers.range ?? '') ?? [];
  const bytes = readFileSync(path).subarray(Number(first), last ? Number(last) + 1 : undefined);
  const facts = { 'content-length': bytes.length, 'last-modified': statSync(path).mtime.toUTCString() };
  return response.writeHead(headers.range ? 206 : 200, facts).end(bytes);
}

function listing(root: string, prefix: string): string {
  const items = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((key) => key.startsWith(prefix) && statSync(join(root, key)).isFile())
    .map((key) => `<Contents><Key>${key}</Key><Size>${statSync(join(root, key)).size}</Size></Contents>`);
  return `<ListBucketResult>${items.join('')}</ListBucketResult>`;
}

/** Each chunk of a signed upload follows a line that begins with its hexadecimal length. */
function unchunked(body: Buffer): Buffer {
  const start = body.indexOf('\r\n') + 2;
  const end = start + Number.parseInt(body.toString('latin1', 0, start), 16);
  return end > start ? Buffer.concat([body.subarray(start, end), unchunked(body.subarray(end + 2))]) : Buffer.alloc(0);
}
