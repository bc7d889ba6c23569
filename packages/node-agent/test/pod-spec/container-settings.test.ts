import type { Container, PodSpec, ResourceRequirements } from '@berth/api';
import { expect, test } from 'vitest';
import { securitySettings } from '../../src/container/security-settings.ts';
import { registryCredentials, repositoryOf } from '../../src/image/registry-credentials.ts';
import { nodeAllocatable, nodeCapacity } from '../../src/node/node-resources.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { resourceSettings } from '../../src/pod-spec/resource-settings.ts';
import { aPod } from '../support/fake-node.ts';

const gib = 2 ** 30;

function settings(resources: ResourceRequirements) {
  const containers = [{ name: 'web', resources }];
  return resourceSettings(aPod({ containers }), { name: 'web', resources }, 16 * gib);
}

test.each<{ what: string; resources: ResourceRequirements; wanted: object }>([
  { what: 'nothing', resources: {}, wanted: { cpuShares: 2, cpuQuotaMicros: 0, memoryBytes: 0, oomScoreAdjust: 500 } },
  {
    what: 'requests',
    resources: { requests: { cpu: '500m', memory: '4Gi' } },
    wanted: { cpuShares: 512, cpuQuotaMicros: 0, memoryBytes: 0, oomScoreAdjust: 250 },
  },
  {
    what: 'limits',
    resources: { limits: { cpu: '2', memory: '1Gi' } },
    wanted: { cpuShares: 2048, cpuQuotaMicros: 200_000, memoryBytes: gib, oomScoreAdjust: 0 },
  },
  { what: 'tiny CPU limits', resources: { limits: { cpu: '1m' } }, wanted: { cpuShares: 2, cpuQuotaMicros: 1000 } },
  {
    what: 'limits of 0',
    resources: { limits: { cpu: '0', memory: '0' } },
    wanted: { cpuQuotaMicros: 0, memoryBytes: 0 },
  },
])('$what are mapped to cgroup settings', ({ resources, wanted }) => {
  expect(settings(resources)).toMatchObject(wanted);
});

test('a pod-level memory request beyond those of the containers is divided equally for the OOM score', () => {
  const containers = [{ name: 'web', resources: { requests: { memory: '4Gi' } } }, { name: 'log' }];
  const pod = aPod({ containers, resources: { requests: { memory: '12Gi' } } });
  expect(containers.map((container) => resourceSettings(pod, container, 16 * gib).oomScoreAdjust)).toEqual([3, 250]);
});

function security(container: Partial<Container>, spec: Partial<PodSpec> = {}, imageUser = '') {
  return securitySettings(aPod(spec), { name: 'web', ...container }, imageUser);
}

test("the container's security context overrides the pod's", () => {
  const podContext = { runAsUser: 1, runAsGroup: 2, fsGroup: 3, supplementalGroups: [3, 4] };
  expect(security({ securityContext: { runAsUser: 10 } }, { securityContext: podContext })).toMatchObject({
    user: '10:2',
    supplementalGroups: [3, 4],
  });
});

test("a container can override the pod's runAsNonRoot", () => {
  const ofPod = { securityContext: { runAsNonRoot: true, runAsUser: 1, runAsGroup: 2 } };
  expect(security({ securityContext: { runAsNonRoot: false, runAsUser: 0, runAsGroup: 0 } }, ofPod).user).toBe('0:0');
  expect(() => security({ securityContext: { runAsUser: 0 } }, ofPod)).toThrow('breaks non-root policy');
});

test.each([
  { what: 'an image that runs as root', container: {}, imageUser: '', message: 'image will run as root' },
  { what: 'an image with a named user', container: {}, imageUser: 'app', message: 'image has non-numeric user (app)' },
  { what: 'runAsUser 0', container: { runAsUser: 0 }, imageUser: '5', message: 'breaks non-root policy' },
])('runAsNonRoot rejects $what', ({ container, imageUser, message }) => {
  expect(() => security({ securityContext: { runAsNonRoot: true, ...container } }, {}, imageUser)).toThrow(message);
});

test.each([
  ['', '0:7'],
  ['app', 'app:7'],
  ['5:6', '5:7'],
])('a group without a user is combined with the image user: %j', (imageUser, user) => {
  expect(security({}, { securityContext: { runAsGroup: 7 } }, imageUser).user).toBe(user);
});

test('runAsNonRoot accepts a numeric user from the image or the pod', () => {
  expect(security({ securityContext: { runAsNonRoot: true } }, {}, '5:5').user).toBe('');
  expect(security({ securityContext: { runAsNonRoot: true, runAsUser: 7 } }).user).toBe('7');
});

test.each([
  ['web', 'default.example'],
  ['library/web:1', 'default.example'],
  ['registry.example.com/web', 'registry.example.com'],
  ['localhost/web', 'localhost'],
  ['host:5000/team/web@sha256:1', 'host:5000'],
])('image %s belongs to registry %s', (image, registry) => {
  expect(repositoryOf(image, 'default.example').split('/')[0]).toBe(registry);
});

test('credentials come from the pull secrets of the pod, then of its service account', () => {
  const config = new ConfigStore();
  const secret = (name: string, auths: object) =>
    config.put('Secret', {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace: 'default' },
      data: { '.dockerconfigjson': Buffer.from(JSON.stringify({ auths })).toString('base64') },
    });
  secret('mine', { 'https://registry.example.com/v1/': { auth: Buffer.from('me:pass:word').toString('base64') } });
  secret('ours', { 'other.example.com': { username: 'us', password: 'secret' } });
  config.put('ServiceAccount', {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { name: 'default', namespace: 'default' },
    imagePullSecrets: [{ name: 'ours' }],
  });
  const pod = aPod({ imagePullSecrets: [{ name: 'mine' }] });
  expect(registryCredentials(pod, 'registry.example.com/web', 'other.example.com', config)).toEqual([
    { server: 'registry.example.com', username: 'me', password: 'pass:word' },
  ]);
  expect(registryCredentials(pod, 'web:1', 'other.example.com', config)).toMatchObject([{ username: 'us' }]);
  expect(registryCredentials(pod, 'third.example.com/web', 'other.example.com', config)).toEqual([]);
});

test.each([
  { image: 'docker.io/me/private:1', wanted: ['hub'] },
  { image: 'me/private', wanted: ['hub'] },
  { image: 'index.docker.io/me/private@sha256:0', wanted: ['hub'] },
  { image: 'ghcr.io/team-a/web', wanted: ['a', 'everybody'] },
  { image: 'ghcr.io/team-b/web', wanted: ['everybody'] },
  { image: 'eu.registry.example.com/web', wanted: ['any'] },
  { image: 'deep.eu.registry.example.com/web', wanted: [] },
  { image: 'localhost:5000/web', wanted: ['old'] },
  { image: 'localhost:5001/web', wanted: [] },
])('credentials for $image: $wanted, in this order', ({ image, wanted }) => {
  const config = new ConfigStore();
  const secret = (name: string, key: string, value: object) =>
    config.put('Secret', {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace: 'default' },
      data: { [key]: Buffer.from(JSON.stringify(value)).toString('base64') },
    });
  const auths = {
    'https://index.docker.io/v1/': { username: 'hub', password: 'p' },
    'ghcr.io': { username: 'everybody', password: 'p' },
    'https://ghcr.io/team-a': { username: 'a', password: 'p' },
    '*.registry.example.com': { username: 'any', password: 'p' },
  };
  secret('new', '.dockerconfigjson', { auths });
  secret('old', '.dockercfg', { 'localhost:5000': { username: 'old', password: 'p' } });
  const pod = aPod({ imagePullSecrets: [{ name: 'gone' }, { name: 'new' }, { name: 'old' }] });
  const found = registryCredentials(pod, image, 'index.docker.io', config);
  expect(found.map(({ username }) => username)).toEqual(wanted);
});

test('reserved resources are not allocatable', () => {
  const capacity = nodeCapacity({ cpus: 2, memoryBytes: 8 * gib, diskBytes: 100 * gib }, 110);
  expect(nodeAllocatable(capacity, { cpu: '500m', memory: '1Gi' })).toEqual({
    cpu: '1500m',
    memory: `${7 * 1024 * 1024}Ki`,
    'ephemeral-storage': `${100 * 1024 * 1024}Ki`,
    pods: '110',
  });
  expect(() => nodeAllocatable(capacity, { cpu: '3' })).toThrow('--reserve cpu=3 is more than the machine has (2)');
});

test('the engine gets the parts of an SELinux label that are set', () => {
  expect(security({ securityContext: { seLinuxOptions: {} } }).seLinux).toEqual([]);
  const seLinuxOptions = { level: 's0:c1,c2', type: 'web_t' };
  expect(security({}, { securityContext: { seLinuxOptions } }).seLinux).toEqual(['type:web_t', 'level:s0:c1,c2']);
});
