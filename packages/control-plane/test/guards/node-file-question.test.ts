import { Readable } from 'node:stream';
import { localVolumeDriver, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { nodeFileQuestion } from '../../src/rest/connections/node-file-question.ts';

const claimOf = (namespace: string, name: string, volumeName: string) => ({
  metadata: { namespace, name },
  spec: { volumeName },
});
const volumeOf = (name: string, namespace: string) => ({
  metadata: { name },
  spec: {
    claimRef: { namespace, name: 'data' },
    csi: { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: 'n1' } },
  },
});
const podOf = (namespace: string) => ({
  metadata: { namespace, name: 'web', uid: `${namespace}-web` },
  spec: {
    nodeName: 'n1',
    containers: [{ name: 'web', volumeMounts: [{ name: 'conf', mountPath: '/conf' }] }],
    volumes: [
      { name: 'conf', hostPath: { path: `/srv/${namespace}` } },
      { name: 'shared', persistentVolumeClaim: { claimName: `${namespace}-nfs` } },
    ],
  },
  status: { phase: 'Running' },
});
const objects = new Map<unknown, readonly { readonly metadata: { name: string; namespace?: string } }[]>([
  [
    resources.persistentVolumeClaims,
    [claimOf('team', 'data', 'v1'), claimOf('team', 'second', 'v1'), claimOf('late', 'data', 'v2')],
  ],
  [resources.persistentVolumes, [volumeOf('v1', 'team'), volumeOf('v2', 'others')]],
  [resources.pods, [podOf('team'), podOf('others')]],
]);

/** Admission allows the host paths below `/allowed`. */
function ask(body: object, { namespace = 'team', name = 'n1' } = {}) {
  const of = (kind: unknown) => {
    const all = objects.get(kind) ?? [];
    return {
      get: (key: string) =>
        all.find(({ metadata }) => [metadata.namespace ?? [], metadata.name].flat().join('/') === key),
      list: (own: string) => all.filter(({ metadata }) => metadata.namespace === own),
      by: () => [],
    };
  };
  const create = async (_kind: unknown, _namespace: string, pod: object) => {
    if (!JSON.stringify(pod).includes('"/allowed')) throw new Error('refused');
  };
  const server = { cache: { of }, registry: { create } } as never;
  const text = JSON.stringify({ names: ['a'], ...body });
  return nodeFileQuestion(server, { name, namespace }, Readable.from([Buffer.from(text)]));
}

test.each([
  [{ claim: 'data' }, { directory: 'v1' }],
  [{ claim: 'team-nfs' }, { podUid: 'team-web', volume: 'shared' }],
  [{ hostPath: '/srv/team' }, { hostPath: '/srv/team' }],
  [{ hostPath: '/allowed/conf' }, { hostPath: '/allowed/conf' }],
  [{ claim: 'data', place: { hostPath: '/srv/others' } }, { directory: 'v1' }],
])('a team can ask about %j', async (body, place) => {
  expect(await ask(body)).toEqual({ place, subPath: '', names: ['a'] });
});

test.each([
  ['a claim that names the volume of another namespace', { claim: 'data' }, { namespace: 'late' }],
  ['a claim that names the volume of another claim', { claim: 'second' }, {}],
  ['a claim that only another namespace mounts', { claim: 'others-nfs' }, {}],
  ['a volume on another node', { claim: 'data' }, { name: 'n2' }],
  ['a volume that no pod on that node mounts', { claim: 'team-nfs' }, { name: 'n2' }],
])('no agent is asked about %s', async (_title, body, route) => {
  expect(await ask(body, route)).toBeUndefined();
});

test.each([
  [{ hostPath: '/srv/others' }, 'may not mount /srv/others'],
  [{ hostPath: '/srv' }, 'may not mount /srv'],
  [{ hostPath: '/srv/team/../others' }, 'may not mount'],
  [{ hostPath: 'srv/team' }, 'hostPath: must be an absolute path'],
  [{ claim: 'data', subPath: '../v2' }, 'subPath: must be a relative path'],
  [{ claim: 'data', names: ['a/../../v2/a'] }, 'names: must be'],
  [{ claim: 'data', names: ['/a'] }, 'names: must be'],
  [{ hostPath: '/srv/team', names: ['', 'others/a'] }, 'names: must be'],
])('%j is refused', async (body, message) => {
  await expect(ask(body)).rejects.toThrow(message);
});

test('a path that a pod mounts on one node is not allowed on another', async () => {
  await expect(ask({ hostPath: '/srv/team' }, { name: 'n2' })).rejects.toThrow('may not mount /srv/team');
});
