import { directoryCreatedAnnotation, resources } from '@berth/api';
import { restoringAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { claimedVolume } from '../../src/volume-copy/claimed-volume.ts';
import { standbyGroupOf } from '../../src/volume-copy/standby-group.ts';
import { resultWrites } from '../../src/volume-copy/standby-refresh.ts';
import { GivenCluster } from '../support/given-cluster.ts';

interface GivenCopy {
  readonly attempt?: object;
  readonly complete?: object;
  readonly standby?: object;
  readonly annotations?: object;
}

interface Given {
  readonly data?: GivenCopy;
  /** Null for a group of one volume. */
  readonly wal?: GivenCopy | null;
  readonly pauses?: boolean;
}

/** The copies after one plan. A refresh has written the directories `new`, and the last good copies are in `old`. */
function refreshed(given: Given) {
  const cluster = new GivenCluster();
  const names = (['data', 'wal'] as const).filter((name) => given[name] !== null);
  const refresh = { id: '2', directories: names };
  const requests = {
    'berth.dev/standby-interval': '1m',
    ...(given.pauses !== false && { 'berth.dev/standby-pause': '5s' }),
  };
  for (const name of names) {
    const own = given[name] ?? {};
    const attempt = { startedMs: 1, endedMs: 2, isConsistent: true, captureId: 'c', refresh, ...own.attempt };
    const complete = { directory: 'old', asOfMs: 0, isConsistent: true, generation: '1', ...own.complete };
    cluster.addVolume(name, {
      annotations: { [directoryCreatedAnnotation]: 'yes', ...own.annotations },
      copies: {
        obsolete: [{ nodeName: 'b', directory: 'left' }],
        standby: { nodeName: 'b', spare: 'new', attempt, complete, ...own.standby },
      },
      claim: { metadata: { annotations: requests } },
    });
  }
  cluster.addPod('db', {}, names);
  const own = claimedVolume(cluster.of(resources.persistentVolumeClaims).get('default/data'), cluster);
  cluster.apply({ writes: resultWrites(standbyGroupOf(own ?? expect.unreachable(), cluster), cluster.now) });
  return cluster.copies();
}

const changed = { attempt: { isConsistent: false } };
const uncaptured = { attempt: { captureId: undefined } };
const running = { attempt: { endedMs: undefined } };
const earlier = { complete: { generation: undefined } };
const flawed = { complete: { isConsistent: false } };
const promoted = { complete: { generation: '2' }, standby: { attempt: undefined } };

test.each<[string, string, Given]>([
  ['all copies are from one capture', 'new', {}],
  ['a copy is running', 'old', { wal: running }],
  ['a copy has failed', 'old error', { wal: { attempt: { error: 'full' } } }],
  ['a volume takes no part', 'old', { wal: { standby: { attempt: undefined } } }],
  ['a copy is from another refresh', 'old', { wal: { attempt: { refresh: { id: '3' } } } }],
  ['a copy predates a restore', 'old', { wal: { attempt: { predatesRestore: true } } }],
  ['a volume is being restored', 'old', { wal: { annotations: { [restoringAnnotation]: '{}' } } }],
  ['files have changed', 'old error', { wal: changed }],
  ['the captures differ', 'old error', { wal: { attempt: { captureId: 'd' } } }],
  ['there was no capture', 'old error', { data: uncaptured, wal: uncaptured }],
  ['a single volume had no capture', 'new', { data: uncaptured, wal: null }],
  ['files have changed, and no pause is allowed', 'new inconsistent', { wal: changed, pauses: false }],
  ['an old copy is lost', 'new inconsistent', { data: changed, wal: { complete: { isLost: true } } }],
  ['only one old copy is consistent', 'old error', { data: changed, wal: flawed }],
  ['no old copy is consistent', 'new inconsistent', { data: { ...changed, ...flawed }, wal: flawed }],
  ['the old copies were made separately', 'new inconsistent', { data: { ...changed, ...earlier }, wal: earlier }],
  ['a single old copy has no generation', 'old error', { data: { ...changed, ...earlier }, wal: null }],
  ['an interrupted plan has promoted the other copy', 'new', { wal: promoted }],
  ['only the promoted copy is finished', 'old', { data: running, wal: promoted }],
])('when %s, the standby copy is: %s', (_title, expected, given) => {
  const { complete, lastError } = refreshed(given).standby ?? {};
  const words = [complete?.directory, !complete?.isConsistent && 'inconsistent', lastError && 'error'];
  expect(words.filter(Boolean).join(' ')).toBe(expected);
});

test('the new copy keeps the flaws of its attempt', () => {
  const completeOf = (given: Given) => refreshed(given).standby?.complete;
  expect(completeOf({})).toEqual({ directory: 'new', asOfMs: 1, durationMs: 1, isConsistent: true, generation: '2' });
  expect(completeOf({ data: { attempt: { predatesRestore: true } }, wal: promoted })?.predatesRestore).toBe(true);
  const wal = { attempt: { isConsistent: false, inconsistency: 'busy' } };
  expect(completeOf({ wal, pauses: false })?.inconsistency).toBe('busy');
});

test('the old directory is used again, unless it is lost or on another node', () => {
  const directories = (data: GivenCopy) => {
    const { obsolete = [], standby } = refreshed({ data, wal: null });
    return [standby?.spare === 'old', obsolete.map(({ directory }) => directory)];
  };
  const attempt = { startedMs: 1, endedMs: 2, isConsistent: true, refresh: { id: '2', directories: ['data'] } };
  const replacement = { nodeName: 'c', directory: 'third', attempt };
  expect(directories({})).toEqual([true, ['left']]);
  expect(directories({ complete: { isLost: true } })).toEqual([false, ['left', 'old']]);
  expect(directories({ standby: { replacement } })).toEqual([false, ['left', 'new', 'old']]);
});

test('a copy that a restore keeps is neither used again nor removed', () => {
  const copies = refreshed({ data: { complete: { isKept: true } }, wal: null });
  expect(JSON.stringify(copies)).not.toMatch(/"old"|isKept/);
});
