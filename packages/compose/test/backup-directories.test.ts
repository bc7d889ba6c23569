import type { PersistentVolumeClaim } from '@berth/api';
import { hostDirectoriesOf, isPinClaim, workloadMounts } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { type Converted, convert, deployed } from '../../../test/support/compose/converted.ts';

const file = (...services: readonly string[]) => ({
  'compose.yaml': `services:\n${services.map((each, at) => `  s${at}: { image: app, restart: always, ${each} }`).join('\n')}`,
  'app.conf': 'text',
});
const claimsOf = ({ stack }: Converted) =>
  stack.shared.filter((object): object is PersistentVolumeClaim => object.kind === 'PersistentVolumeClaim');
const listed = (converted: Converted) => claimsOf(converted).filter(isPinClaim).map(hostDirectoriesOf);

/** The coverage of all mounts, as the cluster would find it. */
function coverageOf(converted: Converted): readonly string[] {
  const objects = [...converted.stack.shared, ...converted.stack.services.map(({ workload }) => workload)];
  const mounts = workloadMounts(objects, { isLocal: () => true });
  return [...converted.errors, ...mounts.map(({ reason = 'included', source }) => `${source} ${reason}`)];
}

test.each([
  ['volumes: ["./data:/d"]', ['/srv/shop/data included']],
  ['volumes: ["./data:/d/"], x-berth-backup: { /d: false }', ['/srv/shop/data Excluded']],
  ['volumes: [".:/app"]', ['/srv/shop included']],
  ['volumes: ["../shop2:/d"]', ['/srv/shop2 included']],
  ['volumes: ["/mnt/a:/a", "/mnt/b:/b"], x-berth-backup: { /b: false }', ['/mnt/a included', '/mnt/b Excluded']],
  ['volumes: [".:/a", "./b:/b"], x-berth-backup: { /b: false }', ['/srv/shop included', '/srv/shop/b Excluded']],
  ['volumes: [".:/a", "./b:/b"], x-berth-backup: { /a: false }', ['/srv/shop Excluded', '/srv/shop/b included']],
  ['volumes: ["./app.conf:/c"]', ['/srv/shop/app.conf included']],
  ['volumes: ["./data:/d"], x-berth-pin: false', ['/srv/shop/data Unpinned']],
  ['volumes: ["./data:/d"], x-berth-pin: false, x-berth-backup: { /d: false }', ['/srv/shop/data Excluded']],
  ['volumes: ["/:/host", "/run/media/a:/a"]', ['/ SystemPath', '/run/media/a SystemPath']],
  ['volumes: ["/:/host"], x-berth-backup: { /host: false }', ['/ Excluded']],
  ['volumes: ["./data:/d:ro", "/run/app.sock:/s"], devices: [/dev/fuse]', []],
])('backups of %s', (service, expected) => {
  expect(coverageOf(convert(file(service)))).toEqual(expected);
});

test.each([
  ['', '', '', 'included included NotLocal'],
  ['x-berth-backup: false', '', '', 'Excluded Excluded Excluded'],
  ['x-berth-backup: false', 'x-berth-backup: true', '', 'Excluded included NotLocal'],
  ['x-berth-backup: false', '', '/a: true', 'included Excluded Excluded'],
  ['', 'x-berth-backup: false', '', 'included Excluded Excluded'],
  ['', '', '/d: false, /n: false', 'included Excluded Excluded'],
])(
  'the nearest choice counts: "%s" at the top, "%s" on the volumes, "%s" on the service',
  (top, volume, own, expected) => {
    const text = `${top}
services: { db: { image: app, restart: always, volumes: ["./a:/a", "data:/d", "nas:/n"], x-berth-backup: { ${own} } } }
volumes: { data: { ${volume} }, nas: { driver_opts: { type: nfs, o: addr=nas, device: ":/a" }, ${volume} } }`;
    const converted = convert({ 'compose.yaml': text });
    expect(coverageOf(converted).map((line) => line.split(' ').at(-1))).toEqual(expected.split(' '));
    expect(converted.warnings.join()).not.toContain('x-berth-backup');
  },
);

test('while a machine is older, only directories without links are added', () => {
  const files = file('volumes: ["./data:/d", "./app.conf:/c"]');
  expect(listed(convert(files, { cluster: { lacksHostFiles: true } }))).toEqual([['/srv/shop/data']]);
});

test('each service that uses a directory lists its outermost path', () => {
  const mounts = ['./public:/p', './public/system:/s', './public/system:/s:ro', '.:/app'];
  expect(listed(convert(file(...mounts.map((mount) => `volumes: ["${mount}"]`))))).toEqual(
    mounts.map(() => ['/srv/shop']),
  );
});

test('x-berth-backup changes no workload', () => {
  const [plain, chosen] = ['', ', x-berth-backup: { /d: false }'].map((key) =>
    convert(file(`volumes: ["/mnt/a:/d"]${key}`)).find('Deployment', 's0'),
  );
  expect(chosen).toEqual(plain);
});

test('a directory stays listed when nodes join', () => {
  const files = file('volumes: ["/srv/shop/data:/d"]');
  const cluster = deployed(convert(files));
  expect(listed(convert(files, { cluster, hasLocalNodes: false }))).toEqual([['/srv/shop/data']]);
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
  ['volumes: ["./a:/a:ro"], x-berth-backup: { /a: true }', 'the mount has no data to back up'],
  ['volumes: ["./a:/a", "./a:/b"], x-berth-backup: { /a: true, /b: false }', 'another x-berth-backup includes'],
  ['volumes: [".:/a", "./b:/b", "./b/c:/c"], x-berth-backup: { /b: false }', 'backups include /srv/shop/b/c and'],
])('a choice without effect is reported: %s', (service, message) => {
  const { errors, warnings } = convert(file(service));
  expect([...errors, ...warnings].join()).toContain(message);
});
