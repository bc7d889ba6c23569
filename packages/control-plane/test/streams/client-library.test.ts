import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, createServer as createListener } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Exec, KubeConfig, PortForward, type V1Status, Watch } from '@kubernetes/client-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openStreamHost, type StreamHost } from './stream-host.ts';

let host: StreamHost;
let config: KubeConfig;
beforeAll(async () => {
  host = await openStreamHost();
  config = new KubeConfig();
  config.loadFromFile(host.server.kubeconfig);
});
afterAll(() => host[Symbol.asyncDispose]());

/** The official client for JavaScript, as its users write it. */
test('a program runs a command with input, outputs and an exit code', async () => {
  const [out, err] = [new PassThrough(), new PassThrough()];
  const script = ['sh', '-c', 'cat; echo bad >&2; exit 3'];
  const status = await new Promise<V1Status>((resolve, reject) => {
    new Exec(config)
      .exec('default', 'box', 'c', script, out, err, Readable.from(['good']), false, resolve)
      .catch(reject);
  });
  expect([String(out.read()), String(err.read())]).toEqual(['good', 'bad\n']);
  expect(status.details?.causes).toEqual([{ reason: 'ExitCode', message: '3' }]);
});

test('a program reads a page through a forwarded port', async () => {
  const site = createServer((_asked, answer) => void answer.end('a page')).listen(0, '127.0.0.1');
  const forward = new PortForward(config);
  const authenticator = createListener(async (socket) => {
    const { port } = site.address() as AddressInfo;
    const opened = await forward.portForward('default', 'box', [port], socket, null, socket);
    if (typeof opened !== 'function') opened.onclose = () => socket.end();
  }).listen(0, '127.0.0.1');
  await new Promise((resolve) => authenticator.once('listening', resolve));
  const client = connect((authenticator.address() as AddressInfo).port, '127.0.0.1');
  client.write('GET / HTTP/1.0\r\n\r\n');
  expect(await text(client)).toMatch(/^HTTP\/1\.1 200 [\s\S]*a page$/);
  authenticator.close();
  site.close();
});

test('a program watches', async () => {
  const watch = new Watch(config);
  const seen = Promise.withResolvers<string>();
  const path = '/api/v1/namespaces/default/pods';
  const request = await watch.watch(
    path,
    {},
    (type, { metadata }) => seen.resolve(`${type} ${metadata.name}`),
    () => undefined,
  );
  expect(await seen.promise).toBe('ADDED box');
  request.abort();
});
