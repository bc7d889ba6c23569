import { formatTime, resources } from '@berth/api';
import {
  lastBackupOf,
  restoredAnnotation,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoringAnnotation,
} from '@berth/api/backup';
import { describe, expect, test } from 'vitest';
import { planRestore } from '../../src/restore/restore-steps.ts';
import { deleted, GivenCluster, type GivenVolume, moveIn, type Parts, unowned } from '../support/given-cluster.ts';

interface GivenMember extends GivenVolume {
  /** The ID of the source that the volume is locked for, or that the claim asks for. This restore has `own`. */
  readonly lock?: string;
  readonly request?: string | null;
  readonly isRestored?: boolean;
  readonly replaces?: string;
  readonly source?: string;
  /** Fields of its entry in the status. */
  readonly state?: object;
}

interface Given extends Parts {
  readonly data?: GivenMember;
  readonly wal?: GivenMember;
  /** A pod that uses `data`. */
  readonly pod?: Parts;
}

const names = ['data', 'wal'] as const;
const texts = { target: '', backup: '', backupUid: '', namespace: '', snapshot: '', directory: '', signature: '' };
const backupTime = '2023-11-01T00:00:00Z';

/** The result of one plan for a Restore of two claims. Unless it is new, their files are staged. */
function planned(phase: string | undefined, given: Given) {
  const cluster = new GivenCluster();
  cluster.create('nodes', {
    metadata: { name: 'unreachable' },
    spec: {},
    status: { conditions: [{ type: 'Ready', status: 'Unknown' }] },
  });
  const claims = names.map((name) => {
    const { isRestored, lock, replaces = name, request = 'own', source, ...volume } = given[name] ?? {};
    const sourceOf = (id: string) => JSON.stringify({ ...texts, backupTime, bytes: 1, id, replaces });
    cluster.addVolume(name, {
      annotations: {
        ...(lock && { [restoringAnnotation]: sourceOf(lock) }),
        ...(isRestored && { [restoredAnnotation]: 'own' }),
      },
      claim: { metadata: { annotations: request === null ? {} : { [restoreFromAnnotation]: sourceOf(request) } } },
      ...volume,
    });
    return { name, source: source ?? sourceOf('own') };
  });
  if (given.pod !== undefined) cluster.addPod('db', given.pod, ['data']);
  const states = names.map((name) => ({
    name,
    nodeName: 'a',
    directory: name,
    step: 'Staged',
    attempt: 1,
    ...given[name]?.state,
  }));
  cluster.create(resources.restores.resource, {
    metadata: { namespace: 'default', name: 'r', uid: 'r', finalizers: ['kept'], ...given.metadata },
    spec: { claims },
    status: phase && { phase, claims: states, ...given.status },
  });
  const restore = () => cluster.of(resources.restores).get('default/r') ?? expect.unreachable();
  const plan = planRestore(restore(), cluster, cluster.now);
  cluster.apply(plan);
  const onClaim = cluster.get('persistentvolumeclaims', 'default/data')?.metadata.annotations;
  const idOf = (source = '{}'): unknown => JSON.parse(source).id;
  return {
    ...restore().status,
    steps: restore().status?.claims?.map(({ step }) => step),
    locks: names.map((name) => idOf(cluster.volume(name)?.metadata.annotations?.[restoringAnnotation])),
    request: idOf(onClaim?.[restoreFromAnnotation]),
    error: onClaim?.[restoreErrorAnnotation],
    lastBackupTime: lastBackupOf({ metadata: { annotations: onClaim ?? {} } })?.time,
    nodeName: cluster.volume()?.spec?.csi?.volumeAttributes?.['node'],
    stopsPod: plan.writes.some(({ kind }) => kind === 'delete'),
    requeueAfterMs: plan.requeueAfterMs,
  };
}

function rules(phase: string | undefined, rows: readonly (readonly [string, Given, object])[]): void {
  for (const [rule, given, expected] of rows) test(rule, () => expect(planned(phase, given)).toMatchObject(expected));
}

const locked = { lock: 'own' };
const bothLocked = { data: locked, wal: locked };
const at = (step: string, state: object = {}): GivenMember => ({ ...locked, state: { step, ...state } });
const started = { status: { containerStatuses: [{ containerID: '1' }, {}] } };
const aborts = (why: string) => ({ phase: 'Aborting', message: expect.stringContaining(why) });

describe('a new restore', () => {
  const metadata = { generateName: 'annotated-' };
  const standby = { nodeName: 'b', spare: 'spare', removedNode: 'removed', complete: { directory: 'copy' } };
  const failingOver = {
    nodeName: 'removed',
    copies: { standby },
    claim: { metadata: { annotations: { 'berth.dev/standby-interval': '1m' } } },
  };
  rules(undefined, [
    ['stages its files first', {}, { phase: 'Staging' }],
    ['keeps data that it was not asked to replace', { data: { replaces: '' } }, aborts('it already has a volume')],
    ['rejects a source that cannot be read', { data: { source: '{}' } }, aborts('claim data cannot be restored')],
    ['ends if it is deleted', { metadata: deleted }, aborts('cancelled')],
    ['deletes no pod that would not be created again', { pod: { metadata: unowned } }, aborts('has no controller')],
    ['ignores a finished pod', { pod: { metadata: unowned, status: { phase: 'Succeeded' } } }, { phase: 'Staging' }],
    [
      'lets an unmanaged pod wait for a locked volume',
      { data: locked, pod: { metadata: unowned } },
      { phase: 'Staging' },
    ],
    [
      'keeps an unmanaged pod that runs on a locked volume',
      { data: locked, pod: { metadata: unowned, ...started } },
      aborts('has no controller'),
    ],
    ['cannot be cancelled if all volumes wait for it', { ...bothLocked, metadata: deleted }, { phase: 'Committing' }],
    ['waits for the failover of a later claim', { wal: failingOver }, { steps: undefined }],
    ['waits for a failover', { data: failingOver }, { steps: undefined, requeueAfterMs: 2_000 }],
    [
      'does not wait for a failover that nobody has requested',
      { data: { ...failingOver, copies: { standby: { ...standby, removedNode: undefined } } } },
      { phase: 'Staging', steps: ['Staging', 'Staging'] },
    ],
    [
      'does not wait for a failover if all volumes wait for it',
      { data: { ...failingOver, ...locked }, wal: locked },
      { phase: 'Committing' },
    ],
    ['records the pods of a volume that it replaces', { ...bothLocked, pod: {} }, { podUids: ['db'] }],
    [
      'of annotations does not repeat a withdrawn request',
      { metadata, data: { request: null } },
      { request: undefined },
    ],
    [
      'of annotations keeps the backup of a waiting volume',
      { metadata, data: { ...locked, request: null }, wal: locked },
      { request: 'own' },
    ],
    [
      'of annotations leaves a newer request',
      { metadata, data: { ...locked, request: 'newer' }, wal: locked },
      { request: 'newer' },
    ],
  ]);

  test.each<Given>([{ data: { ...locked, replaces: '' }, pod: {} }, { pod: { metadata: unowned } }])(
    'records neither the pods of a new volume nor unmanaged ones: %j',
    (given) => expect(planned(undefined, { ...bothLocked, ...given }).podUids).toBeUndefined(),
  );

  test('records which volumes were locked before it, and remembers that after a move', () => {
    const wasLocked = (...given: Parameters<typeof planned>) => planned(...given).claims?.map((each) => each.wasLocked);
    expect(wasLocked(undefined, { data: { lock: 'earlier' } })).toEqual([true, undefined]);
    const moved = { data: at('Staged', { nodeName: 'b', wasLocked: true }), wal: at('Staged', { nodeName: 'b' }) };
    expect(wasLocked('Staging', moved)).toEqual([true, undefined]);
  });
});

describe('a staging restore', () => {
  const restored = { isRestored: true, request: null };
  rules('Staging', [
    [
      'commits if an earlier leader has begun to',
      { data: restored, wal: locked },
      { phase: 'Committing', steps: ['Committed', 'Staged'] },
    ],
    [
      'does not commit before the other volumes are locked',
      { data: restored },
      { phase: 'Staging', locks: [undefined, 'own'] },
    ],
    [
      'completes if an earlier leader has replaced all data',
      { data: restored, wal: restored },
      { phase: 'Committing' },
    ],
    [
      'gives way to a move that would wait for its lock',
      { data: locked, wal: { copies: moveIn('Stopping') } },
      aborts('is moving'),
    ],
  ]);

  test('waits for an unreachable node until its task fails, and names the node and the remedy meanwhile', () => {
    expect(planned('Staging', { data: { nodeName: 'unreachable' } })).toMatchObject({
      phase: 'Staging',
      message: expect.stringMatching(
        /^data: waiting for node unreachable, .* run "berth node remove unreachable".* \| wal: the files are on node a$/,
      ),
    });
  });
});

describe('a committing restore', () => {
  const failed = (agoMs: number) => at('Failed', { failedAt: formatTime(1_700_000_000_000 - agoMs) });
  const placed = { ...at('Staged', { nodeName: 'b', directory: 'data-restored-r' }), nodeName: 'removed' };
  const staged = ['Staged', 'Staged'];
  rules('Committing', [
    [
      'replaces the data of locked volumes',
      bothLocked,
      { steps: ['Committing', 'Committing'], requeueAfterMs: undefined },
    ],
    [
      'recognizes its lock by the ID, although the text differs',
      {
        ...bothLocked,
        data: { ...locked, source: JSON.stringify({ id: 'own', replaces: 'data', bytes: 1, ...texts }) },
      },
      { steps: ['Committing', 'Committing'] },
    ],
    ['first locks a volume that has lost its lock', { data: locked }, { locks: ['own', 'own'], steps: staged }],
    ['first stops a pod with a started container', { ...bothLocked, pod: started }, { stopsPod: true, steps: staged }],
    [
      'first stops a pod with a started init container',
      { ...bothLocked, pod: { status: { initContainerStatuses: [{ containerID: '1' }] } } },
      { stopsPod: true, steps: staged },
    ],
    [
      'leaves a pod that waits for the volume',
      { ...bothLocked, pod: { status: { containerStatuses: [{}] } } },
      { stopsPod: false },
    ],
    [
      'changes nothing until all files are staged',
      { data: locked, wal: at('Staging'), pod: started },
      { stopsPod: false, steps: ['Staged', 'Staging'] },
    ],
    [
      'changes nothing while a volume moves',
      { data: locked, wal: { ...locked, copies: moveIn('Stopping') } },
      { steps: staged },
    ],
    [
      'pauses after a failure',
      { data: locked, wal: failed(9_000) },
      { steps: ['Staged', 'Failed'], requeueAfterMs: 1_000 },
    ],
    [
      'retries the earlier of two failures first',
      { data: failed(2_000), wal: failed(9_000) },
      { requeueAfterMs: 1_000 },
    ],
    ['stages again after the pause', { data: locked, wal: failed(10_000) }, { steps: ['Staged', 'Staging'] }],
    ['switches the volume of a removed node', { data: placed, wal: locked }, { nodeName: 'b' }],
    ['switches no volume until all files are staged', { data: placed, wal: at('Staging') }, { nodeName: 'removed' }],
    [
      'leaves a claim that was created again, and fails',
      { data: { replaces: 'earlier' }, wal: at('Committed') },
      { phase: 'Failed', locks: [undefined, undefined] },
    ],
    [
      'does not lock a restored volume again',
      { data: { isRestored: true }, wal: locked },
      { locks: [undefined, 'own'], steps: ['Committed', 'Committing'] },
    ],
    [
      'restores a volume that waits for the same source again',
      { data: { ...locked, isRestored: true }, wal: locked },
      { steps: ['Committing', 'Committing'] },
    ],
  ]);
});

describe('a completing restore', () => {
  const done = at('Committed');
  const later = '2023-11-02T00:00:00Z';
  const claim = { metadata: { annotations: { 'berth.dev/last-backup-time': later } } };
  rules('Committing', [
    ['records its backup on a claim that has none', { data: done, wal: done }, { lastBackupTime: backupTime }],
    ['keeps the record of a later backup', { data: { ...done, claim }, wal: done }, { lastBackupTime: later }],
  ]);
});

describe('an aborting restore', () => {
  const foreign = { ...locked, spec: { claimRef: { namespace: 'other', name: 'data' } } };
  const status = { message: 'the disk is full' };
  rules('Aborting', [
    [
      'leaves a lock that was there before',
      { data: at('Staged', { wasLocked: true }), wal: locked },
      { locks: ['own', undefined] },
    ],
    [
      'leaves the locks of other namespaces and sources',
      { data: foreign, wal: { lock: 'newer' } },
      { locks: ['own', 'newer'] },
    ],
    ['waits until its files are removed', { data: at('Discarding') }, { phase: 'Aborting' }],
    [
      'reports its error on a claim without a request',
      { status, data: { request: null } },
      { phase: 'Failed', error: status.message, lastBackupTime: undefined },
    ],
    ['leaves a newer request', { status, data: { request: 'newer' } }, { request: 'newer', error: undefined }],
    [
      'reports no error after a cancellation',
      { status: { ...status, reason: 'Cancelled' } },
      { request: undefined, error: undefined },
    ],
    [
      'reports no error after a cancellation by a leader of 0.3.0',
      { status: { message: 'no data was changed, because the restore was cancelled' } },
      { request: undefined, error: undefined },
    ],
  ]);
});

describe('a restore of a volume with an adopted directory', () => {
  const adopted = { 'folder.berth.dev/history': JSON.stringify({ generation: 1, isCopy: false }) };
  const wal = at('Committed');
  rules('Committing', [
    [
      'fails if the adoption has ended it for one claim',
      { data: { ...wal, annotations: { ...adopted, [restoredAnnotation]: 'own' } }, wal },
      {
        phase: 'Failed',
        message: 'claim data keeps its adopted directory; the data of claim wal is restored',
        lastBackupTime: undefined,
      },
    ],
    ['completes if the adoption was earlier', { data: { ...wal, annotations: adopted }, wal }, { phase: 'Completed' }],
  ]);
});

test('files that were staged for another directory of the same node are staged again', () => {
  const { claims } = planned('Staging', { data: { state: { directory: 'earlier' } } });
  expect(claims?.[0]).toMatchObject({ step: 'Staging', attempt: 2 });
});
