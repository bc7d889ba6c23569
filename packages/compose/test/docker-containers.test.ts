import { withLastApplied } from '@berth/api';
import { dockerContainersOf, type FileAttributes } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { type ConversionOptions, convert, deployed } from '../../../test/support/compose/converted.ts';
import { withDeployedOwners } from '../src/convert/docker-containers.ts';
import { templateOf, type Workload } from '../src/index.ts';

const top = `
secrets: {key: {file: key.pem}, word: {environment: WORD}, outside: {external: true}}
configs: {app: {file: key.pem}, inline: {content: x}}`;
const owner = (uid: number, mode: number): FileAttributes => ({ uid, gid: uid, mode });

function converted(keys: string, options: ConversionOptions = {}) {
  const files = { 'compose.yaml': `services:\n  web: {image: a, ${keys}}${top}`, 'key.pem': 'key' };
  const result = convert(files, { variables: { WORD: 'x' }, attributes: owner(1000, 0o644), ...options });
  expect(result.errors).toEqual([]);
  const workload = result.stack.services[0]?.workload as Workload;
  return { ...result, workload, containers: dockerContainersOf(templateOf(workload).metadata) };
}

test.each([
  ['tmpfs: /run/', { '/run': [] }, /^$/],
  ['tmpfs: ["/a:exec,size=1mb,mode=0700,uid=1"]', { '/a': ['exec', 'mode=0700', 'uid=1', 'size=1048576'] }, /^$/],
  ['tmpfs: ["/a:size=10%,rbind"]', { '/a': ['size=10%'] }, /tmpfs\[0\]: ignored: rbind; expected/],
  ['volumes: [{type: tmpfs, target: /a, tmpfs: {mode: 01777, size: 1k}}]', { '/a': ['mode=1777', 'size=1024'] }, /^$/],
  ['shm_size: 1k', { '/dev/shm': ['size=1024'] }, /^$/],
])('%s has the tmpfs options %j', (keys, tmpfs, warning) => {
  const { containers, warnings } = converted(keys);
  expect([containers, warnings.join()]).toEqual([{ web: { tmpfs } }, expect.stringMatching(warning)]);
});

test('only the services that `ipc` connects share it', () => {
  const member = (name: string, keys: string) => `\n  ${name}: {image: a, network_mode: "service:web", ${keys}`;
  const { containers } = converted(`}${member('one', 'ipc: "service:web"}')}${member('other', '')}`);
  expect(containers).toEqual({ web: { sharesIpc: true }, one: { sharesIpc: true } });
});

test('a read-only volume is filled, and a variable without a value is removed from the image', () => {
  const volumes =
    'volumes: [{type: volume, target: /a/, read_only: true}, /b, {type: volume, target: /c, read_only: true, volume: {nocopy: true}}]';
  const { containers } = converted(`${volumes}, environment: [WORD, ABSENT, EMPTY=]`);
  expect(containers).toEqual({ web: { fill: ['/a'], unset: ['ABSENT'] } });
});

const source = owner(1000, 0o644);

test.each([
  ['secrets: [key, word]', { '/run/secrets/key': { source }, '/run/secrets/word': {} }],
  ['configs: [app, {source: inline, target: /etc/a, gid: "7"}]', { '/app': { source }, '/etc/a': { gid: 7 } }],
  ['secrets: [{source: key, target: /k, uid: "5", mode: 0400}]', { '/k': { uid: 5, mode: 0o400, source } }],
  ['secrets: [{source: word, uid: app, mode: 0400}]', { '/run/secrets/word': { mode: 0o444 } }],
  ['secrets: [outside]', undefined],
  ['secrets: [outside, word]', { '/run/secrets/outside': {}, '/run/secrets/word': {} }],
])('%s has the files %j', (keys, files) => {
  expect(converted(keys).containers['web']?.files).toEqual(files);
});

test('a file that an unknown user may be unable to read causes a warning until it is deployed', () => {
  const attributes = owner(501, 0o600);
  const first = converted('secrets: [key]', { attributes });
  expect(first.warnings).toEqual([
    expect.stringMatching(/^compose.yaml:2:\d+: services.web.secrets\[0\].*owner 501:501 and the mode 600.*set `uid`/),
  ]);
  expect(converted('secrets: [key]', { attributes, cluster: deployed(first) }).warnings).toEqual([]);
  for (const keys of [
    'secrets: [key], user: app',
    'secrets: [{source: key, uid: "999"}]',
    'secrets: [{source: key, mode: 0444}]',
  ])
    expect(converted(keys, { attributes }).warnings).toEqual([]);
});

test.each([
  [owner(1001, 0o664), '', '', false],
  [owner(1001, 0o600), 'mode: 0444', 'mode: 0444', false],
  [owner(1000, 0o755), '', '', true],
  [owner(1000, 0o640), '', '', true],
  [owner(1000, 0o644), 'uid: "1"', 'uid: "2"', true],
])(
  'after a deploy with 1000 and 644, the file %j with {%s} → {%s} replaces the pods: %s',
  (attributes, before, after, is) => {
    const live = withLastApplied(
      converted(`configs: [{source: app, ${before}}]`).workload as never,
      'shop',
    ) as object as Workload;
    const { workload } = converted(`configs: [{source: app, ${after}}]`, { attributes });
    const template = templateOf(withDeployedOwners(workload, live));
    expect(template).toEqual(templateOf(is ? workload : live));
  },
);
