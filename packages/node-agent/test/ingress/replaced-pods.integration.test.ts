// Requires: haproxy

import { once } from 'node:events';
import { createServer, type IncomingMessage, request } from 'node:http';
import { until } from '@berth/testing';
import { expect, test } from 'vitest';
import { echoing, ProxyLab, route, site } from '../../../../test/support/node-agent/proxy-lab.ts';
import { heldOf, holding } from './held-lab.ts';

/** A pod that answers with endless streams, and stops when they have ended. */
async function streamingPod(lab: ProxyLab) {
  const server = createServer((_request, response) => void response.write('data: x\n\n'));
  let open = 0;
  server.on('request', (_request, response) => {
    open += 1;
    response.on('close', () => open--);
  });
  server.on('upgrade', (_request, socket) => {
    open += 1;
    socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n');
    socket.on('error', () => undefined).on('close', () => open--);
    socket.on('end', () => socket.destroy()).resume();
  });
  return { port: await lab.listen(server), open: () => open };
}

async function openStreams(lab: ProxyLab, host: string): Promise<void> {
  for (const upgrade of [{}, { connection: 'upgrade', upgrade: 'chat' }]) {
    const sent = request({ host: '127.0.0.1', port: lab.httpPort, agent: false, headers: { host, ...upgrade } });
    const [response] = await once(
      sent.on('error', () => undefined).end(),
      'upgrade' in upgrade ? 'upgrade' : 'response',
    );
    for (const stream of [response as IncomingMessage, response.socket]) stream.on('error', () => undefined).resume();
  }
}

test('the endless streams of the only pod are closed while requests still wait, also after a reload', async () => {
  await using lab = await ProxyLab.open();
  const [only, oneOfTwo] = [await streamingPod(lab), await streamingPod(lab)];
  const next = await lab.listen(createServer(echoing('new')));
  const first = { ...site('shop.test', route('a')), ...site('blog.test', route('b')) };
  const pods = { ...holding('a', [only.port]), ...holding('b', [oneOfTwo.port]) };
  await lab.serve({ ...first, ...pods });
  await openStreams(lab, 'shop.test');
  const routes = { ...site('added.test', route('added')), ...first };
  await lab.serve({ ...routes, ...pods });
  for (const host of ['shop.test', 'blog.test']) await openStreams(lab, host);

  await lab.serve({ ...routes, ...holding('a'), ...holding('b', [next]) });
  const reply = lab.echo('shop.test', '/');
  await until(() => heldOf(lab) === 1);
  await lab.proxy.draining;
  expect(only.open()).toBe(4);
  lab.aheadMs = 20_000;
  await expect.poll(only.open).toBe(0);
  await lab.serve({ ...routes, ...holding('a', [next]), ...holding('b', [next]) });
  expect([(await reply).name, oneOfTwo.open()]).toEqual(['new', 2]);
});
