import { FieldErrorList, minimumVersion, resources } from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import type { AdmissionRequest } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { commonFeatures, featureAdmission } from '../src/upgrade/server-features.ts';

const addresses = { apiAddress: '', gatewayAddress: '', peerAddress: '' };
const members = ['s1', 's2'].map((name) => ({ ...addresses, name, memberId: name, role: 'voter' as const }));
const downgrade = { build: { version: minimumVersion } };

test.each<[string, string, object, readonly string[]]>([
  ['is upgraded', releaseVersion, {}, ['sealedNamespaces', 'importReleases']],
  ['has the previous release', minimumVersion, {}, ['sealedNamespaces']],
  ['is too old', '0.5.0', {}, []],
  ['may roll back', releaseVersion, { active: ['server/s2'], from: [minimumVersion] }, ['sealedNamespaces']],
  ['is being downgraded', releaseVersion, { ...downgrade, active: ['server/s2'] }, ['sealedNamespaces']],
  ['waits for its downgrade', releaseVersion, { ...downgrade, waiting: ['server/s2'] }, ['sealedNamespaces']],
  [
    'is no longer downgraded',
    releaseVersion,
    { ...downgrade, waiting: ['server/s2'], phase: 'cancelled' },
    ['sealedNamespaces', 'importReleases'],
  ],
])('the features of a cluster whose other server %s', async (_state, version, changes, expected) => {
  await using store = memoryStore(realWorld, { members });
  const upgrade = { phase: 'running', build: { version: releaseVersion }, active: [], waiting: [], ...changes };
  const values = {
    '/berth/servers/s2': { name: 's2', build: { version } },
    '/berth/servers/removed': { name: 'removed', build: { version: '0.1.0' } },
    '/berth/upgrade/state': { upgrade },
  };
  for (const [key, value] of Object.entries(values))
    await store.txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from(JSON.stringify(value)) }] });
  const common = await commonFeatures(store, 's1', realWorld);
  expect(['sealedNamespaces', 'importReleases'].filter((name) => common.includes(name))).toEqual(expected);

  const errors = new FieldErrorList();
  const request = { kind: resources.stackReleases } as unknown as AdmissionRequest;
  const release = {
    apiVersion: 'berth.dev/v1',
    kind: 'StackRelease',
    metadata: {},
    spec: {},
    status: { importedClaim: 'data' },
  };
  await featureAdmission(store, 's1', realWorld).admit?.(release, request, errors);
  expect(errors.errors).toHaveLength(expected.includes('importReleases') ? 0 : 1);
});
