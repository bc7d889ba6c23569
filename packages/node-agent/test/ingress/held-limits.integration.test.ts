// Requires: haproxy

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { until } from '@berth/testing';
import { expect, test } from 'vitest';
import { echoing, ProxyLab, type Reply, route, site } from '../../../../test/support/node-agent/proxy-lab.ts';
import { heldOf, waking } from './held-lab.ts';

test('a namespace at its limit gets 503, and does not keep another one waiting', async () => {
  await using lab = await ProxyLab.open();
  const blog = route('b', { source: { kind: 'Ingress', namespace: 'blog', name: 'web' } });
  const routes = { ...site('shop.test', route('a')), ...site('blog.test', blog), ...waking('a') };
  const port = await lab.listen(createServer(echoing('pod')));
  await lab.serve({ ...routes, ...waking('b') });
  const early: Reply[] = [];
  const replies = Array.from({ length: 1050 }, async () => early.push(await lab.get('shop.test', '/')));
  await until(() => early.length >= 50 && heldOf(lab) >= 1000);
  expect(early).toHaveLength(50);
  expect(early[0]).toMatchObject({ status: 503, headers: { 'retry-after': '5' } });

  const other = lab.echo('blog.test', '/');
  await until(() => heldOf(lab, 'b') === 1);
  await lab.serve({ ...routes, ...waking('b', [port]) });
  expect([(await other).name, early.length]).toEqual(['pod', 50]);

  await lab.serve({ ...routes, ...waking('a', [port]), ...waking('b', [port]) });
  await Promise.all(replies);
  expect(early.filter(({ status }) => status === 200)).toHaveLength(1000);
});

test('a new agent learns of a WebSocket that an old worker keeps open', async () => {
  await using lab = await ProxyLab.open();
  const sockets = createServer().on('upgrade', (_request, socket) => {
    // The key and its digest are the example of RFC 6455.
    socket.write(
      'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n',
    );
    socket.on('error', () => undefined).pipe(socket);
  });
  const routes = { ...site('shop.test', route('a')), ...site('idle.test', route('b')), ...waking('b') };
  const awake = { ...routes, ...waking('a', [await lab.listen(sockets)]) };
  const used = async () => {
    await lab.proxy.measure();
    return lab.report?.demand?.services.map(({ service }) => service);
  };
  await lab.serve({ ...routes, ...waking('a') });
  const socket = connect(lab.httpPort, '127.0.0.1').setEncoding('utf8');
  using _closing = { [Symbol.dispose]: () => void socket.destroy() };
  const upgrade = 'GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n';
  socket.write(`${upgrade}Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n`);
  await until(() => heldOf(lab) === 1);
  await lab.serve(awake);
  expect((await once(socket, 'data'))[0]).toContain(' 101 ');

  await lab.restartAgent();
  await lab.serve(awake);
  expect(await used()).toEqual(['a']);

  await lab.serve({ ...awake, ...site('new.test', route('b')) });
  await lab.restartAgent();
  await lab.serve({ ...awake, ...site('new.test', route('b')) });
  expect(lab.report?.demand?.isPartial).toBe(true);
  await until(async () => (await used())?.length !== 0, 200);
  expect(await used()).toEqual(['a']);
});
