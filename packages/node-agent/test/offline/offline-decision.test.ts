import type { Pod, PodSpec } from '@berth/api';
import type { PolicySectionEntry } from '@berth/api/network-policy';
import { expect, test } from 'vitest';
import { decodeGeneration, encodeGeneration, type Generation, type PodRecord } from '../../src/offline/generation.ts';
import { decideStart, mayBeStricter, type Omission } from '../../src/offline/start-decision.ts';
import type { StoredEntry } from '../../src/session/checkpoint.ts';
import { aPod, scope } from '../support/fake-node.ts';
import { claimEntries, entry, localVolume, podOf, somePolicies, withClaim } from '../support/offline-state.ts';

const address = '10.244.0.2';

function generationOf(pod: Pod, configs: readonly StoredEntry[] = [], record: PodRecord = { address }): Generation {
  const entries = [entry('pods', 'u1', pod), ...configs];
  return { ...scope, contactMs: 1, offlineMs: 2, entries, pods: new Map([['u1', record]]) };
}

const replica = (spec: Partial<PodSpec> = {}) => podOf('ReplicaSet', spec);
const claiming = (...args: Parameters<typeof claimEntries>) => generationOf(replica(withClaim), claimEntries(...args));
const forever = { key: 'node.kubernetes.io/unreachable', operator: 'Exists', effect: 'NoExecute' };
const tolerating = (...tolerations: object[]) => generationOf(podOf('StatefulSet', { tolerations }));
const copies = (record: object) => ({ 'folder.berth.dev/copies': JSON.stringify(record) });
const target = { nodeName: 'n2', directory: 'pvc-2' };
const move = { phase: 'Verifying', target, attempt: { id: 'a', startedMs: 1 }, failures: 0, passes: 0 };
const certificate = { podCertificate: { signerName: 'example.com/signer', keyType: 'ED25519' } };

test.each<[string, Generation]>([
  ['of a ReplicaSet', generationOf(replica())],
  ['of a DaemonSet', generationOf(podOf('DaemonSet'))],
  ['of a StatefulSet that tolerates the loss of its node', tolerating(forever)],
  ['on the network of the host', generationOf(replica({ hostNetwork: true }), [], {})],
  ['with a local volume', claiming(localVolume())],
  ['with a disk of the node', claiming({ local: { path: '/disk' } })],
])('a pod %s starts', (_what, generation) => {
  expect(decideStart(generation).get('u1')).toMatchObject({ omission: undefined });
});

test.each<[string, Omission, Generation]>([
  ['that is being deleted', 'Terminating', generationOf(podOf('ReplicaSet', {}, { deletionTimestamp: 'now' }))],
  ['in a final phase', 'Ended', generationOf({ ...replica(), status: { phase: 'Failed' } })],
  ['whose end the node has reported', 'Ended', generationOf(replica(), [], { address, hasEnded: true })],
  ['of a Job', 'RunsToCompletion', generationOf(podOf('Job', { restartPolicy: 'OnFailure', tolerations: [forever] }))],
  ['without a controller', 'NoToleration', generationOf(aPod())],
  ['of a StatefulSet', 'NoToleration', tolerating()],
  ['that tolerates another taint', 'NoToleration', tolerating({ ...forever, key: 'other' })],
  ['whose toleration has a limit', 'NoToleration', tolerating(forever, { ...forever, tolerationSeconds: 9e5 })],
  [
    'with an NFS volume',
    'SharedVolume',
    generationOf(replica({ volumes: [{ name: 'v', nfs: { server: 's', path: '/' } }] })),
  ],
  ['with a CSI volume', 'SharedVolume', generationOf(replica({ volumes: [{ name: 'v', csi: { driver: 'd' } }] }))],
  ['with an NFS claim', 'SharedVolume', claiming({ nfs: { server: 's', path: '/' } })],
  ['with a CSI claim', 'SharedVolume', claiming({ csi: { driver: 'd', volumeHandle: 'h' } })],
  ['with an unknown claim', 'UnknownVolume', generationOf(replica(withClaim))],
  [
    'with an unknown ephemeral claim',
    'UnknownVolume',
    generationOf(replica({ volumes: [{ name: 'v', ephemeral: {} }] })),
  ],
  ['whose volume is on another node', 'UnknownVolume', claiming(localVolume('n2'))],
  [
    'whose volume has a standby copy',
    'StandbyCopy',
    claiming(localVolume(), copies({ standby: { nodeName: 'n2', spare: 's' } })),
  ],
  ['whose claim asks for one', 'StandbyCopy', claiming(localVolume(), {}, { 'berth.dev/standby-interval': '5m' })],
  ['whose volume moves', 'VolumeCopied', claiming(localVolume(), copies({ move }))],
  ['whose volume was sent', 'VolumeCopied', generationOf(replica(), [], { address, wasCopied: true })],
  ['whose volume is restored', 'VolumeRestore', claiming(localVolume(), { 'berth.dev/restoring': 'backup' })],
  [
    'with a certificate',
    'PodCertificate',
    generationOf(replica({ volumes: [{ name: 'v', projected: { sources: [certificate] } }] })),
  ],
  ['without an address', 'NoAddress', generationOf(replica(), [], {})],
])('a pod %s is left out', (_what, omission, generation) => {
  expect(decideStart(generation).get('u1')?.omission).toBe(omission);
});

const { peers, u1 } = somePolicies;
test.each<[string, boolean, object]>([
  ['a new peer', false, { peers: { ...peers, addresses: ['10.244.1.2', '10.244.1.3'] } }],
  ['the end of a pod that would not start', false, { job: undefined }],
  ['a removed peer', true, { peers: { ...peers, addresses: [] } }],
  ['a removed group of peers', true, { peers: undefined }],
  ['a changed rule', true, { rules: { kind: 'rules', rules: [] } }],
  ['a further policy of the pod', true, { u1: { ...u1, egress: ['rules'] } }],
])('%s may make the policies stricter: %s', (_what, isStricter, change) => {
  const now = Object.entries({ ...somePolicies, ...change }).filter(([, value]) => value !== undefined);
  const saved = new Map(Object.entries(somePolicies));
  expect(mayBeStricter(saved, new Map(now as [string, PolicySectionEntry][]), new Set(['u1']))).toBe(isStricter);
});

test("a cluster's first policy is stricter than none", () => {
  expect(mayBeStricter(new Map(), new Map(Object.entries(somePolicies)), new Set(['u1']))).toBe(true);
});

test('a generation is read as it was written, and not at all if any byte is changed or missing', () => {
  const generation = generationOf(aPod(), [{ kind: 'network', key: 'table', bytes: Buffer.of(10, 0, 255) }]);
  const bytes = encodeGeneration(generation);
  expect(decodeGeneration(bytes)).toEqual(generation);
  for (const [at, byte] of bytes.entries()) {
    expect(() => decodeGeneration(bytes.with(at, byte ^ 1))).toThrow(/damaged|its format has the version/);
    expect(() => decodeGeneration(bytes.subarray(0, at))).toThrow();
  }
});
