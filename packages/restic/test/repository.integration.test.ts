// Requires: root, restic, mkfs.xfs, setfacl

import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readdir, readFile, readlink, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { backupDamageText } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { messageOf, realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { mountSmallXfs } from '../../../test/support/node-agent/small-xfs.ts';
import { Repository, type ResticHost } from '../src/index.ts';

const run = promisify(execFile);

function repositoryIn(directory: string, command: readonly string[] = []): Repository {
  const host: ResticHost = {
    world: realWorld,
    temporaryDirectory: join(directory, 'temporary'),
    enter: { command, filePrefix: '' },
  };
  return new Repository(
    host,
    { url: join(directory, 'target'), password: 'p', credentials: {} },
    new AbortController().signal,
  );
}

test('a restore notices one changed bit in the content of a file', async () => {
  await using directory = await temporaryDirectory('restic');
  const [data, repository] = [join(directory.path, 'data'), repositoryIn(directory.path)];
  await mkdir(data);
  await writeFile(join(data, 'photo'), randomBytes(300_000));
  await repository.create();
  const { snapshot } = await repository.backup(data, { tags: [] });
  const pack = (await run('find', [join(directory.path, 'target/data'), '-type', 'f', '-size', '+200k'])).stdout.trim();
  const bytes = await readFile(pack);
  bytes.writeUInt8(bytes.readUInt8(5_000) ^ 1, 5_000);
  await writeFile(pack, bytes);
  await expect(repository.restore(snapshot, join(directory.path, 'restored'))).rejects.toThrow(backupDamageText);
});

test('a full target is named at once, and its earlier backup stays restorable', async () => {
  await using directory = await temporaryDirectory('restic');
  const { path } = directory;
  const data = join(path, 'data');
  await mkdir(data);
  await symlink('/etc', join(data, 'link'));
  const repository = repositoryIn(path);
  await repository.create();
  const { snapshot } = await repository.backup(data, { tags: [], isUntrusted: true });

  // In a private mount namespace, the directory for data packs is a small file system.
  const packs = join(path, 'target/data');
  const script = `cp -a ${packs} ${path}/packs && mount -t tmpfs -o size=1m none ${packs} && cp -a ${path}/packs/. ${packs} && exec "$@"`;
  const unshare = ['unshare', '--mount', ...(process.geteuid?.() === 0 ? [] : ['--map-root-user'])];
  await writeFile(join(data, 'large'), randomBytes(3 * 2 ** 20));
  await expect(repositoryIn(path, [...unshare, 'sh', '-c', script, 'sh']).backup(data, { tags: [] })).rejects.toThrow(
    `the target ${path}/target is full: add space`,
  );
  const count = async (name: string): Promise<number> => (await readdir(join(path, 'target', name))).length;
  expect([await count('snapshots'), await count('locks'), await readdir(join(path, 'temporary'))]).toEqual([1, 0, []]);
  await repository.restore(snapshot, join(path, 'restored'));
  expect(await readdir(join(path, 'restored/data'))).toEqual(['link']);
  expect(await readlink(join(path, 'restored/data/link'))).toBe('/etc');
});

test('a restore onto XFS keeps the ACLs of a backup from another file system', async () => {
  await using directory = await temporaryDirectory('restic');
  const { path } = directory;
  using _xfs = mountSmallXfs(join(path, 'xfs'));
  await run('sh', ['-ec', 'mkdir data; touch data/file; setfacl -m u:123:rw data/file'], { cwd: path });
  const repository = repositoryIn(path);
  await repository.create();
  const { snapshot } = await repository.backup(join(path, 'data'), { tags: [], isUntrusted: true });
  await repository.restore(snapshot, join(path, 'xfs'));
  expect((await run('getfacl', ['-n', join(path, 'xfs/data/file')])).stdout).toContain('user:123:rw-');
});

test('without restic, the error names the package to install', async () => {
  await using directory = await temporaryDirectory('restic');
  const { stdout: shell } = await run('sh', ['-c', 'command -v sh']);
  await symlink(shell.trim(), join(directory.path, 'sh'));
  const repository = repositoryIn(directory.path, ['env', `PATH=${directory.path}`]);
  await expect(repository.backup(directory.path, { tags: [] })).rejects.toThrow(
    'restic is not installed: install the package restic',
  );
});

test('the lock of a lost machine is removed with the command that the error names', async () => {
  await using directory = await temporaryDirectory('restic');
  const { path } = directory;
  const data = join(path, 'data');
  await mkdir(join(data, 'rows'), { recursive: true });
  const repository = repositoryIn(path);
  await repository.create();
  const env = { ...process.env, RESTIC_PASSWORD: 'p', RESTIC_CACHE_DIR: join(path, 'cache') };
  // This command holds an exclusive lock while it waits for the new password. The host name is private to it.
  const script = 'hostname lost && exec restic -r "$0" key passwd';
  using holder = spawn('unshare', ['--uts', 'sh', '-c', script, repository.access.url], { env });
  await expect.poll(() => readdir(join(path, 'target/locks'))).toEqual([expect.stringMatching(/^\w{64}$/)]);
  holder.kill('SIGKILL');
  await once(holder, 'exit');
  const backUp = () => repository.backup(data, { tags: [], isUrgent: true });
  const message = await backUp().then(() => '', messageOf);
  expect(message).toMatch(/is locked by PID \d+ on lost/);
  await run('restic', /"restic ([^"]*)"/.exec(message)?.[1]?.split(' ') ?? [], { env });
  await repository.restore((await backUp()).snapshot, join(path, 'restored'));
  expect(await readdir(join(path, 'restored/data'))).toEqual(['rows']);
});
