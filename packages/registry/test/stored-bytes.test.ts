import { type Revision, revision } from '@berth/store';
import { expect, test } from 'vitest';
import { decodeStored, framed, listBytes, type StoredBytes, withResourceVersion } from '../src/index.ts';

function stored(name: string, at: number): StoredBytes {
  const text = JSON.stringify({
    kind: 'Pod',
    apiVersion: 'v1',
    metadata: { name, uid: `ü-${name}` },
    spec: { note: '"metadata":{' },
  });
  return { value: new TextEncoder().encode(text), modRevision: revision(at) };
}

const head = { kind: 'PodList', apiVersion: 'v1', resourceVersion: '9' };

test('the resourceVersion is inserted at the start of metadata, and nothing else changes', () => {
  const answer = withResourceVersion(stored('web', 7)).toString();
  expect(answer).toBe(
    '{"kind":"Pod","apiVersion":"v1","metadata":{"resourceVersion":"7","name":"web","uid":"ü-web"},"spec":{"note":"\\"metadata\\":{"}}\n',
  );
});

test.each([0, 1, 3])('a list of %i objects is valid JSON and contains its items without their kind', (count) => {
  const items = Array.from({ length: count }, (_, index) => stored(`web-${index}`, index + 10));
  const list = JSON.parse(listBytes({ ...head, continue: 'next', remainingItemCount: 5 }, items).toString());
  expect(list.metadata).toEqual({ resourceVersion: '9', continue: 'next', remainingItemCount: 5 });
  const members = items.map(decodeStored).map(({ kind: _kind, apiVersion: _version, ...member }) => member);
  expect(list.items).toEqual(members);
  expect(list.items.map((item: { metadata: { resourceVersion: string } }) => item.metadata.resourceVersion)).toEqual(
    items.map((item) => String(item.modRevision)),
  );
});

test('what was never stored has no resourceVersion', () => {
  const answer = JSON.parse(withResourceVersion(stored('web', 0)).toString());
  expect(answer.metadata).toEqual({ name: 'web', uid: 'ü-web' });
});

test('an object is framed in a single buffer', () => {
  const line = framed(Buffer.from('{"object":'), stored('web', 3), Buffer.from('}\n')).toString();
  expect(JSON.parse(line).object.metadata.resourceVersion).toBe('3');
  expect(line.endsWith('}\n')).toBe(true);
});

test('the same bytes at another revision are another object', () => {
  const { value } = stored('web', 1);
  expect(decodeStored({ value, modRevision: 1 as Revision }).metadata.resourceVersion).toBe('1');
  expect(decodeStored({ value, modRevision: 2 as Revision }).metadata.resourceVersion).toBe('2');
});
