// Saves the data that a built package writes, in the form that packages/control-plane/test/released reads.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { gzipSync } from 'node:zlib';
import { withImage } from '@berth/api/images';
import { freePorts, poll } from '@berth/testing';
import { ApiClient } from '../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../packages/cli/src/client/kubeconfig.ts';
import { run, scratchDirectory } from './package-files.mjs';

/** These change all the time. */
const skippedResources = ['events', 'leases'];

async function startServer(launcher, dataDir) {
  const [api, gateway, peer] = await freePorts(3);
  const child = spawn(launcher, [
    ...['server', '--name=server-1', `--data-dir=${dataDir}`, '--advertise-address=127.0.0.1'],
    ...[`--listen=127.0.0.1:${api}`, `--gateway-listen=127.0.0.1:${gateway}`, `--peer-listen=127.0.0.1:${peer}`],
  ]);
  const closed = once(child, 'close');
  let log = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      log += chunk;
    });
  await using starting = new AsyncDisposableStack();
  starting.defer(async () => {
    child.kill();
    const deadline = setTimeout(() => child.kill('SIGKILL'), 60_000);
    await closed.finally(() => clearTimeout(deadline));
  });
  function attempt() {
    if (child.exitCode !== null) throw new Error(`the server of the package exited with ${child.exitCode}\n${log}`);
    return log;
  }
  await poll({
    what: 'the server of the package is ready',
    attempt,
    condition: (text) => text.includes(' is ready: '),
  });
  return starting.move();
}

/** Every stored object, in its preferred version. */
async function storedObjects(client) {
  const { groups } = await client.json({ path: '/apis' });
  const objects = [];
  for (const apiVersion of ['v1', ...groups.map(({ preferredVersion }) => preferredVersion.groupVersion)]) {
    const path = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
    for (const { kind, name, verbs } of (await client.json({ path })).resources) {
      // What cannot be watched, such as metrics, is not in the store.
      if (!verbs.includes('watch') || skippedResources.includes(name)) continue;
      const { items } = await client.json({ path: `${path}/${name}` });
      objects.push(...items.map((item) => ({ apiVersion, kind, ...item })));
    }
  }
  return objects;
}

/** The record of the Deployment's image. It has the namespace's UID, so data-fixture.yaml cannot contain it. */
async function writeImageRecord(client) {
  const { metadata } = await client.json({ path: '/api/v1/namespaces/shop' });
  const image = { image: 'berth.local/shop/web:1', architecture: 'amd64', contentId: '1'.repeat(64) };
  const body = withImage(undefined, { ...image, namespaceUid: metadata.uid, sizeBytes: 1024 });
  await client.json({ method: 'POST', path: '/apis/berth.dev/v1/namespaces/shop/loadedimages', body });
}

/** Writes the objects of data-fixture.yaml, and returns all objects as they are in the saved snapshot. */
async function writeObjects(launcher, kubeconfig, snapshot) {
  const berth = (...args) => run(launcher, args, { KUBECONFIG: kubeconfig });
  // The custom resource is accepted only once its definition is served.
  await poll({
    what: 'the objects of the fixture are applied',
    withinMs: 30_000,
    retriesErrors: true,
    attempt: () => berth('apply', '-f', join(import.meta.dirname, 'data-fixture.yaml')),
    condition: () => true,
  });
  // The history gets an update and a deletion. The finalizer keeps the ConfigMap.
  berth('scale', 'statefulset/db', '--replicas=2', '-n', 'shop');
  using client = new ApiClient(loadKubeconfig(kubeconfig));
  await client.json({ method: 'DELETE', path: '/api/v1/namespaces/shop/configmaps/settings' });
  await writeImageRecord(client);
  const { after } = await poll({
    what: 'the controllers leave the objects unchanged',
    async attempt() {
      const before = await storedObjects(client);
      berth('snapshot', 'save', snapshot);
      return { before, after: await storedObjects(client) };
    },
    condition: ({ after, before }) => isDeepStrictEqual(before, after),
  });
  return after;
}

/** Returns the number of objects. The keys of the server, in `pki` and its kubeconfig, are not saved. */
export async function saveDataFixture(launcher, directory) {
  using scratch = scratchDirectory();
  const [dataDir, snapshot] = [join(scratch.path, 'server'), join(scratch.path, 'cluster.snapshot')];
  const server = await startServer(launcher, dataDir);
  const objects = await writeObjects(launcher, join(dataDir, 'admin.kubeconfig'), snapshot).finally(() =>
    server.disposeAsync(),
  );
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'objects.json.gz'), gzipSync(JSON.stringify(objects)));
  writeFileSync(join(directory, 'cluster.snapshot.gz'), gzipSync(readFileSync(snapshot)));
  // LevelDB's text logs name paths of this machine.
  const options = ['--exclude=LOG', '--exclude=LOG.old', '--owner=0', '--group=0', '--numeric-owner'];
  run('tar', ['-czf', join(directory, 'data-directory.tar.gz'), ...options, '-C', dataDir, 'store', 'server.json']);
  return objects.length;
}
