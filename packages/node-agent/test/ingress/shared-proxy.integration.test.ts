// Requires: haproxy

import { once } from 'node:events';
import { Agent, type ServerResponse } from 'node:http';
import { connect, createServer } from 'node:tls';
import { proxyPlan } from '@berth/proxy';
import { until } from '@berth/testing';
import { expect, test } from 'vitest';
import { type Entries, endpoints, ProxyLab, route, site } from '../../../../test/support/node-agent/proxy-lab.ts';

/** Starts HAProxy with 20 connections, and with a route of a second namespace. */
async function startSmallProxy(lab: ProxyLab, entries: Entries): Promise<void> {
  const all: Entries = {
    http: { kind: 'frontend', port: 80, protocol: 'http' },
    binding: { kind: 'binding', frontend: 'http', port: lab.httpPort },
    ...(await lab.service('echo')),
    ...site('blog.test', route('echo', { source: { kind: 'Ingress', namespace: 'blog', name: 'web' } })),
    ...entries,
  };
  const machine = { version: { major: 2, minor: 4 }, hasLua: true, threads: 1, connectionsMax: 20 };
  const network = { listenAddress: '127.0.0.1', nameServer: '127.0.0.1:9', clusterDomain: 'cluster.local' };
  const plan = proxyPlan(all, { ...machine, ...network, socketPath: lab.haproxy.socketPath });
  expect(await lab.haproxy.install(plan)).toBeUndefined();
  await lab.haproxy.start([]);
  await lab.haproxy.worker();
}

test('an authentication request starts no other', async () => {
  await using lab = await ProxyLab.open();
  await startSmallProxy(
    lab,
    site('*', route('echo', { filters: [{ type: 'forwardAuth', url: `http://127.0.0.1:${lab.httpPort}/auth` }] })),
  );
  expect((await lab.get('shop.test', '/')).status).toBe(500);
  // The eighth column counts the connections.
  const [, started] = /^auth,FRONTEND,(?:\d*,){5}(\d+)/m.exec(await lab.haproxy.execute(['show stat'])) ?? [];
  expect(started).toBe('1');
});

test('the open requests of one namespace take at most half of the connections', async () => {
  await using lab = await ProxyLab.open();
  const open: ServerResponse[] = [];
  await startSmallProxy(lab, {
    ...(await lab.service('slow', (_request, response) => void open.push(response))),
    ...site('slow.test', route('slow')),
    ...site('shop.test', route('echo')),
  });
  using stack = new DisposableStack();
  const agent = stack.adopt(new Agent({ keepAlive: true }), (each) => each.destroy());
  const waiting = Array.from({ length: 10 }, () => lab.get('slow.test', '/', { agent }));
  await until(() => open.length === 10);
  const statusOf = async (host: string): Promise<number> => (await lab.get(host, '/')).status;
  const statuses = [await statusOf('shop.test'), await statusOf('blog.test')];
  for (const response of open) response.end();
  await Promise.all(waiting);
  // The ten connections are now idle, and do not count.
  expect([...statuses, await statusOf('shop.test')]).toEqual([503, 200, 200]);
});

test('TLS streams count towards the share of their namespace', async () => {
  await using lab = await ProxyLab.open();
  const { chainPem: cert, keyPem: key } = await lab.certificate('db.test');
  await startSmallProxy(lab, {
    tls: { kind: 'frontend', port: 443, protocol: 'tls' },
    tlsBinding: { kind: 'binding', frontend: 'tls', port: lab.tlsPort },
    name: { kind: 'tlsHost', frontend: 'tls', host: 'db.test', route: 'db' },
    db: route('db'),
    pods: endpoints('db', [
      await lab.listen(createServer({ cert, key }, (socket) => socket.on('error', () => undefined))),
    ]),
  });
  using stack = new DisposableStack();
  const open = (): Promise<unknown> => {
    const socket = connect({ host: '127.0.0.1', port: lab.tlsPort, servername: 'db.test', ca: cert });
    return once(
      stack.adopt(socket, () => socket.destroy()),
      'secureConnect',
    );
  };
  await Promise.all(Array.from({ length: 10 }, open));
  await expect(open()).rejects.toMatchObject({ code: 'ECONNRESET' });
  expect((await lab.get('blog.test', '/')).status).toBe(200);
});
