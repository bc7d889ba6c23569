import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { Pod } from '@berth/api';
import { pack } from 'tar-stream';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { cleanup } from '../../src/cleanup.ts';
import { readNodeRecord, writeNodeRecord } from '../../src/node-record.ts';
import { EngineNode, engine, machine, untilTerminated } from '../support/engine-node.ts';

/** Has a directory with a file, and a link to that directory, as `/run` and `/var/run` in common base images. */
const linkImage = 'berth.test/links:1';

let node: EngineNode;

beforeAll(async () => {
  node = await EngineNode.open();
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
    join(node.folder, 'other'),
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

test('pods start and are removed while other pods wait for a file system that does not answer', async () => {
  const path = join(node.folder, 'dead');
  const container = { command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/v', subPath: 'part' }] };
  const waiting = [1, 2, 3, 4, 5].map((at) =>
    node.pod(`waiting-${at}`, container, { volumes: [{ name: 'v', hostPath: { path, type: 'Socket' } }] }),
  );
  {
    using _dead = deadFileSystem(path);
    for (const pod of waiting) node.server.assign(pod);
    const healthy = node.pod('healthy', container, { volumes: [{ name: 'v', hostPath: { path: node.folder } }] });
    await node.delete(await node.run(healthy));
  }
  await Promise.all(waiting.map((pod) => node.delete(pod)));
});

test('cleanup keeps the files and the network of containers that it cannot remove', async () => {
  const container = { command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/v' }] };
  await node.run(node.pod('running', container, { volumes: [{ name: 'v', emptyDir: {} }] }));
  await node.exec('running', ['sh', '-c', 'echo kept > /v/file']);
  await node.stop();
  const record = await readNodeRecord(node.dataDir);
  if (record === undefined) throw new Error('the agent has left no record');
  await writeNodeRecord(node.dataDir, { ...record, engineSocket: join(node.folder, 'no-engine.sock') });
  const outcome = await cleanup({ nodeName: node.name, dataDir: node.dataDir }).catch((error: Error) => error.message);
  await writeNodeRecord(node.dataDir, record);
  expect(await node.exec('running', ['cat', '/v/file'])).toBe('kept\n');
  expect(await node.exec('running', ['ip', 'link', 'show', 'eth0'])).toContain('LOWER_UP');
  expect(outcome).toContain('Start the container engine and try again');
});
