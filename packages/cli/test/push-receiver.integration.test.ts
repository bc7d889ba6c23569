import { createHash } from 'node:crypto';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { PushReceiver } from '../src/image/push-receiver.ts';

const digestOf = (bytes: Buffer | string): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;

async function openReceiver() {
  const receiver = await PushReceiver.open();
  const received: string[] = [];
  receiver.accept({
    wants: () => true,
    onManifest: (manifest) => received.push(String(manifest)),
    onBlob: (file) => void file[Symbol.asyncDispose]().then(() => received.push(file.digest)),
    onError: (error) => received.push(error.message),
  });
  const { password, serveraddress, username } = receiver.login;
  const ask = (method: string, path: string, body?: Buffer, secret = password) => {
    const headers = { authorization: `Basic ${btoa(`${username}:${secret}`)}` };
    return fetch(`http://${serveraddress}/v2/${path}`, {
      method,
      headers,
      ...(body && { body: new Uint8Array(body) }),
    });
  };
  return { ask, received, receiver, [Symbol.dispose]: () => receiver[Symbol.dispose]() };
}

test('another user of the machine can neither send nor find anything', async () => {
  using opened = await openReceiver();
  const { ask, received, receiver } = opened;
  for (const [method = '', path = ''] of ['GET ', 'HEAD a/blobs/b', 'PUT a/blobs/uploads/1', 'PUT a/manifests/1'].map(
    (each) => each.split(' '),
  ))
    expect((await ask(method, path, method === 'PUT' ? Buffer.from('x') : undefined, 'guess')).status).toBe(401);
  expect([received, receiver.isReached]).toEqual([[], false]);
  expect(receiver.login.serveraddress).toMatch(/^127\.0\.0\.1:/);
});

test.each([
  ['uncompressed', (bytes: Buffer) => bytes],
  ['gzip', gzipSync],
  ['zstd', zstdCompressSync],
])('a layer is known by its content, and cannot be read back (%s)', async (_, compress) => {
  using opened = await openReceiver();
  const { ask, received } = opened;
  const blob = compress(Buffer.from('layer'));
  expect((await ask('PUT', `a/blobs/uploads/1?digest=${digestOf(blob)}`, blob)).status).toBe(201);
  await expect.poll(() => received).toEqual([digestOf('layer')]);
  const response = await ask('GET', `a/blobs/${digestOf(blob)}`);
  expect([response.status, await response.text()]).toEqual([404, '']);
});
