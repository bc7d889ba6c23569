import { createHash } from 'node:crypto';
import type { JsonClient, JsonRequest } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { asMember, openApplySet, pruneApplySet, recordApplySet } from '../src/apply-set.ts';
import { pathOf, type ResourceInfo, type Target } from '../src/resources.ts';

const digest = (text: string): string => createHash('sha256').update(text).digest('base64url');
const id = `applyset-${digest('set.shop.Secret.')}-v1`;
const key = (name: string): string => `applyset.kubernetes.io/${name}`;

function resourceOf(groupKind: string): ResourceInfo {
  const [kind = '', ...domain] = groupKind.split('.');
  const [group, singular] = [domain.join('.'), kind.toLowerCase()];
  const names = { kind, singular, plural: `${singular}s`, shortNames: [], categories: [] };
  return { ...names, group, groupVersion: group === '' ? 'v1' : `${group}/v1`, namespaced: kind !== 'Namespace' };
}

function target(kind: string, name: string, namespace = 'shop'): Target {
  return { resource: resourceOf(kind), name, namespace: kind === 'Namespace' ? undefined : namespace };
}

interface Live {
  readonly at?: Target;
  readonly set?: string;
  readonly metadata?: object;
  readonly spec?: object;
}

interface Given {
  readonly reference?: string;
  readonly members?: readonly Target[];
  /** Changes the parent, which records the places of all live objects. Null if it does not exist. */
  readonly parent?: { readonly id?: string; readonly annotations?: object } | null;
  readonly dryRun?: boolean;
  readonly rollout?: 'failed';
  readonly isOvertaken?: boolean;
  readonly failure?: Error;
}

/** Applies a set whose input has the Service `web`. By default, a live object is its applied ConfigMap `old`. */
async function pruned(live: readonly Live[], given: Given = {}) {
  const { dryRun = false, members = [target('Service', 'web')], reference = 'set' } = given;
  const objects = live.map(({ at = target('ConfigMap', 'old'), metadata, set = id, spec }) => {
    const managedFields = [{ operation: 'Update' }, { operation: 'Apply' }];
    return { at, set, spec, metadata: { name: at.name, uid: 'uid', managedFields, ...metadata } };
  });
  const kinds = objects.map(({ at: { resource } }) => `${resource.kind}.${resource.group}`.replace(/\.$/, ''));
  const annotations = {
    [key('tooling')]: 'kubectl/v1',
    [key('contains-group-kinds')]: kinds.join(),
    [key('additional-namespaces')]: objects.map(({ at }) => at.namespace).join(),
    ...given.parent?.annotations,
  };
  let parent = { metadata: { labels: { [key('id')]: given.parent?.id ?? id }, annotations } };
  const [writes, records]: [JsonRequest[], string[]] = [[], []];
  const json = async (request: JsonRequest): Promise<unknown> => {
    const { body, method, path, query } = request;
    if (path === '/api/v1/namespaces/shop/secrets/set') {
      if (method === 'PATCH' && query?.['dryRun'] === undefined && !given.isOvertaken) {
        parent = body as typeof parent;
        records.push(Object.values(parent.metadata.annotations).slice(1).join(' in '));
      }
      if (given.parent === null && records.length === 0) throw new ApiFailure(404, 'NotFound', '');
      return parent;
    }
    if (method !== undefined) return given.failure === undefined ? writes.push(request) : Promise.reject(given.failure);
    const isOwn = query?.['labelSelector'] === `${key('part-of')}=${id}`;
    return {
      items: objects.filter(({ at, set }) => pathOf(at.resource, at.namespace) === path && isOwn === (set === id)),
    };
  };
  const client = { json } as JsonClient;
  const known = ['Secret.example.com', 'Service', 'Secret', ...kinds].map(resourceOf);
  const set = await openApplySet(client, { reference, namespace: 'shop', known, members, digest });
  await recordApplySet(client, set, { dryRun });
  await pruneApplySet(client, set, { ...given, dryRun, onDone: () => undefined });
  return { records, set, writes, changes: writes.map(({ method, path }) => `${method} ${path.split('/').at(-1)}`) };
}

const appliedAs = (name: string) => ({
  managedFields: [{ operation: 'Update' }],
  annotations: { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ metadata: { name } }) },
});
const claimsGo = { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } } };

test.each<[string, Live, readonly string[]]>([
  ['deletes an object that the input no longer has', {}, ['DELETE old']],
  ['deletes one that was applied on the client side', { metadata: appliedAs('old') }, ['DELETE old']],
  ['deletes one in a namespace that the input no longer has', { at: target('Service', 'web', 'bank') }, ['DELETE web']],
  ['keeps an object of the input', { at: target('Service', 'web') }, []],
  ['keeps an object of another set', { at: target('Service', 'old'), set: 'other' }, []],
  ['keeps a copy of a member', { metadata: appliedAs('original') }, []],
  ['keeps an object that has an owner', { metadata: { ownerReferences: [{}] } }, []],
  ['keeps an object of a Helm release', { metadata: { annotations: { 'meta.helm.sh/release-name': 'a' } } }, []],
  ['skips an object that is being deleted', { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }, []],
  ['only releases a workload whose claims would be deleted', claimsGo, ['PATCH old']],
])('pruning %s', async (_rule, live, changes) => {
  expect((await pruned([live])).changes).toEqual(changes);
});

test.each([
  'Namespace',
  'PersistentVolumeClaim',
  'PersistentVolume',
  'CustomResourceDefinition.apiextensions.k8s.io',
  'VolumeSnapshot.snapshot.storage.k8s.io',
  'VolumeSnapshotContent.snapshot.storage.k8s.io',
  'Backup.berth.dev',
  'BackupTarget.berth.dev',
])('a %s is never deleted, and may move between sets', async (kind) => {
  const at = target(kind, 'data');
  expect((await pruned([{ at }])).changes).toEqual(['PATCH data']);
  expect((await pruned([{ at }], { members: [at] })).changes).toEqual([]);
  expect((await pruned([{ at, set: 'other' }], { members: [at] })).changes).toEqual([]);
});

test('routes are deleted first, and their protection last', async () => {
  const kinds = ['GRPCRoute', 'HTTPRoute', 'Ingress', 'Deployment', 'Service', 'NetworkPolicy', 'RouteMiddleware'];
  const { changes } = await pruned(kinds.map((kind) => ({ at: target(kind, kind) })));
  expect(changes).toEqual(kinds.map((kind) => `DELETE ${kind}`));
});

test('the record covers the earlier and the new input until the pruning has ended', async () => {
  const members = [target('Service', 'web', 'new')];
  const { records } = await pruned([{ at: target('ConfigMap', 'old', 'old') }], { members });
  expect(records).toEqual(['ConfigMap,Service in new,old', 'Service in new']);
  expect((await pruned([])).records).toEqual(['Service in ', 'Service in ']);
  expect((await pruned([{}], { parent: null })).changes).toEqual([]);
});

test('the namespace of the parent is searched although neither the record nor the input names it', async () => {
  const parent = { annotations: { [key('additional-namespaces')]: '' } };
  expect((await pruned([{}], { parent, members: [target('Service', 'web', 'new')] })).changes).toEqual(['DELETE old']);
});

test.each([true, false])('only a dry run marks its requests and leaves the record: %s', async (dryRun) => {
  const { records, writes } = await pruned([{}, claimsGo], { dryRun });
  expect(writes.map((write) => JSON.stringify(write).includes('"All"'))).toEqual([dryRun, dryRun]);
  expect(writes[0]?.body).toMatchObject({ propagationPolicy: 'Background' });
  expect(records).toHaveLength(dryRun ? 0 : 2);
});

test.each<[string, Given]>([
  ['the input has no object', { members: [] }],
  ['which would record the set', { members: [target('Service', 'web'), target('Secret', 'set')] }],
  ['expected NAME', { reference: 'Set' }],
  ['expected NAME', { reference: 'configmaps/set' }],
  ['is not the parent', { parent: { id: 'other' } }],
  ['is not the parent', { parent: { annotations: { [key('tooling')]: undefined } } }],
  ['is managed by "helm/3"', { parent: { annotations: { [key('tooling')]: 'helm/3' } } }],
  ['lacks the annotation', { parent: { annotations: { [key('contains-group-kinds')]: undefined } } }],
  ['belongs to another ApplySet', { members: [target('Service', 'taken')] }],
  ['another run has changed', { isOvertaken: true }],
])('nothing is pruned after the error "%s"', async (message, given) => {
  const live = [{ at: target('Service', 'old') }, { at: target('Service', 'taken'), set: 'other' }];
  await expect(pruned(live, { ...given, failure: new Error('pruned') })).rejects.toThrow(message);
});

test('a failed deletion stops the run, unless the API reports that the object is gone', async () => {
  expect((await pruned([{}], { failure: new ApiFailure(404, 'NotFound', '') })).records).toHaveLength(2);
  for (const failure of [new ApiFailure(409, 'Conflict', ''), Object.assign(new Error(), { code: 404 })])
    await expect(pruned([{}], { failure })).rejects.toBe(failure);
});

test.each([
  [{ app: 'web' }, { app: 'web', [key('part-of')]: id }],
  ['invalid', 'invalid'],
  [['invalid'], ['invalid']],
])('a member gets the label of the set, unless its labels are invalid: %j', async (labels, expected) => {
  const object = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web', labels } };
  expect(asMember((await pruned([])).set, object as never).metadata).toEqual({ name: 'web', labels: expected });
});

test('the pruning of a dry run does not conflict with another run that changes the parent', async () => {
  const json = async ({ method }: JsonRequest) =>
    method === undefined ? { items: [] } : Promise.reject(new ApiFailure(409, 'Conflict', ''));
  const { set } = await pruned([]);
  await expect(pruneApplySet({ json } as JsonClient, set, { dryRun: true, onDone() {} })).resolves.toBeUndefined();
});

test('the record still covers a kept object, but not a released one', async () => {
  expect((await pruned([{ metadata: { ownerReferences: [{}] } }])).records[1]).toBe('ConfigMap,Service in ');
  expect((await pruned([{}], { rollout: 'failed' })).records[1]).toBe('ConfigMap,Service in ');
  expect((await pruned([claimsGo])).records[1]).toBe('Service in ');
});
