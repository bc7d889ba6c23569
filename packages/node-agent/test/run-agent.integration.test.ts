import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';

// Processes and sockets are slow on a busy host.

const main = fileURLToPath(new URL('../src/main.ts', import.meta.url));

let directory = '';
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-run-agent-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

function agent(...args: readonly string[]) {
  return spawnSync(process.execPath, [main, ...args, '--data-dir', directory], { encoding: 'utf8' });
}

test('a usage error exits with 2 and points to --help', () => {
  expect(agent('--name', 'Not A Name')).toMatchObject({
    status: 2,
    stdout: '',
    stderr:
      'berth agent: --name must be a DNS-1123 subdomain of at most 50 characters, got "Not A Name"\nberth agent --help lists all flags\n',
  });
});

test('a startup failure exits with 1 and a one-line message', () => {
  const { status, stderr } = agent('--name', 'n1');
  expect(status).toBe(1);
  expect(stderr).toBe(
    'berth agent: node n1 has not joined a cluster yet: pass --server and --token (from `berth token create`)\n',
  );
});
