// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ApiObject, ConfigMap, Pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EngineNode, engine, testImage, untilTerminated } from '../support/engine-node.ts';

let node: EngineNode;

beforeAll(async () => {
  node = await EngineNode.open();
  node.server.synced();
});
afterAll(() => node[Symbol.asyncDispose]());

function settings(data: Record<string, string>): ConfigMap {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings', namespace: 'default' }, data };
}

test('an emptyDir is shared by the containers, outlives them, and is removed with the pod', async () => {
  const volumeMounts = [
    { name: 'disk', mountPath: '/disk' },
    { name: 'memory', mountPath: '/memory' },
  ];
  const containers = ['web', 'side'].map((name) => ({
    name,
    image: testImage,
    command: untilTerminated(),
    volumeMounts,
  }));
  const volumes = [
    { name: 'disk', emptyDir: {} },
    { name: 'memory', emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } },
  ];
  const pod = await node.run(node.pod('empty', {}, { containers, volumes, securityContext: { fsGroup: 4242 } }));
  await node.exec('empty', ['sh', '-c', 'echo kept > /disk/file; echo kept > /memory/file'], 'web');
  await engine.signal(node.containerId('empty', 'side'), 'SIGKILL');
  await node.server.until(
    'it was restarted',
    () =>
      node.server.statusOf('empty')?.containerStatuses?.[1]?.state?.running &&
      node.server.statusOf('empty')?.containerStatuses?.[1]?.restartCount === 1,
  );
  expect(await node.exec('empty', ['cat', '/disk/file', '/memory/file'], 'side')).toBe('kept\nkept\n');
  expect(await node.exec('empty', ['stat', '-c', '%a %g', '/disk', '/memory'], 'side')).toBe('2777 4242\n2777 4242\n');
  expect(
    await node.exec('empty', ['sh', '-c', 'dd if=/dev/zero of=/memory/big bs=1M count=2 2>&1; true'], 'side'),
  ).toContain('No space left on device');
  const directory = join(node.dataDir, 'pods', pod.metadata.uid ?? '');
  expect(existsSync(directory)).toBe(true);
  await node.delete(pod);
  expect(existsSync(directory)).toBe(false);
  expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(pod.metadata.uid);
});

test('pods that exceed their ephemeral storage limits are evicted', async () => {
  const writing = (file: string) => ['sh', '-c', `dd if=/dev/zero of=${file} bs=1M count=3 && exec sleep 1000`];
  const volume = { volumes: [{ name: 'cache', emptyDir: { sizeLimit: '2Mi' } }] };
  const pods = [
    node.pod(
      'full-volume',
      { command: writing('/cache/big'), volumeMounts: [{ name: 'cache', mountPath: '/cache' }] },
      volume,
    ),
    node.pod('full-container', { command: writing('/big'), resources: { limits: { 'ephemeral-storage': '2Mi' } } }),
  ];
  // They may be evicted before they are ever reported ready.
  for (const pod of pods) node.server.assign(pod);
  const statuses = ['full-volume', 'full-container'].map((name) =>
    node.server.until(`${name} is evicted`, () => {
      const status = node.server.statusOf(name);
      return status?.reason === 'Evicted' ? status.message : undefined;
    }),
  );
  expect(await Promise.all(statuses)).toEqual([
    'the volume cache holds more than its limit of 2Mi',
    'the container web has written more to the disk than its limit of 2Mi',
  ]);
});

test('the files of a ConfigMap volume are updated atomically, but a subPath mount is not updated', async () => {
  node.server.config('ConfigMap', settings({ a: '1', b: '1' }));
  const volumeMounts = [
    { name: 'settings', mountPath: '/etc/settings' },
    { name: 'settings', mountPath: '/etc/single', subPath: 'a', readOnly: true },
  ];
  const volumes = [{ name: 'settings', configMap: { name: 'settings', defaultMode: 0o640 } }];
  const pod = await node.run(node.pod('config', { command: untilTerminated(), volumeMounts }, { volumes }));
  expect(
    await node.exec('config', [
      'sh',
      '-c',
      'cat /etc/settings/a /etc/settings/b /etc/single; stat -L -c %a /etc/settings/a',
    ]),
  ).toBe('111640\n');
  node.server.config('ConfigMap', settings({ a: '2', b: '2', c: '2' }));
  await expect.poll(() => node.exec('config', ['ls', '/etc/settings'])).toContain('c');
  expect(await node.exec('config', ['sh', '-c', 'cat /etc/settings/a /etc/settings/b /etc/single'])).toBe('221');
  await node.delete(pod);
});

test('Secret volumes are on tmpfs, with the requested modes and group', async () => {
  const data = { token: 'aHVudGVyMg==' };
  node.server.config('Secret', {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'keys', namespace: 'default' },
    data,
  });
  const volumes = [
    { name: 'keys', secret: { secretName: 'keys', defaultMode: 0o400, items: [{ key: 'token', path: 'deep/token' }] } },
  ];
  const securityContext = { runAsUser: 1000, fsGroup: 2000 };
  const volumeMounts = [{ name: 'keys', mountPath: '/keys' }];
  const pod = await node.run(
    node.pod('secret', { command: untilTerminated(), volumeMounts }, { volumes, securityContext }),
  );
  expect(
    await node.exec('secret', ['sh', '-c', 'cat /keys/deep/token; stat -L -c " %a %g" /keys/deep/token; df -T /keys']),
  ).toMatch(/^hunter2 440 2000\n[\s\S]*tmpfs/);
  await node.delete(pod);
});

test('a pod waits for a missing object, reports that, and starts when it arrives', async () => {
  const volumes = [{ name: 'late', configMap: { name: 'late' } }];
  const pod = node.pod(
    'late',
    { command: untilTerminated(), volumeMounts: [{ name: 'late', mountPath: '/late' }] },
    { volumes },
  );
  node.server.assign(pod);
  await node.server.until('it says so', () =>
    node.server.events.some(({ reason, podName }) => reason === 'FailedMount' && podName === 'late'),
  );
  const event = node.server.events.find(({ reason }) => reason === 'FailedMount');
  expect(event?.message).toBe('MountVolume.SetUp failed for volume "late" : configmap "late" not found');
  expect(node.server.statusOf('late')?.containerStatuses?.[0]?.state?.waiting?.reason).toBe('ContainerCreating');
  node.server.config('ConfigMap', { ...settings({ a: '1' }), metadata: { name: 'late', namespace: 'default' } });
  await node.run(pod);
  await node.delete(pod);
});

test('labels in a downward volume follow the object; a projected volume joins several sources', async () => {
  node.server.config('ConfigMap', settings({ a: 'from the map' }));
  const downward = { items: [{ path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } }] };
  const limit = {
    path: 'limit',
    resourceFieldRef: { containerName: 'web', resource: 'limits.memory', divisor: '1Mi' },
  };
  const sources = [
    { configMap: { name: 'settings' } },
    { downwardAPI: { items: [limit] } },
    { serviceAccountToken: { path: 'token' } },
    { configMap: { name: 'nowhere', optional: true } },
  ];
  const volumes = [
    { name: 'self', downwardAPI: downward },
    { name: 'all', projected: { sources } },
  ];
  const volumeMounts = [
    { name: 'self', mountPath: '/self' },
    { name: 'all', mountPath: '/all' },
  ];
  const resources = { limits: { memory: '64Mi' } };
  const pod = await node.run(
    node.pod('downward', { command: untilTerminated(), volumeMounts, resources }, { volumes }),
  );
  expect(await node.exec('downward', ['sh', '-c', 'cat /self/labels; echo; ls /all; cat /all/a /all/limit'])).toBe(
    'app="downward"\na\nlimit\ntoken\nfrom the map64',
  );
  expect(await node.exec('downward', ['cat', '/all/token'])).toMatch(/^token \d+ for the API server$/);
  const relabelled: Pod = { ...pod, metadata: { ...pod.metadata, labels: { app: 'other' } } };
  node.server.assign(relabelled);
  await expect.poll(() => node.exec('downward', ['cat', '/self/labels'])).toBe('app="other"');
  await node.delete(relabelled);
});

test('pod certificates and trust bundles are projected as files and follow updates', async () => {
  const signerName = 'example.com/mesh';
  const pem = (body: string): string => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`;
  const trust = (name: string, body: string): void =>
    node.server.config('ClusterTrustBundle', {
      metadata: { name },
      spec: { signerName, trustBundle: pem(body) },
    } as unknown as ApiObject);
  trust('example.com:mesh:1', 'eA==');
  const sources = [
    { clusterTrustBundle: { signerName, labelSelector: {}, path: 'ca.crt' } },
    { podCertificate: { signerName, keyType: 'ECDSAP256', keyPath: 'tls.key', certificateChainPath: 'tls.crt' } },
  ];
  const volumes = [{ name: 'tls', projected: { sources } }];
  const volumeMounts = [{ name: 'tls', mountPath: '/tls' }];
  const running = node.run(node.pod('mesh', { command: untilTerminated(), volumeMounts }, { volumes }));
  await node.server.until('the signer is asked', () => node.server.proofs.length > 0);
  node.server.config('PodCertificateRequest', {
    metadata: { name: 'req-1', namespace: 'default' },
    spec: { signerName },
    status: {
      conditions: [{ type: 'Issued', status: 'True' }],
      certificateChain: pem('eQ=='),
      beginRefreshAt: new Date(Date.now() + 3_600_000).toISOString(),
    },
  } as unknown as ApiObject);
  const pod = await running;
  expect(await node.exec('mesh', ['cat', '/tls/ca.crt', '/tls/tls.crt'])).toBe(pem('eA==') + pem('eQ=='));
  expect(await node.exec('mesh', ['cat', '/tls/tls.key'])).toMatch(/^-----BEGIN PRIVATE KEY-----\n/);
  trust('example.com:mesh:2', 'eg==');
  await expect.poll(() => node.exec('mesh', ['cat', '/tls/ca.crt'])).toBe(pem('eA==') + pem('eg=='));
  await node.delete(pod);
});

test('hostPath volumes are created or checked according to their type', async () => {
  const directory = join(node.directory, 'machine');
  mkdirSync(directory);
  writeFileSync(join(directory, 'file'), 'hello');
  const volumes = [
    { name: 'made', hostPath: { path: join(directory, 'made'), type: 'DirectoryOrCreate' } },
    { name: 'file', hostPath: { path: join(directory, 'file'), type: 'File' } },
  ];
  const volumeMounts = [
    { name: 'made', mountPath: '/made' },
    { name: 'file', mountPath: '/file', readOnly: true },
  ];
  const pod = await node.run(node.pod('machine', { command: untilTerminated(), volumeMounts }, { volumes }));
  expect(await node.exec('machine', ['sh', '-c', 'cat /file; touch /made/new; touch /file 2>&1; true'])).toContain(
    'Read-only file system',
  );
  expect(statSync(join(directory, 'made', 'new')).isFile()).toBe(true);
  await node.delete(pod);
  const wrong = node.pod(
    'wrong',
    {},
    { volumes: [{ name: 'w', hostPath: { path: join(directory, 'file'), type: 'Directory' } }] },
  );
  node.server.assign(wrong);
  await node.server.until('it says so', () =>
    node.server.events.some(({ message }) => message.includes('hostPath type check failed')),
  );
  await node.delete(wrong);
});

test('volumes made from API objects are read-only regardless of the pod spec', async () => {
  node.server.config('ConfigMap', settings({ a: '1' }));
  const source = { configMap: { name: 'settings' } };
  const items = [{ path: 'name', fieldRef: { fieldPath: 'metadata.name' } }];
  const volumes = [
    { name: 'map', ...source },
    { name: 'self', downwardAPI: { items } },
    { name: 'all', projected: { sources: [source] } },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}`, readOnly: false }));
  const single = { name: 'map', mountPath: '/single', subPath: 'a' };
  const pod = await node.run(
    node.pod('writer', { command: untilTerminated(), volumeMounts: [...volumeMounts, single] }, { volumes }),
  );
  for (const file of ['/map/new', '/map/..data/a', '/self/name', '/all/a', '/single'])
    expect(await node.exec('writer', ['sh', '-c', `touch ${file} 2>&1; true`])).toContain('Read-only file system');
  await node.delete(pod);
});

test('a subPath is created if missing, can use variables, and cannot escape its volume', async () => {
  const volumes = [{ name: 'v', emptyDir: {} }];
  const env = [{ name: 'NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }];
  const inner = { name: 'v', mountPath: '/inner', subPathExpr: 'logs/$(NAME)' };
  const pod = await node.run(
    node.pod(
      'sub',
      { command: untilTerminated(), env, volumeMounts: [{ name: 'v', mountPath: '/all' }, inner] },
      { volumes },
    ),
  );
  await node.exec('sub', [
    'sh',
    '-c',
    'touch /inner/x; mv /all/logs /all/moved; ln -s /etc /all/logs; ls /all/moved/sub/x',
  ]);
  expect(await node.exec('sub', ['ls', '/inner'])).toBe('x\n');
  await node.delete(pod);
  expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(pod.metadata.uid);
  const escaping = node.pod(
    'escape',
    { command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/x', subPath: 'link' }] },
    {
      volumes,
      initContainers: [
        {
          name: 'plant',
          image: testImage,
          command: ['ln', '-s', '/etc', '/v/link'],
          volumeMounts: [{ name: 'v', mountPath: '/v' }],
        },
      ],
    },
  );
  node.server.assign(escaping);
  const waiting = await node.server.until(
    'it is refused',
    () => node.server.statusOf('escape')?.containerStatuses?.[0]?.state?.waiting?.message,
  );
  expect(waiting).toBe('subPath "link" of volume "v" leads out of the volume');
  await node.delete(escaping);
});

test('a pod that behaves as in Docker has its tmpfs, its files with their owners, and volumes that belong to root', async () => {
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys', namespace: 'default' } };
  node.server.config('Secret', {
    ...secret,
    data: { own: btoa('1'), foreign: btoa('2'), given: btoa('3') },
  } as ApiObject);
  node.server.config('ConfigMap', settings({ start: '#!/bin/sh\necho started\n' }));
  const volumes = [
    { name: 'keys', secret: { secretName: 'keys' } },
    { name: 'settings', configMap: { name: 'settings' } },
    { name: 'memory', emptyDir: { medium: 'Memory' } },
    { name: 'disk', emptyDir: {} },
  ];
  const volumeMounts = [
    { name: 'keys', mountPath: '/run/secrets', readOnly: true },
    { name: 'settings', mountPath: '/start', subPath: 'start', readOnly: true },
    { name: 'memory', mountPath: '/cache' },
    { name: 'disk', mountPath: '/disk' },
  ];
  const source = (uid: number, mode: number) => ({ uid, gid: 20, mode });
  const files = {
    '/run/secrets/own': { source: source(1000, 0o600) },
    '/run/secrets/foreign': { source: source(501, 0o640) },
    '/run/secrets/given': { uid: 7, mode: 0o400, source: source(1000, 0o644) },
    '/start': { source: source(501, 0o755) },
  };
  const web = { files, tmpfs: { '/cache': ['uid=1000', 'mode=700'] } };
  const annotations = { 'docker.berth.dev/behavior': 'true', 'docker.berth.dev/containers': JSON.stringify({ web }) };
  const plain = node.pod(
    'docker',
    { command: untilTerminated(), volumeMounts, securityContext: { runAsUser: 1000 } },
    { volumes },
  );
  const pod = await node.run({ ...plain, metadata: { ...plain.metadata, annotations } });
  const shell = async (script: string) => (await node.exec('docker', ['sh', '-c', script])).trimEnd().split('\n');
  expect(await shell('ls -A /run/secrets; /start; cat /run/secrets/foreign')).toEqual([
    'foreign',
    'given',
    'own',
    'started',
    '2',
  ]);
  expect(await shell(`stat -c '%u:%g %a' ${Object.keys(files).join(' ')} /cache /disk`)).toEqual([
    '1000:20 600',
    '1000:20 640',
    '7:20 400',
    '501:20 755',
    '1000:0 700',
    '0:0 755',
  ]);
  expect(await shell('touch /cache/a /dev/shm/a; grep " /cache " /proc/mounts')).toEqual([
    expect.stringContaining('noexec'),
  ]);
  await engine.signal(node.containerId('docker', 'web'), 'SIGKILL');
  await node.server.until('it was restarted', () => {
    const { restartCount, state } = node.server.statusOf('docker')?.containerStatuses?.[0] ?? {};
    return state?.running && restartCount === 1;
  });
  expect(await shell('find /cache /dev/shm; cat /run/secrets/own')).toEqual(['/cache', '/dev/shm', '1']);
  await node.delete(pod);
});
