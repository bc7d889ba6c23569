import { expect, test } from 'vitest';
import { clusterHealth, type ListObjects, problemTexts } from '../src/entry/health.ts';
import {
  namedVolumes,
  type PersistentVolumeClaim,
  resolveVolume,
  resources,
  volumeNamesOf,
  withVolumeNames,
} from '../src/index.ts';

function claim(name: string, annotations: Record<string, string>, stack?: string): PersistentVolumeClaim {
  const labels = stack === undefined ? {} : { 'berth.dev/stack': stack };
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name, namespace: 'web', labels, annotations } };
}

const labelled = (name: string, label: string, stack = 'shop') =>
  claim(name, { 'berth.dev/compose-volume': label }, stack);

const claims = [
  claim('db-data', { 'berth.dev/volume-name': 'shop_db_data' }, 'shop'),
  claim('app-cache-1', { 'berth.dev/anonymous-volume': 'app:/cache' }, 'shop'),
  labelled('dir-chat-1', './data/chat'),
  claim('old-chat', { 'berth.dev/compose-volume': './data/chat' }),
  labelled('dir-files-1', "./Ann's files"),
  claim('dir-earlier-1', {}, 'shop'),
  labelled('logs', 'logs'),
  labelled('blog-logs', 'logs', 'blog'),
  labelled('dir-tmp-1', './tmp'),
  labelled('dir-tmp-2', './tmp', 'blog'),
  labelled('flag', '--replace'),
];
const volumes = namedVolumes(claims);

function resolved(text: string): string {
  const match = resolveVolume(text, volumes);
  return match.kind === 'found' ? match.volume.storedName : match.problem;
}

test('a volume is shown with its name in the file, unless that name would not find it', () => {
  const shown = volumes.map(({ shownName }) => shownName);
  expect(shown.join(' ')).toBe(
    "db_data app:/cache ./data/chat old-chat ./Ann's files dir-earlier-1 logs blog-logs dir-tmp-1 dir-tmp-2 flag",
  );
  expect(shown.map(resolved)).toEqual(claims.map(({ metadata }) => metadata.name));
});

test.each([
  ['data/chat', 'dir-chat-1'],
  ['./data//chat/', 'dir-chat-1'],
  ['dir-chat-1', 'dir-chat-1'],
  ['app:/cache/', 'app-cache-1'],
  ['logs', 'logs'],
  ['tmp/', 'several volumes with the name "tmp/"; expected one of dir-tmp-1, dir-tmp-2'],
  ['./logs', expect.stringMatching(/^no volume "\.\/logs"; expected one of db_data, app:\/cache, /)],
  ['logs/', expect.stringMatching(/^no volume/)],
  ['', expect.stringMatching(/^no volume/)],
])('"%s" finds %s', (text, result) => {
  expect(resolved(text)).toEqual(result);
});

test.each([
  ['Claim db-data and claim web/dir-chat-1.', 'Volume db_data and volume ./data/chat in web.'],
  ['run "berth volume import dir-files-1 -n web"', `run "berth volume import './Ann'\\''s files' -n web"`],
  ['persistentvolumeclaim/db-data deleted', 'volume db_data deleted'],
  ['claim other/db-data, claim db-data-2, claim old-chat, --claim flag, --claim blog-logs', undefined],
  ['run "berth delete persistentvolumeclaim/db-data"', undefined],
])('the message %s is shown as %s', (text, shown) => {
  expect(withVolumeNames(text, volumeNamesOf(claims), 'web')).toBe(shown ?? text);
});

test('a problem keeps its stored names, and its texts for people have the name in the file', () => {
  const lost = { ...labelled('dir-chat-1', './data/chat'), status: { phase: 'Lost' } };
  const list = ((kind: unknown) => (kind === resources.persistentVolumeClaims ? [lost] : [])) as ListObjects;
  const [problem = expect.unreachable()] = clusterHealth(list, { servers: [], problems: [] }, 0).problems;
  expect(problem).toMatchObject({ subject: { name: 'dir-chat-1' }, action: expect.stringContaining('m dir-chat-1"') });
  expect(problemTexts(problem)).toMatchObject({
    subject: 'volume ./data/chat in web',
    action: expect.stringMatching(/persistentvolumeclaim\/dir-chat-1 -n web".*--claim \.\/data\/chat"/),
  });
});
