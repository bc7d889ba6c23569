import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { createCertificateAuthority } from '../../control-plane/src/pki/certificate-authority.ts';
import { generateKeyPair } from '../../control-plane/src/pki/x509.ts';
import { berthProgram } from '../src/installation.ts';
import { claimForkDirectory } from '../src/plan/fork-directory.ts';
import { type PlanFlags, planRequestOf } from '../src/plan/plan-request.ts';
import type { Terminal } from '../src/terminal/terminal.ts';

test('forks that are still starting get different directories, and that of a killed fork is used again', async () => {
  await using directory = await temporaryDirectory('forks');
  const parent = join(directory.path, 'forks');
  mkdirSync(join(parent, 'fork-2'), { recursive: true });
  writeFileSync(join(parent, 'fork-2', `pid-${spawnSync('true').pid}`), '');
  {
    using forks = new DisposableStack();
    const names = [1, 2, 3].map(() => forks.use(claimForkDirectory(parent, undefined)).name);
    expect(names).toEqual(['fork-1', 'fork-2', 'fork-3']);
    expect(() => claimForkDirectory(parent, 'fork-2')).toThrow('the fork fork-2 is already running');
  }
  expect(readdirSync(directory.path)).toEqual([]);
});

test.each<[PlanFlags, string]>([
  [{ addNodes: 0, like: 'n1' }, '--add-nodes: expected a whole number from 1 to 5000, got 0'],
  [{ addNodes: 1, like: '' }, '--like: expected a non-empty string, got ""'],
  [{ cut: ['a:a'] }, '--cut: expected two different zones, got "a:a"'],
  [{ assume: ['web:1=5x'] }, '--assume: expected a duration such as 20s or 5m, got "5x"'],
])('the error for %j names the flag', async (flags, message) => {
  const context = { terminal: {} as Terminal, world: realWorld, client: undefined };
  await expect(planRequestOf(context, flags)).rejects.toThrow(message);
});

test('with a server that has no export, --with-secrets is an error, and Ctrl-C removes the snapshot', async () => {
  await using directory = await temporaryDirectory('forks');
  const [ca, keys] = await Promise.all([createCertificateAuthority(realWorld), generateKeyPair()]);
  const cert = await ca.issue({ kind: 'server', name: 'old' }, keys.publicKey, ['127.0.0.1']);
  const downloading = Promise.withResolvers<void>();
  await using server = createServer({ cert, key: keys.privateKey }, ({ url }, response) => {
    if (url?.startsWith('/berth/v1/snapshot')) response.write('the start', () => downloading.resolve());
    else response.writeHead(404).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const cluster = {
    server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'certificate-authority-data': Buffer.from(ca.certificate).toString('base64'),
  };
  const config = {
    'current-context': 'old',
    contexts: [{ name: 'old', context: { cluster: 'old', user: 'old' } }],
    clusters: [{ name: 'old', cluster }],
    users: [{ name: 'old', user: { token: 'any' } }],
  };
  const [KUBECONFIG, TMPDIR] = [join(directory.path, 'kubeconfig'), join(directory.path, 'tmp')];
  writeFileSync(KUBECONFIG, JSON.stringify(config));
  mkdirSync(TMPDIR);
  using children = new DisposableStack();
  const plan = (...flags: string[]) =>
    children.adopt(spawn(berthProgram, ['plan', ...flags], { env: { ...process.env, KUBECONFIG, TMPDIR } }), (child) =>
      child.kill('SIGKILL'),
    );
  expect(await text(plan('--with-secrets', 'shop').stderr)).toContain('or omit --with-secrets');
  const interrupted = plan();
  await downloading.promise;
  expect(readdirSync(TMPDIR)).toHaveLength(1);
  interrupted.kill('SIGINT');
  expect(await once(interrupted, 'exit')).toEqual([null, 'SIGINT']);
  expect(readdirSync(TMPDIR)).toEqual([]);
});
