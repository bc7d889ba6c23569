import { hostDirectoriesOf, isPinClaim, mountCoverage, type PersistentVolumeClaim } from '@berth/api';
import { expect, test } from 'vitest';
import { type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';
import { templateOf, type Workload } from '../src/index.ts';

const file = (...services: readonly string[]) => ({
  'compose.yaml': `services:\n${services.map((each, at) => `  s${at}: { image: app, restart: always, ${each} }`).join('\n')}`,
  'app.conf': 'text',
});
const claimsOf = ({ stack }: Converted) =>
  stack.shared.filter((object): object is PersistentVolumeClaim => object.kind === 'PersistentVolumeClaim');
const listed = (converted: Converted) => claimsOf(converted).filter(isPinClaim).map(hostDirectoriesOf);

test.each([
  ['volumes: ["./data:/d"]', ['/srv/shop/data included']],
  ['volumes: ["/srv/shop/data:/d"]', ['/srv/shop/data included']],
  ['volumes: ["./data:/d/"], x-berth-backup: { /d: false }', ['/srv/shop/data BindMount']],
  ['volumes: [".:/app"]', ['/srv/shop BindMount']],
  ['volumes: [".:/app"], x-berth-backup: { /app: true }', ['/srv/shop included']],
  ['volumes: ["../shop2:/d"]', ['/srv/shop2 BindMount']],
  ['volumes: ["/mnt/a:/a", "/mnt/b:/b"], x-berth-backup: { /a: true }', ['/mnt/a included', '/mnt/b BindMount']],
  ['volumes: ["./app.conf:/c"]', ['/srv/shop/app.conf BindMount']],
  ['volumes: ["./data:/d"], x-berth-pin: false', ['/srv/shop/data Unpinned']],
  ['volumes: ["./data:/d:ro", "/run/app.sock:/s"], devices: [/dev/fuse]', []],
])('backups of %s', (service, expected) => {
  const converted = convert(file(service));
  const facts = { claims: claimsOf(converted), isLocal: () => true, isOfStack: true, hasEarlierServers: false };
  const mounts = mountCoverage(
    templateOf(converted.stack.services[0]?.workload as Workload).spec ?? { containers: [] },
    facts,
  );
  expect([...converted.errors, ...mounts.map(({ reason = 'included', source }) => `${source} ${reason}`)]).toEqual(
    expected,
  );
});

test('each service that uses a directory lists its outermost path', () => {
  const mounts = ['./public:/p', './public/system:/s', './public/system:/s:ro', '.:/app'];
  expect(listed(convert(file(...mounts.map((mount) => `volumes: ["${mount}"]`))))).toEqual(
    mounts.map(() => ['/srv/shop/public']),
  );
});

test('x-berth-backup changes no workload', () => {
  const [plain, chosen] = ['', ', x-berth-backup: { /d: true }'].map((key) =>
    convert(file(`volumes: ["/mnt/a:/d"]${key}`)).find('Deployment', 's0'),
  );
  expect(chosen).toEqual(plain);
});

test('a directory stays listed when nodes join, but not when a file takes its place', () => {
  const files = file('volumes: ["/srv/shop/data:/d"]');
  const cluster = deployed(convert(files));
  expect(listed(convert(files, { cluster, hasLocalNodes: false }))).toEqual([['/srv/shop/data']]);
  expect(listed(convert({ ...files, data: 'text' }, { cluster }))).toEqual([[]]);
});

test('a directory stays on its node when a removed stack is deployed again after nodes have joined', () => {
  const files = file('volumes: ["./data:/d"]');
  const first = convert(files);
  const again = convert(files, { cluster: { ...deployed(first), workloads: new Map() }, hasLocalNodes: false });
  expect(listed(again)).toEqual([['/srv/shop/data']]);
  expect(again.find('Deployment', 's0')).toEqual(first.find('Deployment', 's0'));
});

test.each([
  ['volumes: ["./data:/d"], x-berth-backup: { ./data: true }', 'expected the path of a mount in the container'],
  ['volumes: ["./app.conf:/c"], x-berth-backup: { /c: true }', 'it is not a writable directory of the node'],
  ['volumes: ["./a:/a", "./a/b:/b"], x-berth-backup: { /b: false }', 'backups include all of /srv/shop/a'],
  ['volumes: ["./a:/a"], x-berth-pin: false, x-berth-backup: { /a: true }', 'no claim pins the service'],
])('a choice without effect is reported: %s', (service, message) => {
  const { errors, warnings } = convert(file(service));
  expect([...errors, ...warnings].join()).toContain(message);
});
