import { expect, test } from 'vitest';
import { UnmergeableError } from '../../src/index.ts';
import { History, type Step } from './steps.ts';

const data = (fields: Readonly<Record<string, string>>): Step['object'] => ({ data: fields });
const podWith = (...containers: readonly object[]): Step['object'] => ({ spec: { containers } });

test('an applier owns the fields it sets, and fields it omits later are removed', () => {
  const map = new History('configmaps');
  map.take({ apply: 'red', object: data({ a: '1', b: '1' }) });
  expect(map.owners).toEqual({ 'red Apply': { 'f:data': { 'f:a': {}, 'f:b': {} } } });
  expect(map.take({ apply: 'red', object: data({ a: '2' }) })).toMatchObject({ data: { a: '2' } });
  expect(map.take({ apply: 'red', object: {} })).not.toHaveProperty('data');
  expect(map.owners).toEqual({});
});

test('managers share equal values; a different value is a conflict that names the owner, unless it is forced', () => {
  const map = new History('configmaps');
  map.take({ apply: 'red', object: data({ a: '1' }) });
  map.take({ apply: 'blue', object: data({ a: '1', b: '1' }) });
  expect(map.take({ apply: 'blue', object: data({ a: '2', b: '2' }) })).toEqual(['red f:data f:a']);
  map.take({ apply: 'blue', force: true, object: data({ a: '2', b: '2' }) });
  expect(map.owners).toEqual({ 'blue Apply': { 'f:data': { 'f:a': {}, 'f:b': {} } } });
  expect(map.take({ apply: 'red', object: data({ a: '1' }) })).toEqual(['blue f:data f:a']);
});

test('a shared field stays when one manager gives it up', () => {
  const map = new History('configmaps');
  map.take({ apply: 'red', object: data({ a: '1', b: '1' }) });
  map.take({ apply: 'blue', object: data({ a: '1' }) });
  expect(map.take({ apply: 'red', object: data({}) })).toMatchObject({ data: { a: '1' } });
  expect(map.owners).toEqual({ 'blue Apply': { 'f:data': { 'f:a': {} } }, 'red Apply': { 'f:data': {} } });
});

test('an empty map stays owned when another manager removes its last entry', () => {
  const map = new History('configmaps');
  map.take({ apply: 'red', object: data({ a: '1' }) });
  map.take({ apply: 'blue', object: data({}) });
  expect(map.take({ apply: 'red', object: {} })).not.toHaveProperty('data');
  expect(map.owners).toEqual({ 'blue Apply': { 'f:data': {} } });
});

test('an update takes ownership only of the fields it changes', () => {
  const map = new History('configmaps');
  map.take({ apply: 'red', object: data({ a: '1', b: '1' }) });
  map.take({ update: 'hand', object: data({ a: '2', b: '1', c: '1' }) });
  expect(map.owners).toEqual({
    'red Apply': { 'f:data': { 'f:b': {} } },
    'hand Update': { 'f:data': { 'f:a': {}, 'f:c': {} } },
  });
  expect(map.take({ apply: 'red', object: data({ a: '1', b: '1' }) })).toEqual(['hand f:data f:a']);
});

test('list items are owned by key', () => {
  const pod = new History('pods');
  pod.take({ apply: 'red', object: podWith({ name: 'web', image: 'web:1' }) });
  const both = pod.take({
    apply: 'blue',
    object: podWith({ name: 'log', image: 'log:1' }, { name: 'web', tty: true }),
  });
  expect(both).toMatchObject({
    spec: {
      containers: [
        { name: 'log', image: 'log:1' },
        { name: 'web', image: 'web:1', tty: true },
      ],
    },
  });
  expect(pod.owners['blue Apply']).toEqual({
    'f:spec': {
      'f:containers': {
        'k:{"name":"log"}': { '.': {}, 'f:image': {}, 'f:name': {} },
        'k:{"name":"web"}': { '.': {}, 'f:name': {}, 'f:tty': {} },
      },
    },
  });
  expect(pod.take({ apply: 'blue', object: podWith() })).toMatchObject({
    spec: { containers: [{ name: 'web', image: 'web:1' }] },
  });
});

test.each([
  { present: ['a', 'b', 'c'], applied: ['x', 'b'], merged: ['a', 'x', 'b', 'c'] },
  { present: ['a', 'b', 'c'], applied: ['c', 'a'], merged: ['b', 'c', 'a'] },
  { present: ['a'], applied: ['x', 'a', 'y'], merged: ['x', 'a', 'y'] },
  { present: ['a', 'b'], applied: ['x', 'y'], merged: ['a', 'b', 'x', 'y'] },
])('$applied applied to $present: $merged', ({ present, applied, merged }) => {
  const named = (names: readonly string[]): Step['object'] => podWith(...names.map((name) => ({ name, image: 'i' })));
  const pod = new History('pods');
  pod.take({ apply: 'red', object: named(present) });
  expect(pod.take({ apply: 'blue', object: named(applied) })).toMatchObject(named(merged));
});

test('a port without a protocol is the TCP one', () => {
  const port = (fields: object): Step['object'] =>
    podWith({ name: 'web', image: 'i', ports: [{ containerPort: 53, ...fields }] });
  const pod = new History('pods');
  pod.take({ apply: 'red', object: port({ name: 'dns' }) });
  expect(pod.take({ apply: 'blue', object: port({ name: 'other', protocol: 'TCP' }) })).toEqual([
    'red f:spec f:containers k:{"name":"web"} f:ports k:{"containerPort":53,"protocol":"TCP"} f:name',
  ]);
  expect(pod.take({ apply: 'blue', object: port({ name: 'dns-udp', protocol: 'UDP' }) })).toMatchObject({
    spec: { containers: [{ ports: [{ name: 'dns' }, { name: 'dns-udp', protocol: 'UDP' }] }] },
  });
});

test('a duplicate item cannot be applied', () => {
  const twice = podWith({ name: 'web', image: 'i' }, { name: 'web', image: 'i' });
  expect(() => new History('pods').take({ apply: 'red', object: twice })).toThrow(UnmergeableError);
});

test('the status is owned only through its subresource', () => {
  const pod = new History('pods');
  pod.take({ apply: 'red', object: { ...podWith({ name: 'web', image: 'i' }), status: { phase: 'Failed' } } });
  expect(pod.owners['red Apply']).not.toHaveProperty('f:status');
  pod.take({ apply: 'agent', status: true, object: { status: { phase: 'Running' } } });
  expect(pod.owners['agent Apply status']).toEqual({ 'f:status': { 'f:phase': {} } });
});

test('an object without managedFields belongs to "before-first-apply"', () => {
  const map = new History('configmaps');
  map.take({ apply: 'red', object: data({ a: '1' }) });
  map.take({ update: 'hand', object: { ...data({ a: '1' }), metadata: { managedFields: [{}] } } });
  expect(map.owners).toEqual({});
  expect(map.take({ apply: 'red', object: data({ a: '2' }) })).toEqual(['before-first-apply f:data f:a']);
});

test('more than ten updaters are merged, oldest first', () => {
  const map = new History('configmaps');
  const fields: Record<string, string> = {};
  for (let at = 1; at <= 12; at += 1) {
    fields[`k${at}`] = 'x';
    map.take({ update: `u${at}`, object: data({ ...fields }) });
  }
  expect(Object.keys(map.owners)).toHaveLength(10);
  expect(map.owners['ancient-changes Update']).toEqual({ 'f:data': { '.': {}, 'f:k1': {}, 'f:k2': {}, 'f:k3': {} } });
});

const annotation = 'kubectl.kubernetes.io/last-applied-configuration';

/** An object as client-side `kubectl apply` creates it. */
function fromClient(fields: Readonly<Record<string, string>>): Step {
  const sent = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'one' }, data: fields });
  const metadata = { annotations: { [annotation]: sent } };
  return { update: 'kubectl-client-side-apply', object: { ...data(fields), metadata } };
}

test('kubectl takes over from client-side apply and keeps the annotation up to date', () => {
  const map = new History('configmaps');
  map.take(fromClient({ a: '1' }));
  expect(map.take({ apply: 'other', object: data({ a: '2' }) })).toEqual(['kubectl-client-side-apply f:data f:a']);
  expect(map.take({ apply: 'kubectl', object: data({ a: '2' }) })).toMatchObject({
    data: { a: '2' },
    metadata: {
      annotations: {
        [annotation]: '{"apiVersion":"v1","data":{"a":"2"},"kind":"ConfigMap","metadata":{"name":"one"}}\n',
      },
    },
  });
});

test('kubectl does not take over fields that another manager has changed since', () => {
  const map = new History('configmaps');
  const made = fromClient({ a: '1', b: '1' });
  map.take(made);
  map.take({ update: 'hand', object: { ...made.object, ...data({ a: '3', b: '1' }) } });
  expect(map.take({ apply: 'kubectl', object: data({ a: '2', b: '2' }) })).toEqual(['hand f:data f:a']);
});

test('ownership is not tracked after a change of more than 10,000 fields, until the next apply', () => {
  const history = new History('configmaps');
  const data = (count: number): Readonly<Record<string, unknown>> => ({
    data: Object.fromEntries(Array.from({ length: count }, (_, key) => [`k${key}`, ''])),
  });
  history.take({ update: 'a', object: data(9_000) });
  expect(Object.keys(history.owners)).toEqual(['a Update']);
  history.take({ update: 'a', object: data(11_000) });
  expect(history.owners).toEqual({});
  history.take({ apply: 'b', object: { data: { k0: '' } } });
  expect(Object.keys(history.owners)).toEqual(['b Apply', 'before-first-apply Update']);
});

test('the creator of an object owns its fields, whatever their values', () => {
  const ownersOf = (fields: Readonly<Record<string, string>>): unknown => {
    const history = new History('configmaps');
    history.take({ update: 'a', object: data(fields) });
    return history.owners;
  };
  const owning = (...names: readonly string[]): unknown => {
    const fields = Object.fromEntries(names.map((name) => [`f:${name}`, {}]));
    return { 'a Update': { 'f:data': { '.': {}, ...fields } } };
  };
  expect(ownersOf({ a: '1', bc: '1' })).toEqual(owning('a', 'bc'));
  expect(ownersOf({ a: '2', bc: '' })).toEqual(owning('a', 'bc'));
  expect(ownersOf({ ab: '1', c: '1' })).toEqual(owning('ab', 'c'));
});
