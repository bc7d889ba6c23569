import { expect, test } from 'vitest';
import {
  backupExcludeAnnotation,
  hostDirectoriesAnnotation,
  isHostDirectory,
  mountCoverage,
  omittedHostPaths,
  usesHostDirectory,
} from '../src/entry/backup.ts';
import type { VolumeSource } from '../src/index.ts';

const claim = { persistentVolumeClaim: { claimName: 'data' } };
const specWith = (source: VolumeSource, readOnly = false) => ({
  containers: [{ name: 'c', volumeMounts: [{ name: 'v', mountPath: '/v', readOnly }] }],
  volumes: [
    { name: 'v', ...source },
    { name: 'unmounted', ...claim },
  ],
});

test.each<[VolumeSource, string, readonly (string | undefined)[]]>([
  [claim, 'local', [undefined]],
  [claim, 'remote', ['NotLocal']],
  [claim, 'excluded', ['Excluded']],
  [{ nfs: { server: 'nas', path: '/a' } }, 'local', ['NotLocal']],
  [{ nfs: { server: 'nas', path: '/a', readOnly: true } }, 'local', []],
  [{ csi: { driver: 'disk' } }, 'local', ['NotLocal']],
  [{ emptyDir: {} }, 'local', []],
  [{ hostPath: { path: '/srv/app', type: 'Socket' } }, 'local', []],
  [{ hostPath: { path: '/srv//data/a/' } }, 'local', [undefined]],
  [{ hostPath: { path: '/srv/database' } }, 'local', ['HostPath']],
  [{ hostPath: { path: '/srv/data' } }, 'excluded', ['Excluded']],
])('%j with a claim that is %s', (source, state, reasons) => {
  const annotations = {
    [hostDirectoriesAnnotation]: '["/srv/data"]',
    [backupExcludeAnnotation]: String(state === 'excluded'),
  };
  const facts = {
    claims: [{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data', annotations } }],
    isLocal: () => state !== 'remote',
    isOfStack: false,
  };
  expect(mountCoverage(specWith(source), facts).map(({ reason }) => reason)).toEqual(reasons);
  expect(mountCoverage(specWith(source, true), facts)).toEqual([]);
});

test.each([
  ['false', []],
  ['true', ['/srv/data']],
])('with the exclusion %s on its claim, a restore names the omitted paths %j', (excluded, paths) => {
  const annotations = { [hostDirectoriesAnnotation]: '["/srv/data"]', [backupExcludeAnnotation]: excluded };
  const objects = [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data', annotations } },
    { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec: specWith({ hostPath: { path: '/srv/data' } }) },
  ];
  expect(omittedHostPaths(objects)).toEqual(paths);
});

test.each(['/', 'data', '/srv/../etc', '/srv/', '/proc/1', '/srv/a\nb', 7])('%j is no host directory', (path) => {
  expect(isHostDirectory(path)).toBe(false);
});

test.each([
  ['/srv/data/a', 'bank', true, true],
  ['/srv', 'shop', false, true],
  ['/srv', 'shop', true, false],
  ['/srv', 'bank', false, false],
  ['/srv/database', 'shop', false, false],
])('a mount of %s in %s (read-only: %s) uses /srv/data of shop: %s', (path, namespace, readOnly, expected) => {
  const pod = { metadata: { namespace }, spec: specWith({ hostPath: { path } }, readOnly) };
  expect(usesHostDirectory(pod, 'shop', '/srv/data')).toBe(expected);
});
