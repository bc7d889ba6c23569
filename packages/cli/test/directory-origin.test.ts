import { buildVersionAnnotation, localVolumeDriver } from '@berth/api';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { adoptDirectory } from '../src/volume/volume-adoption.ts';
import { listVolumes } from '../src/volume/volume-list.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const [own, other] = ['00421c4b-f5a1-4539-a9f6-f4f198c2625a', '96eab256-7dd3-4c4b-bc58-b79933d4f2b5'];

/** The claim shop/data has a volume, and node n1 has an orphan that a claim of that name has used. */
function clusterWith(directory: string, volumeName: string) {
  const claim = { metadata: { namespace: 'shop', name: 'data', uid: own }, spec: { volumeName } };
  const node = { metadata: { name: 'n1', annotations: { [buildVersionAnnotation]: '0.6.0' } } };
  const volumeAt = (volumeHandle: string) => ({
    metadata: { name: volumeName },
    spec: { csi: { driver: localVolumeDriver, volumeHandle, volumeAttributes: { node: 'n1' } } },
  });
  const responses: Record<string, object> = {
    '/api/v1/nodes': { items: [node] },
    '/api/v1/nodes/n1': node,
    '/api/v1/nodes/n1/proxy/volumes': [{ directory, claim: 'shop/data' }],
    '/api/v1/persistentvolumes': { items: [volumeAt(volumeName)] },
    [`/api/v1/persistentvolumes/${volumeName}`]: volumeAt(directory),
    '/api/v1/persistentvolumeclaims': { items: [claim] },
    '/api/v1/namespaces/shop/persistentvolumeclaims/data': claim,
  };
  return { json: async ({ path }: { path: string }) => responses[path] };
}

test.each([
  ['another claim', `pvc-${other}`, `pvc-${own}`, true],
  ['the standby copy of another claim', `pvc-${other}-standby-1`, `pvc-${own}`, true],
  ['the claim itself', `pvc-${own}-moved-1`, 'adopted-1', false],
  ['the retained volume that the claim now has', `pvc-${other}-moved-1`, `pvc-${other}`, false],
  ['an unknown claim', 'adopted-1-moved-1', `pvc-${own}`, false],
])('the list and the adoption of a directory that was made for %s', async (_, directory, volumeName, warns) => {
  const terminal = recordingTerminal();
  const context = { client: clusterWith(directory, volumeName), terminal, world: realWorld } as never;
  await listVolumes(context, {});
  const row = terminal.take().out.find((line) => line.startsWith(directory));
  expect(row?.endsWith('made for another claim of this name')).toBe(warns);
  expect(await adoptDirectory(context, directory, { node: 'n1', allowIncomplete: false, replace: true })).toBe(0);
  const warning = expect.stringContaining(`was made for another claim (UID ${other}) than the present shop/data`);
  expect(terminal.take().err).toEqual(warns ? [warning] : []);
});
