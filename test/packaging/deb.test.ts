import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../system/support/command.ts';
import { copyCheckout } from './checkout-copy.ts';

const folder = mkdtempSync(join(tmpdir(), 'berth-deb-'));
const root = join(folder, 'root');
let file = '';

beforeAll(async () => {
  // To compress the program of Node and unpack it again would be a third of all the work.
  const env = { DPKG_DEB_COMPRESSOR_LEVEL: '0' };
  await run('npm', ['run', 'deb', '--', folder], { cwd: copyCheckout(folder), env });
  file = join(folder, readdirSync(folder).find((name) => name.endsWith('.deb')) ?? '');
  await run('dpkg-deb', ['--extract', file, root]);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the package says what it is and what it needs', async () => {
  const [name, depends, recommends] = await Promise.all(
    ['Package', 'Depends', 'Recommends'].map((field) => run('dpkg-deb', ['--field', file, field])),
  );
  expect(name).toBe('berth\n');
  for (const needed of ['nftables', 'iproute2', 'conntrack', 'iptables']) expect(depends).toContain(needed);
  expect(recommends).toContain('docker.io | docker-ce');
});

test('its command runs with what came along', async () => {
  expect(readdirSync(join(root, 'usr/bin'))).toEqual(['berth']);
  expect(await run(join(root, 'usr/bin/berth'), ['--version'])).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(await run(join(root, 'usr/bin/berth'), ['server', '--help'])).toContain('--advertise-address HOST');
});

test('it brings the units, which start nothing before a service was made of them', () => {
  for (const role of ['server', 'agent']) {
    const unit = readFileSync(join(root, `lib/systemd/system/berth-${role}.service`), 'utf8');
    expect(unit).toContain(`ExecStart=/usr/bin/berth ${role} $BERTH_FLAGS`);
    expect(unit).toContain(`ConditionPathExists=/etc/berth/${role}.env`);
  }
  expect(existsSync(join(root, 'etc'))).toBe(false);
});
