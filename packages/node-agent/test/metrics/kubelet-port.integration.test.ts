import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get, type RequestOptions } from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate as turn } from 'node:timers/promises';
import { FakeWorld, freePort, until } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { beforeEach, expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { textType } from '../../src/metrics/kubelet-endpoints.ts';
import { KubeletPort, type KubeletPortOptions } from '../../src/metrics/kubelet-port.ts';
import { keyOf, TestCa } from '../support/test-authority.ts';

let ca: TestCa;
let world: FakeWorld;
let reviewed: agentV1.KubeletRequest[];
let port: number;
let isServerDown: boolean;

beforeEach(() => {
  ca = new TestCa();
  world = new FakeWorld();
  reviewed = [];
  port = 0;
  isServerDown = false;
});

function open(more: Partial<KubeletPortOptions> = {}): KubeletPort {
  return new KubeletPort({
    host: '127.0.0.1',
    port: 0,
    pages: new Map([
      ['/metrics', { subresources: ['metrics'], type: textType, render: () => 'the metrics' }],
      ['/pods', { subresources: ['pods', 'proxy'], type: textType, render: () => 'the pods' }],
    ]),
    identity: () => ({ nodeName: 'n1', caCertificate: ca.certificate }),
    askCertificate: async (request) => ca.certify('system:nodes', 'system:node:n1', keyOf(request)),
    async askReview(request) {
      if (isServerDown) throw new Error('no server can be reached');
      reviewed.push(request);
      const user = request.authorization === 'Bearer good' || request.certificate.length > 0 ? 'prometheus' : '';
      return { user, allowed: user !== '' && request.subresources.includes('metrics') };
    },
    onListening: (opened) => {
      port = opened;
    },
    world,
    log: silentLog,
    ...more,
  });
}

async function listening(): Promise<void> {
  await until(
    () => port !== 0,
    () => Promise.all([world.advance(500), turn()]),
  );
}

async function ask(path: string, more: RequestOptions = {}): Promise<string> {
  const trust = { ca: ca.certificate, checkServerIdentity: () => undefined };
  const request = get({ host: '127.0.0.1', port, path, agent: false, ...trust, ...more });
  const [answer] = (await once(request, 'response')) as [IncomingMessage];
  return `${answer.statusCode} ${(await text(answer)).trim()}`;
}

const good = { headers: { authorization: 'Bearer good' } };

test('an endpoint is served only to a client that a server has authenticated and authorized for it', async () => {
  await using _port = open();
  await listening();
  expect(await ask('/metrics')).toBe('401 Unauthorized');
  expect(reviewed).toEqual([]);
  expect(await ask('/metrics', { headers: { authorization: 'Bearer bad' } })).toBe('401 Unauthorized');
  expect(await ask('/metrics?a=b', good)).toBe('200 the metrics');
  expect(await ask('/pods', good)).toBe('403 Forbidden (user=prometheus, verb=get, resource=nodes, subresource=pods)');
  expect(await ask('/metrics/unknown', good)).toBe('404 this port serves /metrics, /pods');
  expect(await ask('/images', good)).toMatch(/^403 .*subresource=proxy/);
  expect(await ask('/metrics', { ...good, method: 'POST' })).toMatch(/^405 /);
});

test("a client certificate counts only when the cluster's CA has signed it", async () => {
  await using _port = open();
  await listening();
  const askWith = (issuer: TestCa) => {
    const { certificate: cert, privateKey: key } = issuer.issue('team', 'prometheus');
    return ask('/metrics', { cert, key });
  };
  expect(await askWith(ca)).toBe('200 the metrics');
  expect(await askWith(new TestCa()).catch(() => '401 Unauthorized')).toBe('401 Unauthorized');
  expect(reviewed).toHaveLength(1);
});

test('a permission is cached for 30 s, and without a server nothing is served after that', async () => {
  await using _port = open();
  await listening();
  await ask('/metrics', good);
  isServerDown = true;
  expect(await ask('/metrics', good)).toBe('200 the metrics');
  await world.advance(30_000);
  expect(await ask('/metrics', good)).toMatch(/^503 /);
});

test('a port that is taken is logged, and opened once it is free', async () => {
  const other = createServer().listen(await freePort(), '127.0.0.1');
  await once(other, 'listening');
  const warned = Promise.withResolvers<object>();
  await using _port = open({
    port: (other.address() as AddressInfo).port,
    log: { ...silentLog, warn: warned.resolve },
  });
  expect(await warned.promise).toMatchObject({ error: expect.stringContaining('EADDRINUSE') });
  await once(other.close(), 'close');
  await listening();
  expect(await ask('/metrics', good)).toBe('200 the metrics');
});

test("the certificate follows a change of the cluster's CA", async () => {
  await using _port = open();
  await listening();
  ca = new TestCa();
  await expect(ask('/metrics', good)).rejects.toThrow('certificate');
  await world.advance(30_000);
  expect(await ask('/metrics', good)).toBe('200 the metrics');
});
