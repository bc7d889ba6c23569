import { execFile } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startProgram } from '../../src/sandbox/start-program.ts';

const run = promisify(execFile);
let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-start-'));
  await writeFile(join(directory, 'start'), startProgram(process.arch === 'arm64' ? 'arm64' : 'amd64'));
  await chmod(join(directory, 'start'), 0o755);
});
afterEach(() => rm(directory, { recursive: true }));

async function started(texts: readonly (string | Buffer)[], ...command: readonly string[]): Promise<string> {
  const content = texts.flatMap((text) => [Buffer.from(text), Buffer.from([0])]);
  await writeFile(join(directory, 'file'), Buffer.concat(content));
  const options = { env: { BYTES: 'none', BYTES_TOO: 'kept' }, encoding: 'latin1' } as const;
  return (await run(join(directory, 'start'), [join(directory, 'file'), ...command], options)).stdout;
}

test('a program gets binary variables and unchanged arguments', async () => {
  const bytes = Buffer.concat([Buffer.from('BYTES='), Buffer.from([0x80, 0xff])]);
  const places = ['/nowhere/env', '/usr/bin/env', '/bin/env'];
  expect(await started([bytes, '', ...places, ''], 'env', 'MORE=1')).toBe('BYTES=\x80\xff\nBYTES_TOO=kept\nMORE=1\n');
});

test('a missing program exits like an unknown shell command', async () => {
  await expect(started(['', '/nowhere/env', ''], 'env')).rejects.toMatchObject({ code: 127 });
});
