import { expect, test } from 'vitest';
import { copy, idOf, key, nodeOf, recordOn, spec, words } from '../../../test/support/controllers/image-fixtures.ts';
import { ImageReports, imageRecordKey, type LoadedImage, withCopy, withImage, withStack } from '../src/entry/images.ts';

const reportsOf = (reports: Readonly<Record<string, unknown>>, nodes = words('a1 a2 a3:lost').map(nodeOf)) =>
  new ImageReports(
    nodes,
    (name) => reports[name],
    (namespace) => (namespace === 'deleted' ? undefined : 'now'),
  );
const reportWith = (fields: object) => ({ images: [{ ...copy(1, 0, []).images[0], ...fields }] });

test('the name of a record shows its image, and differs for similar images', () => {
  const keyOf = (image: string, architecture = 'amd64') => imageRecordKey({ image, architecture });
  expect(key).toMatch(/^default\/web-latest-amd64-\w+$/);
  expect(keyOf('team/web:1')).toMatch(/^kube-system\/team-web-1-amd64-\w+$/);
  expect(keyOf('team/web:1')).not.toBe(keyOf('team-web:1'));
  const long = `${'a'.repeat(200)}:1`;
  expect(keyOf(long)).not.toBe(keyOf(long, 'arm64'));
});

test('a load replaces the stack of a record, and keeps its other labels', () => {
  const image = { metadata: { labels: { team: 'a', 'berth.dev/stack': 'old' } } } as unknown as LoadedImage;
  expect(withStack(image, 'shop').metadata.labels).toStrictEqual({ team: 'a', 'berth.dev/stack': 'shop' });
  expect(withStack(image, undefined).metadata.labels).toStrictEqual({ team: 'a' });
});

test('adding a copy affects only the entries of its node', () => {
  expect(withCopy(recordOn('a1', 'a2 a3', { outdatedNodes: ['a2', 'a3'] }), 'a2').copies).toEqual(
    recordOn('a1 a2', 'a3', { outdatedNodes: ['a3'] }).copies,
  );
});

test.each([
  { image: 1 },
  { image: 'berth.local/default/No Name' },
  { image: 'berth.local/deleted/web:1' },
  { contentId: 'short' },
  { contentId: [idOf(1)] },
  { owners: 'now' },
  { sizeBytes: -1 },
  { loadedAtMs: 0.5 },
])('a reported image with %j gets no record', (fields) => {
  expect([{}, fields].map((each) => [...reportsOf({ a1: reportWith(each) }).keys()])).toEqual([[key], []]);
});

test('a digest marks only a shared image as pulled', () => {
  const node = { ...nodeOf('a1'), status: { images: [{ names: ['web:1', spec.image, 'web@sha256:1'] }] } };
  const images = ['web:1', spec.image].flatMap((image) => reportWith({ image }).images);
  expect([...reportsOf({ a1: { images } }, [node]).keys()]).toEqual([key]);
});

test('a failed copy is remembered until its node has the image or is removed', () => {
  const after = reportsOf({ a1: copy(1, 1) }).applyTo(key, recordOn('', 'a1 a2 removed'));
  expect(after?.copies?.failures).toEqual([{ node: 'a2', message: 'full' }]);
});

test('a restored record keeps its backup until a ready node has the image', () => {
  const backup = { target: 't', backupUid: 'b', namespace: 'default', snapshot: 's' };
  const kept = [{}, { a3: copy(1, 1) }, { a1: copy(2, 1) }, { a1: copy(1, 1), a3: copy(1, 1) }].map(
    (reports) => reportsOf(reports).applyTo(key, recordOn('', '', { backup }))?.copies?.backup,
  );
  expect(kept).toEqual([backup, backup, backup, undefined]);
});

test.each(['a1 a2', ''])('a shared image on "%s" follows the last of two loads', (held) => {
  const shared = { ...spec, image: 'web:1' };
  const [a1, a2] = [2, 3].map((at) => reportWith({ image: 'web:1', contentId: idOf(at), loadedAtMs: at * 1_000 }));
  const before = { ...withImage(undefined, shared), copies: { nodes: words(held) } };
  expect(reportsOf({ a1, a2 }).applyTo(imageRecordKey(shared), before)).toMatchObject({
    spec: { contentId: idOf(3) },
    copies: { nodes: ['a2'], outdatedNodes: ['a1'] },
  });
});
