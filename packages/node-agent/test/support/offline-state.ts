import type { PersistentVolumeSpec, Pod, PodSpec } from '@berth/api';
import type { PolicySectionEntry } from '@berth/api/network-policy';
import type { CheckpointKind, StoredEntry } from '../../src/session/checkpoint.ts';
import { aPod } from './fake-node.ts';

export function entry(kind: CheckpointKind, key: string, object: unknown): StoredEntry {
  return { kind, key, bytes: Buffer.from(JSON.stringify(object)) };
}

/** The pod `u1` of a controller of this kind. */
export function podOf(kind: string, spec: Partial<PodSpec> = {}, metadata: Partial<Pod['metadata']> = {}): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind, name: 'web', uid: 'owner', controller: true }];
  return aPod(spec, { ownerReferences, ...metadata });
}

export const withClaim: Partial<PodSpec> = { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] };

export function localVolume(node = 'n1'): PersistentVolumeSpec {
  return { csi: { driver: 'folder.berth.dev', volumeHandle: 'pvc-1', volumeAttributes: { node } } };
}

/** The claim `data` and its volume. */
export function claimEntries(spec: PersistentVolumeSpec, ofVolume: object = {}, ofClaim: object = {}): StoredEntry[] {
  const claim = { metadata: { name: 'data', namespace: 'default', annotations: ofClaim }, spec: { volumeName: 'v' } };
  return [
    entry('config', 'PersistentVolumeClaim/default/data', claim),
    entry('config', 'PersistentVolume//v', { metadata: { name: 'v', annotations: ofVolume }, spec }),
  ];
}

export const somePolicies: Readonly<Record<string, PolicySectionEntry>> = {
  mode: { kind: 'mode', mode: 'enforce' },
  u1: { kind: 'pod', uid: 'u1', address: '10.244.0.2', ingress: ['rules'], egress: [] },
  job: { kind: 'pod', uid: 'job', address: '', ingress: [], egress: [] },
  rules: { kind: 'rules', rules: [{ peers: [{ kind: 'group', group: 'g' }] }] },
  peers: { kind: 'peers', group: 'g', family: 'IPv4', addresses: ['10.244.1.2'] },
};
