import { beforeAll, expect, test } from 'vitest';
import type { ForkState } from '../src/forks.ts';
import { apply, claim, edited, exportedRun, linesOf, object, shop, shopState } from './compared-shop.ts';

const secret = (name: string, value: string) => object('Secret', name, { stringData: { value } });
const passwordFrom = (name: string) => ({ name: 'PASSWORD', valueFrom: { secretKeyRef: { name, key: 'value' } } });
const db = edited(shop.db, { 'main/env': [passwordFrom('password')] });

let state: ForkState;
beforeAll(async () => {
  const web = edited(shop.web, { 'main/env': [passwordFrom('token')] });
  const api = edited(shop.api, { 'main/env/4': { ...passwordFrom('token'), name: 'TOKEN' } });
  state = await shopState([secret('token', 'abc'), secret('unshared', 'x'), db, web, api]);
});

async function findings(prefix: string, objects: readonly object[]): Promise<readonly string[]> {
  const lines = linesOf(await exportedRun(state, { steps: [apply(...objects)] }));
  return lines.filter((line) => line.split(' ')[1]?.startsWith(prefix));
}

const store = (values: Record<string, unknown>) => edited(shop.store, values);
const [path, claimName] = ['main/volumeMounts/0/mountPath', 'pod/volumes/0/persistentVolumeClaim/claimName'];
const copier = { name: 'copy', image: 'copy:1', volumeMounts: [{ name: 'data', mountPath: '/old' }] };
const clone = edited(claim('copy'), { 'spec/dataSource': { kind: 'PersistentVolumeClaim', name: 'uploads' } });

test.each<readonly [string, readonly object[], RegExp]>([
  ['another path', [store({ [path]: '/srv' })], /^failure .* at \/data: container \S+ mounts it at \/srv/],
  ['another path in a StatefulSet', [edited(db, { [path]: '/srv' })], /^failure .*claim data-db-0 at \/data/],
  ['a new subPath', [store({ 'main/volumeMounts/0/subPath': 'v2' })], /^failure .*mounts its directory v2 at \/data/],
  ['no mount', [store({ 'main/volumeMounts': undefined })], /^failure .*does not mount it/],
  [
    'a new claim, also with a new image',
    [claim('files'), store({ [claimName]: 'files', 'main/image': 'store:2' })],
    /^failure .*the empty claim files takes its place/,
  ],
  ['a claim that was never used', [store({ [claimName]: 'never-used' })], /^failure .*the empty claim never-used/],
  ['a claim with other data', [store({ [claimName]: 'data-db-0' })], /^warning /],
  ['a clone', [clone, store({ [claimName]: 'copy' })], /^warning /],
  ['another path and a new image', [store({ [path]: '/srv', 'main/image': 'store:2' })], /^warning /],
  ['another path that a setting names', [store({ [path]: '/srv', 'main/args': ['--dir=/srv/files'] })], /^warning /],
  ['a part at its earlier place', [store({ [path]: '/data/a', 'main/volumeMounts/0/subPath': 'a' })], /^warning /],
  [
    'a new init container that can copy the data',
    [
      claim('files'),
      store({
        'pod/volumes/1': { name: 'files', persistentVolumeClaim: { claimName: 'files' } },
        'pod/initContainers': [copier],
        'main/volumeMounts/0/name': 'files',
      }),
    ],
    /^warning /,
  ],
  ['a read-only mount', [store({ 'main/volumeMounts/0/readOnly': true })], /^warning .*can no longer write/],
])('a plan judges a mount with %s', async (_title, objects, expected) => {
  expect(await findings('mount:', objects)).toEqual([expect.stringMatching(expected)]);
});

test('a slash at the end of a path changes no mount', async () => {
  expect(await findings('mount:', [store({ [path]: '/data/' })])).toEqual([]);
});

test.each<readonly [string, readonly object[], RegExp]>([
  [
    'a database and its client',
    [secret('password', 'hunter3')],
    /^warning secret:statefulset\/shop\/db:PASSWORD .*shares with deployment\/shop\/api changes in the variable PASSWORD/,
  ],
  [
    'only the server',
    [secret('other', 'hunter3'), edited(db, { 'main/env': [passwordFrom('other')] })],
    /^warning secret:statefulset\/shop\/db:PASSWORD deployment\/shop\/api will no longer have the Secret value/,
  ],
  [
    'only the client',
    [secret('other', 'hunter3'), edited(shop.web, { 'main/env': [passwordFrom('other')] })],
    /^warning secret:deployment\/shop\/api:TOKEN deployment\/shop\/web will no longer have the Secret value/,
  ],
])('a plan warns of a password that changes for %s, and does not quote it', async (_title, objects, expected) => {
  const lines = await findings('secret:', objects);
  expect(lines).toEqual([expect.stringMatching(expected)]);
  expect(lines.join()).not.toMatch(/hunter|abc/);
});

test.each<readonly [string, readonly object[]]>([
  ['a client and a server without a claim', [secret('token', 'def')]],
  ['no workload', [secret('unshared', 'y')]],
])('a plan has no finding for a Secret value that changes for %s', async (_title, objects) => {
  expect(await findings('', objects)).toEqual([]);
});
