import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld, runProcess } from '@berth/world';
import { expect, test } from 'vitest';
import { Repository } from '../src/index.ts';
import { resticError } from '../src/restic-error.ts';

// Without keys, restic would ask the metadata service of a cloud. A script takes its place here, so nothing is sent.
const url = 's3:http://127.0.0.1:1/bucket';

async function recordingRestic() {
  const directory = await temporaryDirectory('restic');
  const [program, record] = [join(directory.path, 'restic'), join(directory.path, 'started')];
  await writeFile(program, `#!/bin/sh\n: > ${record}\n`, { mode: 0o755 });
  return Object.assign(directory, { program, hasStarted: () => existsSync(record) });
}

test.each([
  [{}, false],
  [{ accessKeyId: 'a' }, false],
  [{ accessKeyId: '', secretAccessKey: 'b' }, false],
  [{ accessKeyId: 'a', secretAccessKey: 'b' }, true],
])('with the credentials %j, Berth starts restic: %s', async (credentials, starts) => {
  await using restic = await recordingRestic();
  const host = {
    world: realWorld,
    temporaryDirectory: restic.path,
    enter: { command: [restic.program], filePrefix: '' },
  };
  const repository = new Repository(host, { url, password: 'p', credentials }, new AbortController().signal);
  const result = await repository.check().then(() => 'started', String);
  expect(result).toMatch(starts ? 'started' : `the credentials for ${url} lack`);
  expect(restic.hasStarted()).toBe(starts);
});

const manual = await readFile(new URL('../../../docs/reference/backups.md', import.meta.url), 'utf8');
const messages = ['already locked', 'ciphertext', 'no matching ID'].map(
  (output) => resticError(url, output, { isRestore: false }).message,
);

test.each([
  /```sh\n([^`]*restic -r s3:[^`]*)```/.exec(manual)?.[1] ?? 'the manual has no command for S3',
  ...messages.map((message) => /"([^"]*restic -r[^"]*)"/.exec(message)?.[1] ?? message),
])('%j starts restic only with both keys', async (command) => {
  await using restic = await recordingRestic();
  const runWith = (keys: object) =>
    runProcess('/bin/sh', ['-c', command], { env: { PATH: restic.path, ...keys }, timeoutMs: 60_000 });
  await expect(runWith({ AWS_ACCESS_KEY_ID: 'a' })).rejects.toThrow();
  await expect(runWith({ AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: 'b' })).rejects.toThrow();
  expect(restic.hasStarted()).toBe(false);
  await runWith({ AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' });
  expect(restic.hasStarted()).toBe(true);
});
