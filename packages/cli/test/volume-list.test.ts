import { localVolumeDriver } from '@berth/api';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { listVolumes } from '../src/volume/volume-list.ts';
import { recordingTerminal } from './cluster-fixture.ts';

test.each([
  [undefined, 'Bound'],
  ['2026-01-01T00:00:00Z', 'Terminating'],
])('a claim with the deletion time %s is listed as %s', async (deletionTimestamp, status) => {
  const metadata = { namespace: 'shop', name: 'data', uid: 'u', deletionTimestamp };
  const spec = { claimRef: metadata, csi: { driver: localVolumeDriver, volumeHandle: 'd' } };
  const lists: Record<string, object[]> = {
    '/api/v1/persistentvolumes': [{ metadata: {}, spec, status: { phase: 'Bound' } }],
    '/api/v1/persistentvolumeclaims': [{ metadata }],
  };
  const client = { json: async ({ path }: { path: string }) => ({ items: lists[path] ?? [] }) };
  const terminal = recordingTerminal();
  await listVolumes({ client, terminal, world: realWorld } as never, {});
  expect(terminal.take().out[1]).toMatch(new RegExp(`^shop/data .* ${status}$`));
});
