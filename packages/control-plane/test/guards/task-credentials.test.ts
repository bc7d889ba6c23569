import { localVolumeDriver, nodeTaskPath } from '@berth/api';
import { localRestoreSource, restoringAnnotation } from '@berth/api/backup';
import { volumeCopiesAnnotation, withCloneRecord } from '@berth/api/volume-copy';
import { snapshotFiles } from '@berth/controllers';
import { fastify } from 'fastify';
import { describe, expect, test } from 'vitest';
import type { BackupContext } from '../../src/backup/backup-context.ts';
import { nodeTaskRoute, taskWithCredentials } from '../../src/backup/task-credentials.ts';
import { type GivenObjects, givenCache } from './given-cache.ts';

const named = (name: string) => ({ namespace: 'shop', name, uid: name });
const target = (spec: object = {}) => ({
  backupTargets: [{ metadata: { name: 'default' }, spec: { url: '/backups', ...spec } }],
});

function volume(spec: object = {}, annotations: object = {}): GivenObjects {
  const csi = { driver: localVolumeDriver, volumeHandle: 'pv', volumeAttributes: { node: 'n1' } };
  return {
    persistentVolumes: [{ metadata: { name: 'pv', annotations }, spec: { csi, claimRef: named('data'), ...spec } }],
  };
}

/** The claim shop/data has the directory `pv` on node n1. The cache has `changes` only after it has caught up. */
function contextWith(changes: GivenObjects): BackupContext {
  const objects: GivenObjects = {
    ...target(),
    ...volume(),
    nodes: [{ metadata: { name: 'n1' } }],
    namespaces: [{ metadata: { name: 'shop', uid: 'shop' } }],
    persistentVolumeClaims: [{ metadata: named('data'), spec: { volumeName: 'pv' }, status: { phase: 'Bound' } }],
  };
  return {
    dependencies: {
      registry: { create: () => Promise.reject(new Error('denied')) },
      cache: givenCache(objects),
      catchUp: async () => Object.assign(objects, changes),
    },
    open: () => ({
      nodeAccess: (namespace: string) => ({ password: `password of ${namespace}` }),
      signature: (_source: unknown, namespaceUid: string, claim: string) => `${namespaceUid}/${claim}`,
    }),
  } as unknown as BackupContext;
}

function answer(objects: GivenObjects, nodeName: string, id: string): Promise<string> {
  return taskWithCredentials(contextWith(objects), nodeName, id).then(
    (task) => ('repository' in task ? task.repository.password : 'no credentials'),
    (error: Error) => error.message,
  );
}

describe('a backup task', () => {
  const id = 'b-1-backup-data';

  function backup(changes: object = {}, step = 'Copying'): GivenObjects {
    const own = { namespace: 'shop', claim: 'data', claimUid: 'data', node: 'n1', directory: 'pv', state: 'Copying' };
    const other = { ...own, claimUid: 'other', state: 'Pending' };
    const volumes = [
      { ...other, namespace: 'bank' },
      { ...other, claim: 'wal' },
      { ...own, ...changes },
    ];
    const status = { phase: 'Running', step, attempts: 1, volumes };
    return { backups: [{ metadata: named('b'), spec: { target: 'default' }, status }] };
  }

  test.each<[string, GivenObjects, string]>([
    ['the directory of its claim', {}, 'password of shop'],
    ['another directory', backup({ directory: 'other' }), 'was moved, restored or deleted'],
    ['a claim of another namespace', backup({ namespace: 'bank' }), 'has no current task'],
    ['another node', backup({ node: 'n2' }), 'has no current task'],
    ['an earlier attempt', backup({ repeats: 1 }), 'has no current task'],
    ['a read-only target', target({ readOnly: true }), 'is read-only'],
    ['the target of another namespace', target({ namespaces: ['bank'] }), 'may not use the backup target'],
  ])('for %s', async (_what, changes, expected) => {
    expect(await answer({ ...backup(), ...changes }, 'n1', id)).toContain(expected);
  });

  test.each([
    [['/srv/data', '/etc'], ['/etc']],
    [['/srv/data'], []],
  ])('with the host paths %j lacks those that admission denies', async (hostPaths, denied) => {
    const context = contextWith(backup({ hostPaths }));
    const create = async (...call: unknown[]) =>
      JSON.stringify(call[2]).includes('/etc') && Promise.reject(new Error('no'));
    Object.assign(context.dependencies.registry, { create });
    const refused = denied.map((path) => ({ path, reason: expect.stringContaining(`may not mount ${path}`) }));
    const { hostRules, volumes } = (await taskWithCredentials(context, 'n1', id)) as Record<string, unknown>;
    expect(volumes).toEqual([
      { claim: 'data', directory: 'pv', hostPaths: ['/srv/data'], ...(denied.length > 0 && { refused }) },
    ]);
    expect(hostRules).toHaveProperty('targets', ['/backups']);
  });

  test('names its owner only if it writes files on the node', async () => {
    const verifying = contextWith(backup({ state: 'Verifying', snapshot: 's' }, 'VerifyingVolumes'));
    expect(await taskWithCredentials(verifying, 'n1', 'b-1-verify-data')).toHaveProperty('owner.namespace', 'shop');
    expect(await taskWithCredentials(contextWith(backup()), 'n1', id)).not.toHaveProperty('owner');
  });

  test('verifies a copy although its claim is gone', async () => {
    const objects = { ...backup({ state: 'Verifying' }, 'VerifyingVolumes'), persistentVolumeClaims: [] };
    expect(await answer(objects, 'n1', 'b-1-verify-data')).toBe('password of shop');
  });

  test.each([
    [{ user: 'system:node:n1', groups: ['system:nodes'] }, 'password of shop'],
    [{ user: 'n1', groups: ['system:masters'] }, 'Unauthorized'],
    [undefined, 'Unauthorized'],
  ])('is served only to a node: %j', async (requester, expected) => {
    await using app = fastify();
    nodeTaskRoute(app, contextWith(backup()), async () => requester);
    expect((await app.inject(nodeTaskPath + id)).body).toContain(expected);
  });
});

describe('a restore task', () => {
  const steps = { stage: 'Staging', commit: 'Committing', discard: 'Discarding' };
  const texts = { backup: '', backupUid: '', snapshot: '', directory: '', replaces: '' };
  const sourceOf = (id: string, signature = 'shop/data') =>
    JSON.stringify({ ...texts, target: 'default', namespace: 'origin', bytes: 1, id, signature });
  const locked = (id: string, more: object = {}) => volume({}, { [restoringAnnotation]: sourceOf(id), ...more });
  const move = { phase: 'Stopping', target: { nodeName: 'n2', directory: 'moved' }, attempt: {} };
  const replacement = { nodeName: 'n2', directory: 'pv-restored-r' };
  type Given = GivenObjects & { readonly nodeName?: string; readonly directory?: string; readonly signature?: string };

  test.each<[keyof typeof steps, string, Given, string]>([
    ['stage', 'a signed source', {}, 'password of origin'],
    ['stage', 'the source of another claim', { signature: 'bank/data' }, 'was not issued for this claim'],
    ['stage', 'an unsigned source', { signature: '' }, 'was not issued for this claim'],
    ['stage', 'a deleted claim', { persistentVolumeClaims: [] }, 'has no volume'],
    ['stage', 'the volume of another claim', volume({ claimRef: named('other') }), 'has no volume'],
    ['stage', 'a volume that is not local', volume({ csi: {} }), 'was moved'],
    ['stage', 'another node', { nodeName: 'n2' }, 'was moved'],
    ['stage', 'a replacement while the node exists', replacement, 'was moved'],
    ['stage', 'a replacement on the same node', { ...replacement, nodeName: 'n1' }, 'password of origin'],
    ['stage', 'a replacement after the node was removed', { ...replacement, nodes: [] }, 'password of origin'],
    [
      'commit',
      'a replacement that the volume does not use',
      { ...replacement, ...locked('own'), nodes: [] },
      'was moved',
    ],
    ['commit', 'its own lock', locked('own'), 'no credentials'],
    ['commit', 'the lock of another restore', locked('other'), 'is not locked for this restore'],
    ['commit', 'a moving volume', locked('own', { [volumeCopiesAnnotation]: JSON.stringify({ move }) }), 'is moving'],
    ['discard', 'a replacement, also without a target', { ...replacement, backupTargets: [] }, 'no credentials'],
    ['discard', 'another directory', { directory: 'other' }, 'was moved'],
  ])('to %s with %s', async (kind, _what, { directory = 'pv', nodeName = 'n1', signature, ...objects }, expected) => {
    const claims = [
      { name: 'wal', source: sourceOf('wal', 'shop/wal') },
      { name: 'data', source: sourceOf('own', signature) },
    ];
    const states = claims.map(({ name }) => ({ name, nodeName, directory, step: steps[kind], attempt: 1 }));
    const restores = [{ metadata: named('r'), spec: { claims }, status: { phase: 'Staging', claims: states } }];
    expect(await answer({ ...objects, restores }, nodeName, `r-1-${kind}-1`)).toContain(expected);
  });

  test.each([
    ['stage', 'shop/data', 'may not mount /srv/data'],
    ['commit', '', 'was not issued for this claim'],
    ['discard', '', 'was not issued for this claim'],
  ] as const)('to %s a host directory with the signature %j is refused', async (kind, signature, expected) => {
    const hostDirectories = [{ path: '/srv/data', snapshot: '0123abcd', bytes: 1 }];
    const source = JSON.stringify({ ...JSON.parse(sourceOf('own', signature)), hostDirectories });
    const claims = [{ name: 'data', source, nodeName: 'n1', directory: 'pv', step: steps[kind], attempt: 1 }];
    const restores = [{ metadata: named('r'), spec: { claims }, status: { claims } }];
    expect(await answer({ ...locked('own'), restores }, 'n1', `r-0-${kind}-1`)).toContain(expected);
  });
});

describe('a task without a backup', () => {
  const fromSnapshot = { kind: 'snapshot', name: 's' } as const;
  const host = { hostDirectories: [{ path: '/srv/data', snapshot: '0123abcd', bytes: 0 }] };
  const part = (claim: string) => ({ claim, directory: claim });

  function snapshot({
    first = 'data',
    kind = 'clone',
    namespace = 'shop',
    nodeName = 'n1',
    parts = [] as object[],
  } = {}): GivenObjects {
    const metadata = { ...named('s'), namespace };
    const content = {
      metadata: { name: 'snapcontent-s' },
      spec: { driver: localVolumeDriver, volumeSnapshotRef: metadata },
      status: { readyToUse: true },
    };
    const task = { kind, directory: '.snapshot-s', owner: { namespace }, parts };
    return {
      snapshots: [{ metadata, spec: { source: { persistentVolumeClaimName: first } } }],
      contents: [withCloneRecord(content as never, { id: 'clone-s', nodeName, task } as never)],
    };
  }

  function restore(
    local: typeof fromSnapshot | { kind: 'upload' },
    fields: object = {},
    step = 'Staging',
  ): GivenObjects {
    const source = localRestoreSource(local, { id: 'own', replaces: 'data', ...fields });
    const own = { name: 'data', source, nodeName: 'n1', directory: 'pv-restored-r', step, attempt: 1 };
    const claims = [{ ...own, name: 'wal', source: '' }, own];
    return { restores: [{ metadata: named('r'), spec: { claims }, status: { claims } }] };
  }

  test('gets only the host paths that its snapshot has', () => {
    const cache = givenCache(snapshot({ parts: [part('wal'), { claim: 'wal', path: '/srv/data' }] }));
    const filesOf = (path: string) =>
      snapshotFiles({ ...named('s'), claim: 'data', nodeName: 'n1', paths: [path] }, cache);
    expect(filesOf('/srv/data')).toEqual({ claim: '.snapshot-s', host: { '/srv/data': '.snapshot-s-parts/1' } });
    expect(filesOf('/srv/other')).toBe('VolumeSnapshot s does not contain /srv/other');
  });

  const [stage, discard] = ['r-1-stage-local-1', 'r-1-discard-1'];
  const denied = 'may not mount /srv/data';
  test.each<[string, string, GivenObjects, string]>([
    ['a snapshot of its claim', stage, {}, '"saved":{"claim":".snapshot-s"'],
    [
      'a part of a snapshot',
      stage,
      snapshot({ first: 'wal', parts: [part('logs'), part('data')] }),
      '.snapshot-s-parts/1',
    ],
    [
      'a snapshot of another claim',
      stage,
      snapshot({ first: 'wal', parts: [{ claim: 'data', path: '/srv' }] }),
      '"message":"VolumeSnapshot s does not contain data',
    ],
    ['a snapshot in another namespace', stage, snapshot({ namespace: 'bank' }), 'does not exist in namespace shop'],
    ['a snapshot on another node', stage, snapshot({ nodeName: 'n2' }), 'berth volume move data -n shop --to n2'],
    ['a denied host path', stage, restore(fromSnapshot, host), denied],
    ['the cleanup of a denied host path', discard, restore(fromSnapshot, host, 'Discarding'), denied],
    [
      'the cleanup after a deleted snapshot',
      discard,
      { ...restore(fromSnapshot, {}, 'Discarding'), snapshots: [] },
      '"kind":"discard"',
    ],
    ['an upload', stage, restore({ kind: 'upload' }), '"owner":{"namespace":"shop"'],
    ['an upload to a host path', stage, restore({ kind: 'upload' }, host), 'cannot replace a host directory'],
    ['the capture of volumes', 'clone-s', snapshot({ parts: [part('wal')] }), '"kind":"clone"'],
    [
      'the capture of a denied host path',
      'clone-s',
      snapshot({ parts: [{ claim: 'data', path: '/srv/data' }] }),
      denied,
    ],
    ["another node's capture", 'clone-s', snapshot({ nodeName: 'n2' }), 'has no current task'],
    ['the removal of a snapshot', 'clone-s', snapshot({ kind: 'remove-snapshot' }), 'has no current task'],
  ])('for %s', async (_what, id, changes, expected) => {
    await using app = fastify();
    const context = contextWith({ ...snapshot(), ...restore(fromSnapshot), ...changes });
    nodeTaskRoute(app, context, async () => ({ user: 'system:node:n1', groups: ['system:nodes'] }));
    expect((await app.inject(nodeTaskPath + id)).body).toContain(expected);
  });
});
