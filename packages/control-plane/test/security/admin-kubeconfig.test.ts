import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memoryStore } from '@berth/store';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import { type AdminKubeconfigOptions, manageAdminKubeconfig } from '../../src/authn/admin-kubeconfig.ts';
import { StoredIdentities } from '../../src/authn/identity-cache.ts';
import { identityRegistrar } from '../../src/authn/identity-registrar.ts';
import { certificateAuthority, createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { shiftedWorld } from './shifted-world.ts';

let dataDir: string;
let open: AsyncDisposableStack;
beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'berth-kubeconfig-'));
  open = new AsyncDisposableStack();
});
afterEach(async () => {
  await open.disposeAsync();
  await rm(dataDir, { recursive: true });
});

function unexpected(error: unknown): void {
  throw error;
}

async function clusterOptions() {
  const world = shiftedWorld();
  const looks: (() => void)[] = [];
  const timers = {
    ...world.timers,
    every: (_ms: number, run: () => void) => {
      looks.push(run);
      return { [Symbol.dispose]: () => void looks.splice(looks.indexOf(run), 1) };
    },
  };
  const ca = certificateAuthority(world, await createCertificateAuthority(world), 3 * 3_600_000);
  const store = memoryStore(world);
  const identityCache = new StoredIdentities({ store, world });
  open.use(store);
  open.use(identityCache);
  const options: AdminKubeconfigOptions = {
    world: { ...world, timers },
    dataDir,
    ca,
    server: 'https://10.0.0.1:6443',
    serverName: 's1',
    identityCache,
    registrar: identityRegistrar(store, world, () => ca.hash),
  };
  return { world, looks, options };
}

const text = (): Promise<string> => readFile(join(dataDir, 'admin.kubeconfig'), 'utf8');

test('the file is readable only by its owner, names the server and has an administrator certificate', async () => {
  const { options } = await clusterOptions();
  await using kept = await manageAdminKubeconfig(options, unexpected);
  expect((await stat(kept.path)).mode & 0o777).toBe(0o600);
  const { clusters, users } = parse(await text());
  expect(clusters[0].cluster.server).toBe('https://10.0.0.1:6443');
  const certificate = new X509Certificate(Buffer.from(users[0].user['client-certificate-data'], 'base64'));
  expect(certificate.subject).toBe('O=system:masters\nCN=berth-admin@s1');
  // The only key format that Java client libraries can read.
  const key = Buffer.from(users[0].user['client-key-data'], 'base64').toString();
  expect(key).toMatch(/^-----BEGIN EC PRIVATE KEY-----\n/);
  expect(certificate.checkPrivateKey(createPrivateKey(key))).toBe(true);
});

test('a restart keeps it, unless the server has moved', async () => {
  const { options } = await clusterOptions();
  const opened = async (server: string): Promise<string> => {
    await using _kept = await manageAdminKubeconfig({ ...options, server }, unexpected);
    return text();
  };
  const first = await opened(options.server);
  expect(await opened(options.server)).toBe(first);
  expect(await opened('https://10.0.0.2:6443')).not.toBe(first);
});

test('a server that runs for years renews it, and stops checking when it is closed', async () => {
  const { world, looks, options } = await clusterOptions();
  await using disposed = new AsyncDisposableStack();
  disposed.use(await manageAdminKubeconfig(options, unexpected));
  const first = await text();
  looks[0]?.();
  expect(await text()).toBe(first);
  world.advance(3 * 3_600_000);
  looks[0]?.();
  await expect.poll(text).not.toBe(first);
  await disposed.disposeAsync();
  expect(looks).toEqual([]);
});

test('a failure is reported and leaves the old file', async () => {
  const { world, looks, options } = await clusterOptions();
  const { promise: reported, resolve } = Promise.withResolvers<unknown>();
  let fails = false;
  const ca = {
    ...options.ca,
    issue: (...given: Parameters<typeof options.ca.issue>) =>
      fails ? Promise.reject(new Error('disk full')) : options.ca.issue(...given),
  };
  await using _kept = await manageAdminKubeconfig({ ...options, ca }, resolve);
  const first = await text();
  fails = true;
  world.advance(3 * 3_600_000);
  looks[0]?.();
  expect(await reported).toMatchObject({ message: 'disk full' });
  expect(await text()).toBe(first);
});

test('a kubeconfig from a clock that was ahead is replaced', async () => {
  const { options, world } = await clusterOptions();
  world.advance(400 * 86_400_000);
  await using kept = await manageAdminKubeconfig(options, unexpected);
  const ahead = await text();
  world.advance(-400 * 86_400_000);
  await kept.follow();
  expect(await text()).not.toBe(ahead);
});
