// Requires: root, rsync, mkfs.xfs, setfacl

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CopyTask } from '@berth/api';
import { type TemporaryDirectory, temporaryDirectory } from '@berth/testing';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { mountSmallXfs } from '../../../../test/support/node-agent/small-xfs.ts';
import { fingerprint, shell, TwoNodes } from '../../../../test/support/node-agent/two-nodes.ts';
import { fullCheckMs } from '../../src/volume/capture/prepared-trees.ts';
import { volumeInventory } from '../../src/volume/copy/volume-inventory.ts';
import { removeTree } from '../../src/volume/files/remove-tree.ts';
import { updateRecord } from '../../src/volume/records/directory-records.ts';

let scratch: TemporaryDirectory;
beforeEach(async () => {
  scratch = await temporaryDirectory('volume-copies');
});
afterEach(() => scratch[Symbol.asyncDispose]());

function refreshOf(...directories: readonly string[]): Partial<CopyTask> {
  return { mode: 'standby', pauseSeconds: 60, refresh: { id: 'refresh', directories } };
}

// Mounts and owners need root.
describe('copying a volume with rsync', () => {
  test('a move makes an equal copy, also of files with unusual names, and reports progress', async () => {
    const nodes = new TwoNodes(scratch.path);
    shell(
      nodes.data,
      `mkdir -p a/b empty; head -c 300000 /dev/urandom >a/b/file; truncate -s 64M sparse; echo end >>sparse
      ln -s ../../outside a/relative; echo x >"$(printf 'new\\nline \\377')"; echo x >./--delete; chown 1234 .; chmod 1770 .`,
    );
    const bytes: number[] = [];
    await nodes.run({ mode: 'first' }, { progress: (each) => void bytes.push(each.bytes) });
    expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
    expect(statSync(join(nodes.copy, 'sparse')).blocks).toBeLessThan(1024);
    expect(bytes.at(-1)).toBeGreaterThanOrEqual(300_000);
  });

  test('a move from ext4 to XFS keeps ACLs', async () => {
    using _xfs = mountSmallXfs(join(scratch.path, 'target'));
    const nodes = new TwoNodes(scratch.path);
    shell(nodes.data, 'touch file; setfacl -m u:123:rw file');
    await nodes.run({ mode: 'first' });
    await nodes.run({ mode: 'final' });
    expect(shell(nodes.copy, 'getfacl -n file')).toContain('user:123:rw-');
  });

  test('the final copy finds a change that keeps size and time, a deletion, and a hard link that was broken', async () => {
    const nodes = new TwoNodes(scratch.path);
    shell(
      nodes.data,
      'echo old >hidden; touch -d 2020-01-01 hidden; echo 1 >gone; echo 1 >one; ln one two; ln one three',
    );
    await nodes.run({ mode: 'first' });
    shell(nodes.data, 'echo new >hidden; touch -d 2020-01-01 hidden; rm gone; cp -p one next; mv next two');
    expect(await nodes.run({ mode: 'final' })).toEqual({ isConsistent: true });
    expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
  });

  test('symbolic links to other volumes are neither read nor written through', async () => {
    const nodes = new TwoNodes(scratch.path);
    const others = [nodes.source, nodes.target].map(({ directories }) => directories.persistentVolume('other'));
    for (const other of others) shell(nodes.root, `mkdir ${other}; echo secret >${other}/file`);
    shell(nodes.data, `ln -s ../other relative; ln -s ${others[1]} absolute; ln -s ../other/file file`);
    await nodes.run({ mode: 'first' });
    expect(shell(nodes.copy, 'find . -type f')).toBe('');
    shell(
      nodes.data,
      'rm *; mkdir relative absolute; for f in relative/file absolute/file file; do echo mine >$f; done',
    );
    await nodes.run({ mode: 'final' });
    expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
    for (const other of others) expect(readFileSync(join(other, 'file'), 'utf8')).toBe('secret\n');
  });

  test('an interrupted copy fails, is listed as incomplete, and is completed by the next task', async () => {
    const nodes = new TwoNodes(scratch.path);
    shell(nodes.data, 'head -c 8000000 /dev/urandom >large');
    nodes.onConnect = (_request, peer) => {
      const send = peer.send.bind(peer);
      let sent = 0;
      peer.send = (number, bytes) => {
        sent += bytes.length;
        return sent < 1_000_000 ? send(number, bytes) : void peer.end();
      };
    };
    await expect(nodes.run({ mode: 'standby' })).rejects.toThrow('the connection to the other node was interrupted');
    expect(await volumeInventory(nodes.commands, nodes.target.directories)).toMatchObject([
      { directory: 'copy', isIncomplete: true },
    ]);
    nodes.onConnect = () => undefined;
    expect(await nodes.run({ mode: 'standby' })).toEqual({ isConsistent: true });
    expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
    expect(await volumeInventory(nodes.commands, nodes.target.directories)).toEqual([
      { directory: 'copy', usedBytes: expect.any(Number) },
    ]);
  });

  test('a restarted agent does not repeat a finished task, whose directory may be the complete standby by now', async () => {
    const nodes = new TwoNodes(scratch.path);
    await nodes.run({ mode: 'standby' }, { id: 'same' });
    writeFileSync(join(nodes.data, 'later'), '');
    expect(await nodes.run({ mode: 'standby' }, { id: 'same' })).toEqual({ isConsistent: true });
    expect(existsSync(join(nodes.copy, 'later'))).toBe(false);
  });

  test('a standby of files that keep changing is consistent only if the containers may be paused', async () => {
    const nodes = new TwoNodes(scratch.path);
    nodes.isOldServer = true;
    let writes = 0;
    nodes.onConnect = () => writeFileSync(join(nodes.data, `file-${++writes}`), '');
    expect(await nodes.run({ mode: 'standby' })).toEqual({ isConsistent: false });
    expect(nodes.pauses).toEqual([]);
    expect(await nodes.run(refreshOf('data'))).toEqual({ isConsistent: true });
    await expect.poll(() => nodes.pauses).toEqual(['db paused', 'db running']);
  });

  test('the volumes of a refresh come from one pause, and their capture is removed afterwards', async () => {
    const nodes = new TwoNodes(scratch.path);
    const { persistent } = nodes.source.directories;
    let writes = 0;
    nodes.onConnect = () => shell(persistent, `mkdir -p wal; echo ${++writes} | tee data/n >wal/n`);
    const data = await nodes.run(refreshOf('data', 'wal'), { id: 'same' });
    const wal = await nodes.run({ ...refreshOf('data', 'wal'), volume: 'wal', directory: 'wal-copy' });
    expect(data).toMatchObject({ isConsistent: true, captureId: expect.any(String) });
    expect([wal, await nodes.run(refreshOf('data', 'wal'), { id: 'same' })]).toEqual([data, data]);
    expect(shell(nodes.target.directories.persistent, 'cat copy/n wal-copy/n')).toBe('1\n1\n');
    expect(nodes.pauses).toEqual(['db paused', 'db running']);
    await expect.poll(() => readdirSync(join(persistent, '.captures', 'copy-0'))).toEqual([]);
  });

  test('a later capture has another ID, and brings a recent write that has changed neither size nor time', async () => {
    const nodes = new TwoNodes(scratch.path);
    shell(nodes.data, 'echo old >mapped');
    const first = await nodes.run(refreshOf('data'));
    nodes.sender = nodes.newSender();
    shell(nodes.data, `echo new >mapped; touch -r ${nodes.copy}/mapped mapped`);
    expect((await nodes.run(refreshOf('data'))).captureId).not.toBe(first.captureId);
    expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
    await expect.poll(() => shell(nodes.source.directories.persistent, 'find .captures -name data')).toBe('');
  });

  test('an inconsistent capture is reported with its reason, also through an old server', async () => {
    const nodes = new TwoNodes(scratch.path);
    const consistency = { isConsistent: false, reason: 'the pause was too short' } as const;
    const result = { method: 'Staging', takenAtMs: 0, pausedMs: 0, consistency } as const;
    nodes.captures.take = async () => ({ ...result, pathOf: () => nodes.data, async [Symbol.asyncDispose]() {} });
    expect(await nodes.run(refreshOf('data'))).toMatchObject({
      isConsistent: false,
      inconsistency: consistency.reason,
    });
    nodes.isOldServer = true;
    nodes.onConnect = () => shell(nodes.data, 'echo >>file');
    expect(await nodes.run(refreshOf('data'))).toEqual({ isConsistent: false });
  });

  test('rsync before 3.3 writes holes only into new files, because it would keep the old end of a file', async () => {
    const nodes = new TwoNodes(scratch.path);
    nodes.commands.runOnHost = async () => 'rsync  version 3.2.7  protocol version 32';
    const start = nodes.commands.startOnHost.bind(nodes.commands);
    nodes.commands.startOnHost = (program, args) => {
      expect(args.includes('--sparse')).toBe(args.includes('--ignore-existing'));
      return start(program, args);
    };
    shell(nodes.data, 'head -c 16384 /dev/urandom >table; truncate -s 16M sparse; ln sparse link');
    await nodes.run({ mode: 'standby' });
    shell(nodes.data, 'truncate -s 8192 table; truncate -s 16384 table');
    await nodes.run({ mode: 'standby' });
    expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
    expect(statSync(join(nodes.copy, 'sparse')).blocks).toBeLessThan(1024);
  });

  test('a copy of an earlier release is compared by checksum at once, and every copy after a week', async () => {
    const nodes = new TwoNodes(scratch.path);
    const refreshDamaged = async () => {
      shell(nodes.copy, `echo wrong >file; touch -r ${nodes.data}/file file`);
      await nodes.run({ mode: 'standby' });
      return shell(nodes.copy, 'cat file');
    };
    shell(nodes.data, `echo right >file; mkdir ${nodes.copy}`);
    shell(nodes.target.directories.persistent, 'mkdir .copies; printf "complete old true" >.copies/copy');
    expect([await refreshDamaged(), await refreshDamaged()]).toEqual(['right\n', 'wrong\n']);
    nodes.skippedMs = fullCheckMs;
    expect([await refreshDamaged(), await refreshDamaged()]).toEqual(['right\n', 'wrong\n']);
  });

  test('rsync runs at low priority, and is the first choice of the OOM killer', async () => {
    const nodes = new TwoNodes(scratch.path);
    const start = nodes.commands.startOnHost.bind(nodes.commands);
    mkdirSync(join(nodes.root, 'bin'));
    const script = '#!/bin/sh\necho "nice $(nice), score $(cat /proc/self/oom_score_adj)" >&2; exit 1';
    writeFileSync(join(nodes.root, 'bin', 'chroot'), script, { mode: 0o755 });
    nodes.commands.startOnHost = (program, args) =>
      start('sh', ['-c', `PATH=${nodes.root}/bin:$PATH exec "$0" "$@"`, program, ...args]);
    await expect(nodes.run({ mode: 'first' })).rejects.toThrow('nice 10, score 1000');
  });

  test('a directory that pods have used is neither overwritten nor removed as a copy', async () => {
    const nodes = new TwoNodes(scratch.path);
    const context = { id: 'removal', signal: new AbortController().signal, progress() {} };
    await nodes.run({ mode: 'first' });
    await updateRecord(nodes.target.directories, 'copy', () => ({ state: 'used', generation: 1 }));
    await expect(nodes.run({ mode: 'first' })).rejects.toThrow('is not overwritten, because pods have used it');
    await nodes.receiver().remove({ kind: 'remove', directory: 'copy', wasValid: false }, context);
    expect(existsSync(nodes.copy)).toBe(true);
    await nodes.receiver().remove({ kind: 'remove', directory: 'copy', wasValid: true }, context);
    expect(existsSync(nodes.copy)).toBe(false);
  });

  test('a copy that the stored state does not know is neither overwritten nor removed', async () => {
    const nodes = new TwoNodes(scratch.path);
    const context = { id: 'removal', signal: new AbortController().signal, progress() {} };
    await nodes.run({ mode: 'standby' });
    await expect(nodes.run({ mode: 'standby', knownMs: -1 })).rejects.toThrow('newer than the stored state');
    await nodes.receiver().remove({ kind: 'remove', directory: 'copy', wasValid: false, knownMs: -1 }, context);
    expect(existsSync(nodes.copy)).toBe(true);
  });

  test('a missing source directory fails the task and does not empty the copy', async () => {
    const nodes = new TwoNodes(scratch.path);
    writeFileSync(join(nodes.data, 'file'), '');
    await nodes.run({ mode: 'first' });
    await removeTree(nodes.data);
    await expect(nodes.run({ mode: 'final' })).rejects.toThrow(`the directory ${nodes.data} is missing`);
    expect(existsSync(join(nodes.copy, 'file'))).toBe(true);
  });

  test('without rsync, the error names the package', async () => {
    const nodes = new TwoNodes(scratch.path);
    const start = nodes.commands.startOnHost.bind(nodes.commands);
    shell(nodes.root, 'mkdir bin; for program in unshare sh; do ln -s "$(command -v $program)" bin; done');
    nodes.commands.startOnHost = (program, args) => start('env', [`PATH=${nodes.root}/bin`, program, ...args]);
    await expect(nodes.run({ mode: 'first' })).rejects.toThrow('rsync is not installed: install the package rsync');
  });
});

test('a copy that does not fit leaves space on the disk, is removed, and is not made again', async () => {
  const nodes = new TwoNodes(scratch.path);
  const { persistent } = nodes.target.directories;
  shell(persistent, 'mount -t tmpfs -o size=16m tmpfs "$PWD"');
  using _disk = { [Symbol.dispose]: () => void execFileSync('umount', ['--lazy', persistent]) };
  shell(nodes.data, 'head -c 20M /dev/urandom >rows');
  await expect(nodes.run({ mode: 'standby' })).rejects.toThrow('the standby copy does not fit');
  expect(Number.parseInt(shell(persistent, 'du -sk'), 10)).toBeLessThan(100);
  nodes.onConnect = () => expect.unreachable();
  await expect(nodes.run({ mode: 'standby' })).rejects.toThrow(/it needs more than 1\d.* MiB/);
});

test('a volume that has outgrown its claim is copied', async () => {
  const nodes = new TwoNodes(scratch.path);
  shell(nodes.data, 'head -c 3M /dev/urandom >rows; ln rows link; truncate -s 16M sparse');
  await nodes.run({ sizeBytes: 2 ** 20 });
  expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
});

test.each(['XFS', 'ext4'])('on %s, the second directory of a standby copy leaves the first as it is', async (type) => {
  using _xfs = type === 'XFS' ? mountSmallXfs(join(scratch.path, 'target')) : undefined;
  const nodes = new TwoNodes(scratch.path);
  shell(nodes.data, 'head -c 8M /dev/urandom >table; echo old >mapped; echo x >gone; ln table link');
  await nodes.run(refreshOf('data'));
  const first = fingerprint(nodes.copy);
  nodes.sender = nodes.newSender();
  shell(nodes.data, `echo new >mapped; touch -r ${nodes.copy}/mapped mapped; rm gone; echo row >>table`);
  // XFS reserves blocks beyond the end of a growing file, and frees them only minutes later.
  const trim = type === 'XFS' ? 'xfs_spaceman -c "prealloc -s" .;' : '';
  const freeKiB = () => Number(shell(nodes.copy, `sync -f .; ${trim} df --output=avail . | tail -n 1`));
  const before = freeKiB();
  await nodes.run({ ...refreshOf('data'), directory: 'spare', basis: 'copy' });
  expect([nodes.copy, join(nodes.copy, '../spare')].map(fingerprint)).toEqual([first, fingerprint(nodes.data)]);
  if (type === 'XFS') expect(before - freeKiB()).toBeLessThan(4096);
});
