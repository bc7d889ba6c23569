import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { readStoppedMember, recoverMember, restoreSnapshot } from '@berth/store';
import { realWorld } from '@berth/world';
import { describe, expect, test } from 'vitest';
import { ApiClient, freePorts, startTestServer, temporaryDirectory } from '../server/running-server.ts';

// Each fixture holds what a released commit wrote: one server's data directory without `pki`, a snapshot, and the
// objects as its API returned them. No key is in the repository, so a server cannot read the encrypted
// Secrets, and therefore does not start to serve custom resources. Those two are looked up only in the store.
const releases = [
  { commit: 'eb41f69', podCidr: '10.244.0.0/16', unservedKinds: [] },
  { commit: '0647f38', podCidr: '10.245.0.0/16', unservedKinds: ['Secret', 'Widget'] },
];

interface ReleasedObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly uid: string };
  readonly [field: string]: unknown;
}

/** Controllers rewrite or delete these when the nodes of the old cluster do not connect. */
const derivedKinds = ['Endpoints', 'EndpointSlice'];

describe.each(releases)('data written by $commit', ({ commit, podCidr, unservedKinds }) => {
  const fixture = (name: string): string => join(import.meta.dirname, 'fixtures', commit, name);
  const objects: readonly ReleasedObject[] = JSON.parse(
    gunzipSync(readFileSync(fixture('objects.json.gz'))).toString(),
  );

  async function expectAllObjects(dataDir: string, flags: readonly string[]): Promise<void> {
    const keys = await readStoppedMember(realWorld, join(dataDir, 'store'), (valuesIn) =>
      valuesIn({ from: '/', to: '0' }).map(({ key }) => key),
    );
    for (const object of objects.filter(({ kind }) => unservedKinds.includes(kind)))
      expect(keys).toContainEqual(expect.stringContaining(`${object.metadata.namespace}/${object.metadata.name}`));
    const ports = await freePorts(3);
    await using server = await startTestServer({
      name: 'server-1',
      dataDir,
      ports,
      flags: ['--new-leader-grace', '1h', ...flags],
    });
    const client = await ApiClient.admin(server);
    const compared = objects.filter(({ kind }) => ![...unservedKinds, ...derivedKinds].includes(kind));
    expect(compared.length).toBeGreaterThan(30);
    for (const { status: _status, metadata, ...content } of compared) {
      const path = pathOf({ ...content, metadata });
      // The rules of the default roles grow with each release, and this server has a new CA.
      const kept = content.kind === 'ClusterRole' || metadata.name === 'kube-root-ca.crt' ? {} : content;
      const read = async (): Promise<object> => (await client.get(path)).body;
      await expect.poll(read, { message: path }).toMatchObject({ ...kept, metadata: { uid: metadata.uid } });
    }
  }

  test('a data directory opens with all its objects', async () => {
    await using directory = await temporaryDirectory();
    execFileSync('tar', ['-xzf', fixture('data-directory.tar.gz'), '--no-same-owner', '-C', directory.path]);
    await recoverMember({ world: realWorld, dataDirectory: join(directory.path, 'store') });
    // Without this file, the server creates a new CA in place of the one that the fixture lacks.
    rmSync(join(directory.path, 'server.json'));
    await expectAllObjects(directory.path, ['--pod-cidr', podCidr]);
  });

  test('a snapshot is restored with all its objects', async () => {
    await using directory = await temporaryDirectory();
    const snapshot = join(directory.path, 'cluster.snapshot');
    writeFileSync(snapshot, gunzipSync(readFileSync(fixture('cluster.snapshot.gz'))));
    const member = { name: 'server-1', peerAddress: '', apiAddress: '', gatewayAddress: '' };
    await restoreSnapshot({ world: realWorld, snapshot, dataDirectory: join(directory.path, 'store'), member });
    await expectAllObjects(directory.path, ['--pod-cidr', podCidr]);
  });
});

function pathOf({ apiVersion, kind, metadata: { name, namespace } }: ReleasedObject): string {
  const plural = `${kind.toLowerCase().replace(/y$/, 'ie').replace(/s$/, 'se')}s`;
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${plural}/${name}`;
}
