// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { Pod } from '@berth/api';
import { realWorld } from '@berth/world';
import { pack } from 'tar-stream';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { cleanup } from '../../src/cleanup.ts';
import { openNodeWatch } from '../../src/node-health.ts';
import { readNodeRecord, writeNodeRecord } from '../../src/node-record.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { EngineNode, engine, machine, untilTerminated } from '../support/engine-node.ts';

/** Has a directory with a file, and a link to that directory, as `/run` and `/var/run` in common base images. */
const linkImage = 'berth.test/links:1';

let node: EngineNode;

beforeAll(async () => {
  node = await EngineNode.open({ podPidsMax: 40 });
  node.server.synced();
  if ((await engine.inspectImage(linkImage)) !== undefined) return;
  const archive = pack();
  archive.entry({ name: 'bin/busybox', mode: 0o755 }, readFileSync('/bin/busybox'));
  for (const applet of ['sh', 'sleep', 'cat'])
    archive.entry({ name: `bin/${applet}`, type: 'symlink', linkname: 'busybox' });
  archive.entry({ name: 'run/motd', mode: 0o644 }, 'from the image');
  archive.entry({ name: 'var/run', type: 'symlink', linkname: '/run' });
  archive.finalize();
  await engine.importImage(await buffer(archive), linkImage, { entrypoint: [], purpose: 'test' });
});
afterAll(() => node[Symbol.asyncDispose]());

function withSettings(pod: Pod, settings: object): Pod {
  return { ...pod, metadata: { ...pod.metadata, annotations: { 'engine.berth.dev/web': JSON.stringify(settings) } } };
}

test('a volume is filled where the image has a link to a directory', async () => {
  const container = {
    image: linkImage,
    command: untilTerminated(),
    volumeMounts: [{ name: 'v', mountPath: '/var/run' }],
  };
  const pod = node.pod('link', container, { volumes: [{ name: 'v', emptyDir: {} }] });
  await node.run(withSettings(pod, { fill: ['/var/run'] }));
  expect(await node.exec('link', ['cat', '/var/run/motd'])).toBe('from the image');
  await node.delete(pod);
});

test('volumes mounted inside a ConfigMap volume start, and stay mounted when the ConfigMap changes', async () => {
  const metadata = { name: 'nested', namespace: 'default' };
  const configure = (value: string) =>
    node.server.config('ConfigMap', { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { setting: value } });
  configure('first ');
  node.server.config('Secret', { apiVersion: 'v1', kind: 'Secret', metadata, data: { key: btoa('secret ') } });
  const volumeMounts = [
    { name: 'secret', mountPath: '/etc/app/tls' },
    { name: 'config', mountPath: '/etc/app' },
    { name: 'secret', mountPath: '/etc/app/keys/one', subPath: 'key' },
  ];
  const volumes = [
    { name: 'config', configMap: { name: 'nested' } },
    { name: 'secret', secret: { secretName: 'nested' } },
  ];
  const pod = await node.run(node.pod('nested', { command: untilTerminated(), volumeMounts }, { volumes }));
  const read = () => node.exec('nested', ['cat', '/etc/app/setting', '/etc/app/tls/key', '/etc/app/keys/one']);
  expect(await read()).toBe('first secret secret ');
  configure('second ');
  await expect.poll(read).toBe('second secret secret ');
  await node.delete(pod);
});

test('deleting a pod keeps the files of a directory that is mounted inside its emptyDir', async () => {
  const container = { command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/v' }] };
  const pod = await node.run(node.pod('mounted', container, { volumes: [{ name: 'v', emptyDir: {} }] }));
  const [other, inside] = [
    join(node.directory, 'other'),
    join(node.dataDir, 'pods', pod.metadata.uid ?? '', 'volumes/v/m'),
  ];
  for (const path of [other, inside]) mkdirSync(path);
  writeFileSync(join(other, 'kept'), '');
  machine('mount', '--bind', other, inside);
  await node.delete(pod);
  expect([existsSync(inside), existsSync(join(other, 'kept'))]).toEqual([false, true]);
});

/** A FUSE mount without a daemon. Every call on it blocks, as on a hard NFS mount whose server is gone. */
function deadFileSystem(path: string): Disposable {
  mkdirSync(path);
  const device = openSync('/dev/fuse', 'r+');
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
  execFileSync('mount', ['-n', '-i', '-c', '-t', 'fuse', '-o', options, 'dead', path], {
    stdio: ['ignore', 'ignore', 'inherit', device],
  });
  return {
    [Symbol.dispose]() {
      closeSync(device);
      machine('umount', '-n', '-l', '-c', '-i', path);
    },
  };
}

test('pods start and are removed while other pods wait for a file system that is unresponsive', async () => {
  const path = join(node.directory, 'dead');
  const container = { command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/v', subPath: 'part' }] };
  const waiting = [1, 2, 3, 4, 5].map((at) =>
    node.pod(`waiting-${at}`, container, { volumes: [{ name: 'v', hostPath: { path, type: 'Socket' } }] }),
  );
  {
    using _dead = deadFileSystem(path);
    for (const pod of waiting) node.server.assign(pod);
    const healthy = node.pod('healthy', container, { volumes: [{ name: 'v', hostPath: { path: node.directory } }] });
    await node.delete(await node.run(healthy));
  }
  await Promise.all(waiting.map((pod) => node.delete(pod)));
});

test('pods share the read-only files of an image volume, which are removed with the last pod', async () => {
  const volumeMounts = [
    { name: 'v', mountPath: '/whole' },
    { name: 'v', mountPath: '/part', subPath: 'run' },
  ];
  const volumes = [{ name: 'v', image: { reference: linkImage, pullPolicy: 'IfNotPresent' } }];
  const podOf = (name: string, mounts = volumeMounts) =>
    node.pod(name, { command: untilTerminated(), volumeMounts: mounts }, { volumes });
  const [first, second] = await Promise.all([node.run(podOf('first')), node.run(podOf('second'))]);
  const unpacked = () => readdirSync(join(node.dataDir, 'image-volumes'));
  expect(unpacked()).toHaveLength(1);
  await node.delete(first);
  expect(await node.exec('second', ['ls', '-A', '/whole'])).toBe('bin\nrun\nvar\n');
  expect(await node.exec('second', ['cat', '/part/motd'])).toBe('from the image');
  for (const path of ['/whole/new', '/part/new'])
    await expect(node.exec('second', ['touch', path])).rejects.toThrow('Read-only');
  const wrong = podOf('wrong', [{ name: 'v', mountPath: '/part', subPath: 'missing' }]);
  node.server.assign(wrong);
  await expect
    .poll(() => node.server.statusOf('wrong')?.containerStatuses?.[0]?.state?.waiting?.message)
    .toBe('subPath "missing" of volume "v" does not exist');
  await Promise.all([node.delete(second), node.delete(wrong)]);
  expect(unpacked()).toEqual([]);
});

test('a container has a process limit and its seccomp profile, and ping sockets are open to all its users', async () => {
  mkdirSync(join(node.directory, 'kubelet/seccomp'));
  const syscalls = [{ names: ['mkdir', 'mkdirat'], action: 'SCMP_ACT_ERRNO' }];
  writeFileSync(
    join(node.directory, 'kubelet/seccomp/p.json'),
    JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls }),
  );
  const securityContext = { runAsUser: 1000, seccompProfile: { type: 'Localhost', localhostProfile: 'p.json' } };
  const pod = await node.run(node.pod('limited', { command: untilTerminated(), securityContext }));
  const run = (script: string) => node.exec('limited', ['sh', '-c', script]);
  expect(await run('cat /proc/sys/net/ipv4/ping_group_range')).toBe('0\t2147483647\n');
  await expect(run('mkdir /tmp/new')).rejects.toThrow('Operation not permitted');
  await expect(run('for n in `/bin/busybox seq 60`; do sleep 60 > /dev/null 2>&1 & done')).rejects.toThrow(
    "can't fork",
  );
  await node.delete(pod);
});

test.each(['docker', 'containerd', 'agent/volumes'])('a full disk at %s is reported as disk pressure', async (full) => {
  const root = join(node.directory, 'machine');
  mkdirSync(join(root, full), { recursive: true });
  machine('mount', '-t', 'tmpfs', '-o', 'size=4k', 'tmpfs', join(root, full));
  onTestFinished(() => void machine('umount', join(root, full)));
  writeFileSync(join(root, full, 'file'), 'x');
  const options = { ...node.options(), dataDir: '/agent' };
  const directories = new PodDirectories({ ...options, root });
  const parts = {
    engine,
    directories,
    engineFacts: { fixed: { rootDirectory: '/docker', imageDirectory: '/containerd' } },
    pidsMax: 2 ** 22,
    fileSystem: {},
  };
  const storage = { disk: { problems: async () => ({}) }, access: { unresponsivePaths: () => [] } };
  using watch = openNodeWatch(
    { options, world: realWorld, host: parts as never, facts: {} as never },
    storage as never,
    Promise.resolve(),
    () => undefined,
  );
  await watch.refresh();
  expect(watch.health.problems.DiskPressure?.message).toContain(`/${full} (`);
});

test('cleanup keeps the files and the network of containers that it cannot remove', async () => {
  const container = { command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/v' }] };
  await node.run(node.pod('running', container, { volumes: [{ name: 'v', emptyDir: {} }] }));
  await node.exec('running', ['sh', '-c', 'echo kept > /v/file']);
  await node.stop();
  const record = await readNodeRecord(node.dataDir);
  if (record === undefined) throw new Error('the agent has left no record');
  const cleanUpWith = async (engineSocket: string): Promise<unknown> => {
    await writeNodeRecord(node.dataDir, { ...record, engineSocket });
    const outcome = await cleanup({ nodeName: node.name, dataDir: node.dataDir }).catch(
      ({ message }: Error) => message,
    );
    await writeNodeRecord(node.dataDir, record);
    expect(await node.exec('running', ['cat', '/v/file'])).toBe('kept\n');
    expect(await node.exec('running', ['ip', 'link', 'show', 'eth0'])).toContain('LOWER_UP');
    return outcome;
  };
  const socket = join(node.directory, 'other-engine.sock');
  expect(await cleanUpWith(socket)).toContain('Start the container engine and try again');
  // An engine that has started without its disk lists nothing.
  await using empty = createServer((_request, response) => response.setHeader('connection', 'close').end('[]'));
  await once(empty.listen(socket), 'listening');
  expect(await cleanUpWith(socket)).toContain('still run, although the container engine does not list them');
});
