import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { readStoppedMember } from '@berth/store';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { recoverState, restoreState } from '../../src/recovery/new-epoch.ts';

interface ReleasedObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string; readonly uid: string };
  readonly [field: string]: unknown;
}

/** Controllers rewrite or delete these when the nodes of the old cluster do not connect. */
const derivedKinds = ['Endpoints', 'EndpointSlice'];
/** A server deletes these within a day of their creation, so they are looked up only in the store. */
const expiringKinds = ['StackCopy', 'StackMove'];
const caConfigMaps = ['kube-root-ca.crt', 'extension-apiserver-authentication'];
/** The only release that did not encrypt Secrets. */
const firstRelease = 'eb41f69';

/**
 * The tests of a directory with what a release wrote: one server's data directory without `pki`, a snapshot, and the
 * objects as its API returned them.
 */
export function fixtureChecks(fixture: string): void {
  const archive = join(fixture, 'data-directory.tar.gz');
  const unpacked = (name: string): Buffer => gunzipSync(readFileSync(join(fixture, name)));

  async function expectAllObjects(dataDir: string): Promise<void> {
    const objects: readonly ReleasedObject[] = JSON.parse(unpacked('objects.json.gz').toString());
    const { podCidr } = JSON.parse(execFileSync('tar', ['-xzOf', archive, 'server.json']).toString()).settings;
    // No key is in the repository, so a server cannot read encrypted Secrets, and therefore does not start to serve
    // custom resources, which include the Gateway API. These are looked up only in the store.
    const hasEncrypted = basename(fixture) !== firstRelease && objects.some(({ kind }) => kind === 'Secret');
    const unreadableKinds = hasEncrypted ? ['Secret', 'Widget', 'GatewayClass', 'Gateway', 'HTTPRoute'] : [];
    const unservedKinds = [...unreadableKinds, ...expiringKinds];
    const keys = await readStoppedMember(realWorld, join(dataDir, 'store'), (valuesIn) =>
      valuesIn({ from: '/', to: '0' }).map(({ key }) => key),
    );
    for (const { kind, metadata } of objects.filter((object) => unservedKinds.includes(object.kind))) {
      const name = [metadata.namespace ?? [], metadata.name].flat().join('/');
      expect(keys).toContainEqual(expect.stringMatching(`/${pluralOf(kind)}\\b.*/${name}$`));
    }
    const ports = await freePorts(3);
    await using server = await startTestServer({
      name: 'server-1',
      dataDir,
      ports,
      flags: ['--new-leader-grace', '1h', '--pod-cidr', podCidr],
    });
    const client = await ApiClient.admin(server);
    const compared = objects.filter(({ kind }) => ![...unservedKinds, ...derivedKinds].includes(kind));
    expect(compared.length).toBeGreaterThan(30);
    // The placement of a LoadedImage is its status.
    for (const { status: _status, placement: _placement, metadata, ...content } of compared) {
      const path = pathOf({ ...content, metadata });
      // The rules of the default roles grow with each release, and this server has a new CA.
      const kept = content.kind === 'ClusterRole' || caConfigMaps.includes(metadata.name) ? {} : content;
      const read = async (): Promise<object> => (await client.get(path)).body;
      await expect.poll(read, { message: path }).toMatchObject({ ...kept, metadata: { uid: metadata.uid } });
    }
  }

  test('the fixture has no private key', () => {
    const paths = execFileSync('tar', ['-tzf', archive]).toString().trim().split('\n');
    expect(paths.filter((path) => !path.startsWith('store/'))).toEqual(['server.json']);
    // The text "PRIVATE KEY", and its Base64 form at each of the three offsets.
    const key = /PRIVATE KEY|UFJJVkFURSBLRV|BSSVZBVEUgS0VZ|QUklWQVRFIEtFW/;
    const files = ['data-directory.tar.gz', 'cluster.snapshot.gz', 'objects.json.gz'];
    expect(files.filter((name) => key.test(unpacked(name).toString('latin1')))).toEqual([]);
  });

  test('a data directory opens with all its objects', async () => {
    await using directory = await temporaryDirectory();
    execFileSync('tar', ['-xzf', archive, '--no-same-owner', '-C', directory.path]);
    await recoverState({ note: () => undefined, world: realWorld, dataDirectory: join(directory.path, 'store') });
    // Without this file, the server creates a new CA in place of the one that the fixture lacks.
    rmSync(join(directory.path, 'server.json'));
    await expectAllObjects(directory.path);
  });

  test('a snapshot is restored with all its objects', async () => {
    await using directory = await temporaryDirectory();
    const snapshot = join(directory.path, 'cluster.snapshot');
    writeFileSync(snapshot, unpacked('cluster.snapshot.gz'));
    const member = { name: 'server-1', peerAddress: '', apiAddress: '', gatewayAddress: '' };
    await restoreState({
      note: () => undefined,
      world: realWorld,
      snapshot,
      dataDirectory: join(directory.path, 'store'),
      member,
    });
    await expectAllObjects(directory.path);
  });
}

function pluralOf(kind: string): string {
  return kind
    .toLowerCase()
    .replace(/(?<!a)y$/, 'ie')
    .replace(/(s|ch)$/, '$1e')
    .concat('s');
}

function pathOf({ apiVersion, kind, metadata: { name, namespace } }: ReleasedObject): string {
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`;
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}${scope}/${pluralOf(kind)}/${name}`;
}
