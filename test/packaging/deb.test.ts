// Requires: dpkg-deb

import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../system/support/command.ts';
import { bundleChecks } from './bundle-checks.ts';
import { copyCheckout } from './checkout-copy.ts';

const directory = mkdtempSync(join(tmpdir(), 'berth-deb-'));
const root = join(directory, 'root');
let file = '';

beforeAll(async () => {
  // Compressing and unpacking the Node binary would take a third of the time.
  // `berth server add` runs this build on the user's computer, so it must need no other program.
  const env = { DPKG_DEB_COMPRESSOR_LEVEL: '0', PATH: join(directory, 'no-programs') };
  const cwd = copyCheckout(join(directory, 'with spaces'));
  await run(process.execPath, ['scripts/deb.mjs', directory], { cwd, env });
  file = join(directory, readdirSync(directory).find((name) => name.endsWith('.deb')) ?? '');
  await run('dpkg-deb', ['--extract', file, root]);
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test('the package declares its name and dependencies', async () => {
  const [name, depends, recommends] = await Promise.all(
    ['Package', 'Depends', 'Recommends'].map((field) => run('dpkg-deb', ['--field', file, field])),
  );
  expect(name).toBe('berth\n');
  for (const needed of [
    'nftables',
    'iproute2',
    'conntrack',
    'iptables',
    'haproxy',
    'wireguard-tools',
    'wireguard-go',
    'rsync',
  ])
    expect(depends).toContain(needed);
  expect(recommends).toContain('docker.io | docker-ce');
  // Without this alternative, apt replaces a time server that is installed already.
  expect(recommends).toContain('| time-daemon');
});

test('every entry belongs to root, and only root can change it', async () => {
  const entries = (await run('dpkg-deb', ['--contents', file])).trim().split('\n');
  const kinds = new Set(entries.map((line) => line.split(' ', 2).join(' ')));
  expect([...kinds].sort()).toEqual(['-rw-r--r-- 0/0', '-rwxr-xr-x 0/0', 'drwxr-xr-x 0/0', 'lrwxrwxrwx 0/0']);
});

test('the package states its size, and its copyright file names the licences that it installs', async () => {
  const kibibytes = Number(await run('dpkg-deb', ['--field', file, 'Installed-Size']));
  const measured = Number.parseInt(await run('du', ['--summarize', '--apparent-size', '-k', root]), 10);
  expect(kibibytes / measured).toBeCloseTo(1, 1);
  const paths = readFileSync(join(root, 'usr/share/doc/berth/copyright'), 'utf8').match(/\/usr\/\S+\w/g) ?? [];
  expect(paths.map((path) => existsSync(join(root, path)))).toEqual([true, true]);
});

test('a service that was enabled when the package was removed runs again after the next installation', async () => {
  const machine = join(directory, 'machine');
  const scripts = join(directory, 'control');
  for (const path of ['run/systemd/system', 'etc/berth', 'bin']) mkdirSync(join(machine, path), { recursive: true });
  const systemctl = '#!/bin/sh\n[ "$1" != is-enabled ] || exec test "$3" = berth-agent.service\necho "$@"\n';
  writeFileSync(join(machine, 'bin/systemctl'), systemctl, { mode: 0o755 });
  await run('dpkg-deb', ['--control', file, scripts]);
  const env = { DPKG_ROOT: machine, PATH: `${machine}/bin:${process.env['PATH']}` };
  await run(join(scripts, 'prerm'), ['remove'], { env });
  const install = () => run(join(scripts, 'postinst'), ['configure', '0.1.0'], { env });
  expect((await install()).match(/^(enable|start) .*/gm)).toEqual([
    'enable berth-agent.service',
    'start berth-agent.service',
  ]);
  expect(await install()).not.toContain('enable');
});

/** A machine with an agent, whose `systemctl` only prints its arguments, and whose `berth` also exits with `code`. */
async function machineWithAgent(code: number) {
  const machine = mkdtempSync(join(directory, 'machine-'));
  const files = {
    'run/systemd/system/unit': '',
    'etc/berth/agent.env': '',
    'bin/systemctl': '#!/bin/sh\necho "systemctl $*"\n',
    'usr/lib/berth/berth': `#!/bin/sh\necho "berth $*"\nexit ${code}\n`,
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(machine, path)), { recursive: true });
    writeFileSync(join(machine, path), text, { mode: 0o755 });
  }
  await run('dpkg-deb', ['--control', file, join(machine, 'control')]);
  const env = { DPKG_ROOT: machine, PATH: `${machine}/bin:${process.env['PATH']}` };
  const script = (line: string) => run('sh', ['-c', `${machine}/control/${line} 2>&1`], { env });
  async function remove(): Promise<string> {
    const output = await script('prerm remove');
    rmSync(join(machine, 'usr/lib/berth'), { recursive: true });
    return output + (await script('postrm remove'));
  }
  return { script, remove, left: () => ['etc', 'usr/lib'].flatMap((path) => readdirSync(join(machine, path))) };
}

test('a removal says what keeps running, and a purge uninstalls it and keeps the data', async () => {
  const { left, remove, script } = await machineWithAgent(0);
  const output = await remove();
  expect(output).toMatch(/the pods of this node.* keep running[\s\S]*apt purge berth/);
  expect(output).not.toContain('berth uninstall');
  expect(await script('postrm purge')).toContain('berth uninstall --keep-data\n');
  expect(left()).toEqual([]);
});

test('a purge whose cleanup fails keeps the program, and names the command that finishes it', async () => {
  const { left, remove, script } = await machineWithAgent(1);
  await remove();
  expect(await script('postrm purge')).toContain('then run: /usr/lib/berth-removed/berth uninstall --keep-data');
  expect(left()).toEqual(['berth-removed']);
  await script('postinst configure');
  expect(left()).toEqual([]);
});

test('an upgrade of the package only restarts the services', async () => {
  const { script } = await machineWithAgent(0);
  let output = '';
  for (const line of ['prerm upgrade 9', 'postrm upgrade 9', 'postinst configure 0.1.0']) output += await script(line);
  expect(output.replaceAll('systemctl daemon-reload\n', '')).toBe(
    'systemctl try-restart berth-server.service berth-agent.service\n',
  );
});

test('the berth command runs with the bundled runtime', async () => {
  expect(readdirSync(join(root, 'usr/bin'))).toEqual(['berth']);
  expect(await run(join(root, 'usr/bin/berth'), ['--version'])).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(await run(join(root, 'usr/bin/berth'), ['server', '--help'])).toContain('--advertise-address HOST');
});

test.each([
  ['bash', 'bash-completion/completions/berth'],
  ['zsh', 'zsh/vendor-completions/_berth'],
  ['fish', 'fish/vendor_completions.d/berth.fish'],
])('the package installs the completion script for %s', async (shell, path) => {
  const berth = join(root, 'usr/bin/berth');
  expect(readFileSync(join(root, 'usr/share', path), 'utf8')).toBe(await run(berth, ['completion', shell]));
  expect(await run(berth, ['__complete', shell, 'berth agent --token-f', '--token-f'])).toMatch(/^words\n--token-file/);
});

test('the package contains systemd units that do not start until they are configured', () => {
  for (const role of ['server', 'agent']) {
    const unit = readFileSync(join(root, `lib/systemd/system/berth-${role}.service`), 'utf8');
    expect(unit).toContain(`ExecStart=/usr/bin/berth ${role} $BERTH_FLAGS`);
    expect(unit).toContain(`ConditionPathExists=/etc/berth/${role}.env`);
  }
  expect(existsSync(join(root, 'etc'))).toBe(false);
});

// These come last, because they remove the files.
bundleChecks(join(root, 'usr/lib/berth'));
