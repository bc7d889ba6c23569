// Requires: root, rsync, mkfs.ext4, mkfs.xfs, inotifywait, setfacl, setfattr

// Every way in which the agent copies a tree keeps the same attributes.

import { execFileSync } from 'node:child_process';
import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import { savedHostDirectory } from '@berth/api/backup';
import { temporaryDirectory } from '@berth/testing';
import { ChannelSocket, channel } from '@berth/wire';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { testCaptures, testFreezer, testSpace } from '../../../../test/support/node-agent/capture-fixture.ts';
import { hostDirectory } from '../../../../test/support/node-agent/host-directory.ts';
import { mountLoopDisk } from '../../../../test/support/node-agent/loop-disk.ts';
import { SnapshotFiles } from '../../src/backup/snapshot-files.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import type { CaptureRequest } from '../../src/volume/capture/capture-run.ts';
import { VolumeClones } from '../../src/volume/capture/volume-clones.ts';
import { cloneFiles, receiveVolume, sendVolume } from '../../src/volume/copy/rsync.ts';
import { HostPlaces } from '../../src/volume/file-system/host-places.ts';
import { TreeCopy } from '../../src/volume/file-system/tree-copy.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { markerName } from '../../src/volume/volume-disk.ts';

type FileSystem = 'ext4' | 'xfs';

const sh = (cwd: string, script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'latin1' });
const commands = new HostCommands(undefined);
const { signal } = new AbortController();
const done = async (): Promise<void> => undefined;

/** The value of `security.capability` is CAP_NET_RAW. A change of the owner would clear it, and the setuid bit. */
const fill = String.raw`
mkdir -p shared/empty; echo data >file; ln file shared/hard; ln -s /etc/passwd absolute; ln -s ../missing shared/relative
mkfifo pipe; mknod character c 1 3; mknod block b 7 250; truncate -s 32M sparse; echo end >>sparse
echo program >program; echo x >"$(printf 'new\nline \377')"
chown -hR 999:998 .; chown -h 1234:5678 file absolute pipe; chmod 4750 program; chmod 3770 shared; chmod 750 .
setfattr -n user.note -v text . file shared; setfattr -n trusted.note -v text file
setfattr -n security.capability -v 0x0100000200200000000000000000000000000000 program
setfacl -m u:1000:r file .; setfacl -d -m g:1001:rx shared
find . -exec touch -h -d @1000000000.123456789 {} +`;

function attributesOf(path: string) {
  const each = (format: string, test = '') => sh(path, `find . ${test} -printf '%p ${format}\\n' | sort`);
  const extended = (names: string) =>
    sh(path, `find . -print0 | sort -z | xargs -0 getfattr -h -d -m '${names}' -e hex`);
  return {
    content: sh(path, 'find . -type f -exec cksum {} + | sort'),
    owners: each('%U:%G'),
    modes: each('%y %m'),
    times: each('%T@'),
    hardLinks: each('%n', '-samefile file'),
    symbolicLinks: each('%l', '-type l'),
    extendedAttributes: extended(String.raw`^(user\.|trusted\.note|security\.capability)`),
    acls: extended(String.raw`^system\.posix_acl`),
    isSparse: statSync(join(path, 'sparse')).blocks < 1_024,
    specialFiles: sh(path, "stat -c '%n %F %t:%T' pipe character block"),
  };
}

/** A node whose volumes are on a new file system. `other` is on a second one, of the other type. */
async function openNode(type: FileSystem) {
  await using stack = new AsyncDisposableStack();
  const { path: dataDir } = stack.use(await temporaryDirectory('tree-attributes'));
  const places = new HostPlaces({ commands, dataDir, usesSystemd: false });
  const { oldDirectory: other, volumes } = places.paths;
  for (const [path, own] of [
    [volumes, type],
    [other, type === 'xfs' ? 'ext4' : 'xfs'],
  ] as const) {
    stack.use(await mountLoopDisk(path, own, 320));
    sh(path, `touch ${markerName}`);
  }
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  return Object.assign(stack.move(), { dataDir, directories, other, places, volumes });
}

type Node = Awaited<ReturnType<typeof openNode>>;

interface Way {
  readonly title: string;
  readonly on: readonly FileSystem[];
  /** Relative to the volumes. */
  readonly source: string;
  /** Resolves with the path of the copy. */
  copy(node: Node, source: string): Promise<string>;
}

async function capture(node: Node, request: Partial<CaptureRequest>, name: string, onPause = (): unknown => undefined) {
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec: { containers: [] } } as const;
  const freezer = testFreezer((_id, state) => state === 'paused' && onPause());
  const captures = testCaptures(node.dataDir, () => [{ pod, containers: new Map([['db', 'id']]) }], { freezer });
  const taken = node.use(await captures.take({ directories: [], pauseSeconds: 60, signal, ...request }));
  expect(taken.method).toMatch(/^(?:Staging|Reflink)$/);
  return taken.pathOf(name);
}

function emptyDirectory(...path: readonly string[]): string {
  mkdirSync(join(...path));
  return join(...path);
}

const ways: readonly Way[] = [
  {
    title: 'a capture',
    on: ['ext4', 'xfs'],
    source: 'data',
    copy: (node) => capture(node, { directories: ['data'] }, 'data'),
  },
  {
    title: 'a capture of many files that appear only in the pause',
    on: ['ext4', 'xfs'],
    source: 'data',
    copy(node, source) {
      sh(source, 'find . -mindepth 1 -delete; setfacl -b .; mkdir many; seq 2001 | split -l 1 -a 3 - many/');
      return capture(node, { directories: ['data'] }, 'data', () => sh(source, `[ -e file ] || {${fill}\n}`));
    },
  },
  {
    title: 'a capture from a prepared tree',
    on: ['xfs'],
    source: 'data',
    async copy(node, source) {
      const captures = node.use(testCaptures(node.dataDir, () => []));
      const take = () => captures.take({ directories: ['data'], hooks: true, pauseSeconds: 60, signal });
      sh(source, 'find . -mindepth 1 -delete; setfacl -b .');
      await (await take())[Symbol.asyncDispose]();
      sh(source, fill);
      const path = node.use(await take()).pathOf('data');
      expect(sh(path, 'ls -A ..')).toContain('.gone');
      return path;
    },
  },
  {
    title: 'a capture of a host directory',
    on: ['ext4'],
    source: '../host',
    copy: (node, source) => capture(node, { host: { sources: [hostDirectory(source)], isUser: () => true } }, source),
  },
  {
    title: 'a volume from a snapshot',
    on: ['ext4', 'xfs'],
    source: '.snapshot-a/0',
    async copy({ dataDir, directories, volumes }) {
      const ports = { disk: { require: done }, quota: { includeFiles: done }, removeTree: done };
      const captures = testCaptures(dataDir, () => []);
      const clones = new VolumeClones({ ...ports, captures, commands, directories, space: testSpace(dataDir) });
      const source = { directory: '.snapshot-a/0', pauseSeconds: 0 };
      await clones.run({ kind: 'clone', directory: 'clone', source }, signal);
      return join(volumes, 'clone');
    },
  },
  {
    title: 'a restore from a snapshot',
    on: ['ext4', 'xfs'],
    source: '.snapshot-a',
    async copy({ directories, volumes }) {
      await new SnapshotFiles({ commands, directories }).copy('.snapshot-a', join(volumes, 'restored'), signal);
      return join(volumes, 'restored');
    },
  },
  {
    title: 'a restore of a host directory from a snapshot',
    on: ['ext4', 'xfs'],
    source: '.snapshot-a/0',
    async copy({ directories, other }) {
      await new SnapshotFiles({ commands, directories }).copyUntrusted('.snapshot-a/0', other, signal);
      return join(other, savedHostDirectory);
    },
  },
  {
    title: 'the clone of a standby copy',
    on: ['xfs'],
    source: 'data',
    async copy({ volumes }, source) {
      await cloneFiles(commands, source, emptyDirectory(volumes, 'next'), signal);
      return join(volumes, 'next');
    },
  },
  {
    title: 'a copy from another node',
    on: ['ext4', 'xfs'],
    source: 'data',
    async copy({ dataDir, other }, source) {
      const [path, mountPoint] = [emptyDirectory(other, 'copy'), emptyDirectory(dataDir, 'root')];
      // The second pass finds the attributes in place.
      for (const kind of ['create', 'verify'] as const) {
        const [near, far] = duplexPair();
        const sender = new ChannelSocket(far);
        const sent = sendVolume({ commands, mountPoint, path: source }, sender, signal).then(() =>
          sender.send(channel.status, Buffer.from(JSON.stringify({ status: 'Success' }))),
        );
        const place = { commands, mountPoint, path, sizeBytes: 0, timers: realWorld.timers };
        const pass = { kind, isFirst: kind === 'create', isSparse: kind === 'create', recheckSince: undefined };
        const options = { ...pass, signal, progress: () => undefined, checkSpace: done };
        await Promise.all([sent, receiveVolume(place, new ChannelSocket(near), options)]);
      }
      return path;
    },
  },
  {
    title: 'a conversion of the file system',
    on: ['ext4', 'xfs'],
    source: 'data',
    async copy({ other, places }) {
      const copy = new TreeCopy(places, commands, { kind: 'Directory' });
      const context = { signal, progress: () => undefined };
      await copy.runningPass(context);
      await copy.stoppedPass(context);
      return join(other, 'data');
    },
  },
];

test.each(ways.flatMap((way) => way.on.map((type) => [way.title, type, way] as const)))(
  '%s keeps all attributes of a tree on %s',
  async (_title, type, way) => {
    await using node = await openNode(type);
    const source = join(node.volumes, way.source);
    mkdirSync(source, { recursive: true });
    sh(source, fill);
    const copy = await way.copy(node, source);
    expect(copy).not.toBe(source);
    expect(attributesOf(copy)).toEqual({ ...attributesOf(source), isSparse: true });
  },
);
