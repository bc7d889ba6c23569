import { setImmediate } from 'node:timers/promises';
import { ApiError, type Pod, type PodStatus } from '@berth/api';
import { resumeFailedCondition } from '@berth/api/backup';
import { healthCheckCondition, repeatedCrashesCondition, unhealthyCondition } from '@berth/api/stack';
import { realWorld } from '@berth/world';
import { describe, expect, test } from 'vitest';
import { mergedPodStatus } from '../../src/gateway/pod-status-merge.ts';
import { PodStatusWriter } from '../../src/gateway/pod-status-writer.ts';
import { ReportCheck } from '../../src/gateway/report-check.ts';
import { givenCache } from './given-cache.ts';

const web = { namespace: 'shop', name: 'web', uid: 'web' };

describe('the check of a status', () => {
  function checked(text: string, uid = 'web', spec: object = { podCIDR: '10.244.1.0/24' }) {
    const addresses = [{ address: 'n1' }, { address: '192.0.2.1' }];
    const cache = givenCache({
      nodes: [{ metadata: { name: 'n1' }, spec, status: { addresses } }],
      pods: [{ metadata: web, spec: { nodeName: 'n1', hostNetwork: true } }],
    });
    let warnings = 0;
    const check = new ReportCheck({
      nodeName: 'n1',
      cache,
      log: { warn() {} },
      recordEvent: () => warnings++,
    } as never);
    return [check.podStatus({ ...web, uid }, Buffer.from(text)), warnings];
  }

  test('accepts only a JSON object of at most 256 KiB', () => {
    expect(checked('{}'.padEnd(256 * 1024))).toEqual([{}, 0]);
    expect(checked('{}'.padEnd(256 * 1024 + 1))).toEqual([undefined, 1]);
    for (const text of ['', '{']) expect(checked(text)).toEqual([undefined, 0]);
  });

  test('does not give the address of the node to another pod of the same name', () => {
    expect(checked('{"podIP":"192.0.2.1"}')).toEqual([{ podIP: '192.0.2.1' }, 0]);
    expect(checked('{"podIP":"192.0.2.1"}', 'earlier')).toEqual([{}, 1]);
  });

  test('accepts any IPv4 address from a node without a pod CIDR', () => {
    expect(checked('{"podIP":"10.9.9.9"}', 'web', {})).toEqual([{ podIP: '10.9.9.9' }, 0]);
    expect(checked('{"podIP":"fd00::1"}', 'web', {})).toEqual([{}, 1]);
  });
});

describe('a reported status', () => {
  const merged = (status: PodStatus, reported: PodStatus) => mergedPodStatus({ status } as Pod, reported)?.status;
  const conditions = (status: 'True' | 'False', ...types: string[]) => types.map((type) => ({ type, status }));

  test('cannot mark a pod as lost', () => {
    const failed = { phase: 'Failed', conditions: [] };
    const evicted = { ...failed, reason: 'Evicted', message: 'why' };
    expect(merged(failed, { ...evicted, reason: 'NodeLost' })).toBeUndefined();
    expect(merged(failed, evicted)).toEqual(evicted);
  });

  test('cannot change a terminal phase', () => {
    expect(merged({ phase: 'Failed' }, { phase: 'Running' })).toBeUndefined();
    expect(merged({ phase: 'Failed' }, { phase: 'Failed', reason: 'Evicted' })?.reason).toBe('Evicted');
  });

  test.each<PodStatus>([{}, { qosClass: 'Burstable', nominatedNodeName: 'n2', resourceClaimStatuses: [] }])(
    'is not written if it only lacks the fields of the server: %j',
    (fields) => expect(merged({ phase: 'Running', conditions: [], ...fields }, { phase: 'Running' })).toBeUndefined(),
  );

  test('removes only conditions that the agent owns, and duplicates none', () => {
    const stored = [
      ...conditions('True', 'Initialized', 'Ready', 'ContainersReady', 'PodReadyToStartContainers'),
      ...conditions('True', 'PodResizePending', 'PodResizeInProgress', resumeFailedCondition),
      ...conditions('True', repeatedCrashesCondition, healthCheckCondition, unhealthyCondition),
      ...conditions('True', 'PodScheduled', 'DisruptionTarget'),
    ];
    const reported = conditions('False', 'DisruptionTarget', 'Other');
    expect(merged({ conditions: stored }, { conditions: reported })?.conditions).toEqual([
      ...reported,
      ...conditions('True', 'PodScheduled'),
    ]);
  });
});

interface Given {
  readonly metadata?: object;
  readonly nodeName?: string;
  readonly report?: object;
  readonly endsSession?: boolean;
  readonly failure?: Error;
}

const deleted = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const held = { ...deleted, finalizers: ['example.com/hold'] };
const gone = { gone: true };

test.each<[string, Given, readonly string[]]>([
  ['changes the status of its own pod', { metadata: deleted }, ['status']],
  ['changes no pod of another node', { nodeName: 'n2' }, []],
  ['changes no later pod of the same name', { metadata: { uid: 'later' } }, []],
  ['changes nothing after its session has ended', { endsSession: true }, []],
  ['completes the deletion of its own pod', { report: gone, metadata: deleted }, ['delete']],
  ['starts no deletion', { report: gone }, []],
  ['deletes no pod of another node', { report: gone, metadata: deleted, nodeName: 'n2' }, []],
  ['leaves the last status for the owner of a finalizer', { report: gone, metadata: held }, ['status', 'delete']],
  ['needs no status to complete a deletion', { report: { ...gone, status: undefined }, metadata: held }, ['delete']],
  ['is dropped if the pod is gone', { failure: new ApiError('NotFound', '') }, []],
  ['is logged if it is rejected', { failure: new ApiError('Invalid', '') }, ['warning']],
  ['is logged if the store fails', { failure: Object.assign(new Error(), { reason: 'NotFound' }) }, ['warning']],
])('the report of a node %s', async (_rule, { endsSession, failure, metadata, nodeName = 'n1', report }, expected) => {
  const pod = { metadata: { ...web, ...metadata }, spec: { nodeName } };
  const session = new AbortController();
  const effects: string[] = [];
  const registry = {
    read: async () => ({ object: () => pod }),
    delete: async () => effects.push('delete'),
    async modify(_kind: unknown, _name: unknown, part: string, change: (before: object) => unknown) {
      if (failure !== undefined) throw failure;
      if (endsSession) session.abort();
      if (change(pod) !== undefined) effects.push(part);
    },
  };
  const warn = () => {
    effects.push('warning');
    // Prevents a retry.
    session.abort();
  };
  const writer = new PodStatusWriter({ registry, world: realWorld, log: { warn } } as never);
  writer.report({ nodeName: 'n1', signal: session.signal } as never, {
    ...web,
    status: { phase: 'Succeeded' },
    gone: false,
    ...report,
  });
  // The registry does no I/O, so the write ends within this turn of the event loop.
  await setImmediate();
  expect(effects).toEqual(expected);
});

test.each(['containerStatuses', 'initContainerStatuses'])('a report lowers no restart count in %s', (list) => {
  const counted = (...counts: number[]): PodStatus => ({
    conditions: [],
    [list]: counts.map((restartCount, index) => ({ name: `container-${index}`, restartCount })),
  });
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: {}, spec: { containers: [] }, status: counted(2, 0) };
  expect(mergedPodStatus(pod, counted(0, 1, 0))?.status).toStrictEqual(counted(2, 1, 0));
});
