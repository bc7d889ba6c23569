import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { timeoutText, waitProgram } from '../../src/sandbox/wait-program.ts';

const directory = mkdtempSync(join(tmpdir(), 'berth-wait-'));
afterAll(() => rmSync(directory, { recursive: true }));

function file(name: string, content: string | Uint8Array, mode = 0o755): string {
  writeFileSync(join(directory, name), content, { mode });
  return join(directory, name);
}

/** The other architecture is tested too if Debian's `qemu-user` is installed. */
const platforms = (
  [
    { architecture: 'amd64', node: 'x64', emulator: '/usr/bin/qemu-x86_64' },
    { architecture: 'arm64', node: 'arm64', emulator: '/usr/bin/qemu-aarch64' },
  ] as const
).filter(({ emulator, node }) => node === process.arch || existsSync(emulator));

describe.each(platforms)('$architecture', ({ architecture, emulator, node }) => {
  const program = file(architecture, waitProgram(architecture, 20));
  const run = (name: string, candidates: readonly string[], ...command: readonly string[]) => {
    const [first = '', ...rest] = [...(node === process.arch ? [] : [emulator]), program];
    const args = [...rest, name, 'prefix', ...candidates, '', ...command];
    const { status, stderr, stdout } = spawnSync(first, args, { env: { KEPT: 'a b' }, encoding: 'utf8' });
    return { status, output: stdout + stderr };
  };

  test('the first executable file runs with the given arguments and the same environment', () => {
    mkdirSync(join(directory, 'directory'), { recursive: true });
    const candidates = ['/nowhere/sh', join(directory, 'directory'), file('text', '', 0o644), '/bin/sh', '/bin/false'];
    const script = 'echo "$KEPT"; tr "\\0" , < /proc/$$/cmdline; exit 7';
    expect(run(hostname(), candidates, 'name', '-c', script, '', 'last')).toEqual({
      status: 7,
      output: `a b\nname,-c,${script},,last,`,
    });
  });

  test('a script runs with its interpreter', () => {
    const script = file('script', '#!/bin/sh\necho "$0 $1"');
    expect(run(hostname(), [script], 'script', 'one')).toEqual({ status: 0, output: `${script} one\n` });
  });

  test.each([`${hostname()}x`, hostname().slice(0, -1)])('nothing runs without the host name %s', (name) => {
    expect(run(name, ['/bin/true'], 'true')).toEqual({ status: 125, output: `${timeoutText}\n` });
  });

  test.each([
    [[], 'no such file or directory'],
    [['/nowhere'], 'no such file or directory'],
    [['/bin/sh/below'], 'not a directory'],
    [['/etc/passwd'], 'permission denied'],
    [['/etc'], 'permission denied'],
  ])('the candidates %j are reported with: %s', (candidates, reason) => {
    expect(run(hostname(), candidates, 'name')).toEqual({ status: 127, output: `prefix: ${reason}\n` });
  });

  test.each([
    ['#!/nowhere\n', 'no such file or directory'],
    ['echo no interpreter\n', 'exec format error'],
  ])('the executable file %j fails with: %s', (content, reason) => {
    const path = file('broken', content);
    expect(run(hostname(), [path, '/bin/true'], 'broken')).toEqual({ status: 1, output: `exec ${path}: ${reason}\n` });
  });
});
