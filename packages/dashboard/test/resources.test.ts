import type { ApiObject, ChangeRecord } from '@berth/api';
import { podSelection, referencesOf } from '@berth/client';
import { describe, expect, test } from 'vitest';
import type { ApiKind } from '../src/page/model/api-kind.ts';
import { groupKinds, kindTitle } from '../src/page/model/kind-groups.ts';
import { lineDiff } from '../src/page/model/line-diff.ts';
import { historyEntries } from '../src/page/model/object-history.ts';
import { comparedYaml, objectYaml } from '../src/page/model/object-yaml.ts';
import { type Column, cellText, type Row, sortedRows } from '../src/page/model/resource-table.ts';
import { searchHits } from '../src/page/model/search.ts';

const column = (name: string): Column => ({ name, type: 'string', format: '', description: '', priority: 0 });
const row = (cell: string | number, printedMs = 0): Row =>
  ({
    cells: [cell],
    printedMs,
    object: { metadata: { name: 'a', creationTimestamp: '1970-01-01T00:00:00Z' } },
  }) as unknown as Row;

describe('a table', () => {
  test.each([
    ['Last Seen', ['45s', '3m20s', '90m', '5h', '2d4h', '3y']],
    ['Ready', ['0/12', '1/2', '2/3', '1/1', '10/10']],
    ['Capacity', ['500m', '2', '900k', '1M', '1Mi', '512Mi', '1.5 GiB', '10Gi']],
    ['Restarts', ['0', '2 (5m ago)', '10 (3s ago)']],
    ['Count', [-1, 9, 10]],
    ['IP', ['10.0.0.2', '10.0.0.10', '10.0.1.1']],
  ])('sorts the column %s by value, with empty cells last', (name, cells) => {
    const rows = ['<none>', ...cells.slice(2), ...cells.slice(0, 2).toReversed()].map((cell) => row(cell));
    const sorted = (isDescending: boolean): unknown =>
      sortedRows(rows, [column(name)], { column: 0, isDescending }).map((each) => each.cells[0]);
    expect(sorted(false)).toEqual([...cells, '<none>']);
    expect(sorted(true)).toEqual([...cells.toReversed(), '<none>']);
  });

  test('compares ages that were printed at different times', () => {
    const rows = [row('5s', 0), row('30s', 60_000)];
    expect(sortedRows(rows, [column('Last Seen')], { column: 0, isDescending: false })).toEqual(rows.toReversed());
  });

  test.each([
    ['Age', '0s', '10m'],
    ['Last Seen', '5m', '15m'],
    ['Restarts', '3 (5m ago)', '3 (15m ago)'],
    ['CPU', '5m', '5m'],
    ['Duration', '5m', '5m'],
  ])('shows %s "%s" as "%s" ten minutes later', (name, printed, shown) => {
    expect(cellText(row(printed), [column(name)], 0, 600_000)).toBe(shown);
  });
});

describe('the YAML of a Secret', () => {
  const secret = (password: string) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: 'db',
      managedFields: [{ manager: 'kubectl' }],
      annotations: {
        'kubectl.kubernetes.io/last-applied-configuration': password,
        'kapp.k14s.io/original': `{"data":{"password":"${password}"}}`,
        team: 'shop',
      },
    },
    data: { user: 'cm9vdA==', password },
  });

  test('has its values and managed fields only on request', () => {
    expect(objectYaml(secret('b2xk'))).not.toMatch(/b2xk|cm9vdA|manager/);
    expect(objectYaml(secret('b2xk'))).toContain('team: shop');
    expect(objectYaml(secret('b2xk'), { showSecrets: true, showManagedFields: true })).toMatch(
      /manager.*password: b2xk/s,
    );
  });

  test('shows in a diff which key changed, but not how', () => {
    const { after, before } = comparedYaml(secret('b2xk'), secret('bmV3'));
    expect(lineDiff(before, after).slice(-2)).toEqual([
      { type: 'removed', lines: ['  password: (hidden)'] },
      { type: 'added', lines: ['  password: (hidden, changed)'] },
    ]);
    expect(before + after).not.toMatch(/b2xk|bmV3/);
  });
});

test('a diff folds the lines that are more than three lines from a change', () => {
  const before = [...'abcdefghijklmnopqrst'].join('\n');
  expect(lineDiff(before, before.replace('i', 'I')).map(({ lines, type }) => `${type} ${lines.join('')}`)).toEqual([
    'folded abcde',
    'same fgh',
    'removed i',
    'added I',
    'same jkl',
    'folded mnopqrst',
  ]);
});

test('the history folds status changes, and names the last revision of each version', () => {
  const change = (revision: number, type: string, by: string, field?: string): ChangeRecord =>
    ({ revision, type, by: { kind: by }, fields: field === undefined ? [] : [{ field }] }) as unknown as ChangeRecord;
  const entries = historyEntries([
    change(60, 'deleted', 'user'),
    change(50, 'changed', 'controller', 'status.replicas'),
    change(40, 'changed', 'controller', 'metadata.annotations["deployment.kubernetes.io/revision"]'),
    change(30, 'changed', 'user', 'metadata.annotations.note'),
    change(20, 'changed', 'controller', 'spec.replicas'),
    change(10, 'created', 'user'),
  ]);
  expect(entries.map((entry) => (entry.kind === 'status' ? `${entry.changes.length} folded` : entry.revision))).toEqual(
    [59, '2 folded', 59, 29, 19],
  );
});

const apiKind = (kind: string, resource: string, group = '', shortNames: string[] = []): ApiKind => ({
  ...{ id: group === '' ? resource : `${resource}.${group}`, group, version: 'v1', resource, kind, shortNames },
  ...{ isNamespaced: true, verbs: ['list'], subresources: [] },
});
const groups = groupKinds([
  apiKind('Pod', 'pods', 'example.com'),
  apiKind('Event', 'events', 'events.k8s.io'),
  apiKind('Event', 'events'),
  apiKind('APIService', 'apiservices', 'apiregistration.k8s.io'),
  apiKind('NetworkPolicy', 'networkpolicies', 'networking.k8s.io', ['netpol']),
  apiKind('Deployment', 'deployments', 'apps'),
  apiKind('Pod', 'pods'),
  { ...apiKind('Binding', 'bindings'), verbs: ['create'] },
]);

test('kinds are grouped by purpose, and custom resources by their API group', () => {
  expect(groups.map(({ kinds, title }) => `${title}: ${kinds.map(kindTitle).join(' ')}`)).toEqual([
    'Workloads: Pods Deployments',
    'Network: NetworkPolicies',
    'Cluster: Events APIServices',
    'example.com: Pods',
  ]);
});

test('the search ranks views, kinds and objects together', () => {
  const objects = ['api', 'rapid'].map((name) => ({ resource: 'pods', kind: 'Pod', namespace: 'shop', name }));
  const views = [{ name: 'network', title: 'Network' }] as const;
  const titles = (text: string, found = objects): unknown =>
    searchHits(text, { groups, objects: found, views }).map(({ title }) => title);
  expect(titles('api')).toEqual(['api', 'APIServices', 'rapid']);
  expect(titles('net', [])).toEqual(['Network', 'NetworkPolicies']);
  expect(titles('netpol', [])).toEqual(['NetworkPolicies']);
});

test('a workload refers to the objects of its template, and selects its pods', () => {
  const spec = {
    containers: [{ name: 'a', envFrom: [{ secretRef: { name: 'db' } }] }],
    volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
  };
  const selector = { matchLabels: { app: 'web' }, matchExpressions: [{ key: 'tier', operator: 'In', values: ['a'] }] };
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {},
    spec: { selector, template: { spec } },
  };
  expect(referencesOf(deployment).map(({ kind, name }) => `${kind}/${name}`)).toEqual([
    'ServiceAccount/default',
    'Secret/db',
    'PersistentVolumeClaim/data',
  ]);
  expect(podSelection(deployment)).toEqual({ labelSelector: 'app=web,tier in (a)' });
  const custom: ApiObject = { ...deployment, apiVersion: 'example.com/v1' };
  expect([referencesOf(custom), podSelection(custom)]).toEqual([[], undefined]);
});
