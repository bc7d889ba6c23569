import type { Container, Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { expect, test } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { binaryVariables, environmentOf } from '../../src/pod-spec/environment.ts';
import { serviceEnvironment } from '../../src/pod-spec/service-environment.ts';
import { expandVariables } from '../../src/pod-spec/variable-expansion.ts';
import { aPod } from '../support/fake-node.ts';

const facts = {
  nodeName: 'n1',
  hostIps: ['192.0.2.1', '192.0.2.2'],
  podIp: '10.244.1.5',
  allocatable: { cpu: '2', memory: '8Gi' },
};

function environment(
  container: Partial<Container>,
  pod: Pod = aPod(),
  services: ReadonlyMap<string, string> = new Map(),
) {
  const config = new ConfigStore();
  config.put('ConfigMap', {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'map', namespace: 'default' },
    data: { a: '1', 'b.c': '2' },
  });
  config.put('Secret', {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'secret', namespace: 'default' },
    data: { key: 'dmFsdWU=' },
  });
  return Object.fromEntries(environmentOf(pod, { name: 'web', ...container }, { config, facts, services }));
}

test.each([
  ['$(A)', 'one'],
  ['$(A)$(B)', 'onetwo'],
  ['$$(A)', '$(A)'],
  ['$$$(A)', '$one'],
  ['$(MISSING) $(A', '$(MISSING) $(A'],
  ['$A $', '$A $'],
  ['', ''],
])('%j expands to %j', (text, expanded) => {
  expect(expandVariables(text, (name) => ({ A: 'one', B: 'two' })[name])).toBe(expanded);
});

test('a variable sees those before it, not those after it', () => {
  const env = [
    { name: 'FIRST', value: '$(SECOND)' },
    { name: 'SECOND', value: 'x' },
    { name: 'THIRD', value: '$(SECOND)y' },
  ];
  expect(environment({ env })).toEqual({ FIRST: '$(SECOND)', SECOND: 'x', THIRD: 'xy' });
});

test('env overrides envFrom, and both override service variables, which can still be referenced', () => {
  const services = new Map([
    ['DB_SERVICE_HOST', '10.96.0.7'],
    ['a', 'service'],
  ]);
  const env = [
    { name: 'URL', value: 'http://$(DB_SERVICE_HOST)/' },
    { name: 'P_key', value: 'mine' },
  ];
  const envFrom = [{ configMapRef: { name: 'map' } }, { prefix: 'P_', secretRef: { name: 'secret' } }];
  expect(environment({ env, envFrom }, aPod(), services)).toEqual({
    a: '1',
    'b.c': '2',
    P_key: 'mine',
    URL: 'http://10.96.0.7/',
    DB_SERVICE_HOST: '10.96.0.7',
  });
});

test.each([
  ['metadata.name', 'web-1'],
  ['metadata.namespace', 'default'],
  ['metadata.uid', 'u1'],
  ["metadata.labels['app']", 'shop'],
  ["metadata.annotations['note']", ''],
  ['spec.nodeName', 'n1'],
  ['spec.serviceAccountName', 'robot'],
  ['status.hostIP', '192.0.2.1'],
  ['status.hostIPs', '192.0.2.1,192.0.2.2'],
  ['status.podIP', '10.244.1.5'],
])('fieldRef %s is %j', (fieldPath, value) => {
  const pod = aPod({ serviceAccountName: 'robot' }, { labels: { app: 'shop' } });
  expect(environment({ env: [{ name: 'X', valueFrom: { fieldRef: { fieldPath } } }] }, pod)).toEqual({ X: value });
});

test.each([
  { resource: 'limits.cpu', divisor: '1m', value: '500' },
  { resource: 'limits.cpu', divisor: '1', value: '1' },
  { resource: 'requests.cpu', value: '1' },
  { resource: 'limits.memory', divisor: '1Mi', value: '8192' },
  { resource: 'requests.memory', divisor: '1Ki', value: '65536' },
])(
  'resourceFieldRef $resource by $divisor is $value; a missing limit defaults to the allocatable amount',
  ({ value, ...selector }) => {
    const resources = { limits: { cpu: '500m' }, requests: { cpu: '250m', memory: '64Mi' } };
    expect(environment({ resources, env: [{ name: 'X', valueFrom: { resourceFieldRef: selector } }] })).toEqual({
      X: value,
    });
  },
);

test('a limit of 0 defaults to the allocatable amount, and a request of 0 stays 0', () => {
  const zeros = { cpu: '0', memory: '0Mi' };
  const env = ['limits.cpu', 'limits.memory', 'requests.cpu'].map((resource) => ({
    name: resource,
    valueFrom: { resourceFieldRef: { resource } },
  }));
  expect(environment({ resources: { limits: zeros, requests: zeros }, env })).toEqual({
    'limits.cpu': '2',
    'limits.memory': String(8 * 2 ** 30),
    'requests.cpu': '0',
  });
});

test('resourceFieldRef can refer to another container', () => {
  const limited = (name: string, cpu: string) => ({ name, resources: { limits: { cpu } } });
  const web = limited('web', '1');
  const pod = aPod({ initContainers: [limited('setup', '3')], containers: [web, limited('log', '4')] });
  const env = ['setup', 'web', 'log'].map((containerName) => ({
    name: containerName,
    valueFrom: { resourceFieldRef: { containerName, resource: 'limits.cpu' } },
  }));
  expect(environment({ ...web, env }, pod)).toEqual({ setup: '3', web: '1', log: '4' });
});

test.each([
  {
    what: 'a ConfigMap',
    valueFrom: { configMapKeyRef: { name: 'nope', key: 'a' } },
    message: 'configmap "nope" not found',
  },
  {
    what: 'a key',
    valueFrom: { configMapKeyRef: { name: 'map', key: 'z' } },
    message: "couldn't find key z in ConfigMap default/map",
  },
  { what: 'a Secret', valueFrom: { secretKeyRef: { name: 'nope', key: 'a' } }, message: 'secret "nope" not found' },
])('$what that is missing is reported unless it is optional', ({ valueFrom, message }) => {
  expect(() => environment({ env: [{ name: 'X', valueFrom }] })).toThrow(message);
  const [[kind, reference] = ['', {}]] = Object.entries(valueFrom);
  expect(environment({ env: [{ name: 'X', valueFrom: { [kind]: { ...reference, optional: true } } }] })).toEqual({});
});

function entry(name: string, namespace: string, clusterIp: string): agentV1.ServiceEntry {
  const port = { name: 'http', protocol: 'TCP', port: 80, nodePort: 0, endpoints: [], balancerIps: [] };
  return {
    name,
    namespace,
    clusterIp,
    ports: [port],
    affinitySeconds: 0,
    externalName: '',
    publishNotReadyAddresses: false,
    externalIps: [],
    sourceRanges: [],
    externalTrafficPolicy: 'Cluster',
    internalTrafficPolicy: 'Cluster',
  };
}

test('services of the namespace and the API service get Docker-link-style variables', () => {
  const services = [
    entry('my-db', 'default', '10.96.0.7'),
    entry('other', 'elsewhere', '10.96.0.8'),
    entry('2fa', 'default', '10.96.0.9'),
    entry('bare', 'default', ''),
  ];
  const variables = Object.fromEntries(
    serviceEnvironment(aPod(), [...services, entry('kubernetes', 'default', '10.96.0.1')]),
  );
  expect(variables).toMatchObject({
    '2FA_SERVICE_HOST': '10.96.0.9',
    MY_DB_SERVICE_HOST: '10.96.0.7',
    MY_DB_SERVICE_PORT: '80',
    MY_DB_SERVICE_PORT_HTTP: '80',
    MY_DB_PORT: 'tcp://10.96.0.7:80',
    MY_DB_PORT_80_TCP: 'tcp://10.96.0.7:80',
    MY_DB_PORT_80_TCP_PROTO: 'tcp',
    MY_DB_PORT_80_TCP_PORT: '80',
    MY_DB_PORT_80_TCP_ADDR: '10.96.0.7',
    KUBERNETES_SERVICE_HOST: '10.96.0.1',
  });
  expect(Object.keys(variables).some((name) => name.startsWith('OTHER') || name.startsWith('BARE'))).toBe(false);
});

test('each port gets variables by name and number, and the first is the service port', () => {
  const web = entry('web', 'default', '10.96.0.7');
  const ports = web.ports.flatMap((http) => [http, { ...http, name: 'dns', protocol: 'UDP', port: 53 }]);
  expect(Object.fromEntries(serviceEnvironment(aPod(), [{ ...web, ports }]))).toMatchObject({
    WEB_SERVICE_PORT: '80',
    WEB_PORT: 'tcp://10.96.0.7:80',
    WEB_SERVICE_PORT_DNS: '53',
    WEB_PORT_53_UDP: 'udp://10.96.0.7:53',
  });
});

test('without service links only the API service gets variables', () => {
  const services = [entry('db', 'default', '10.96.0.7'), entry('kubernetes', 'default', '10.96.0.1')];
  const names = [...serviceEnvironment(aPod({ enableServiceLinks: false }), services).keys()];
  expect(names.every((name) => name.startsWith('KUBERNETES_'))).toBe(true);
});

test('a pod that behaves as in Docker gets no variables for the API service', () => {
  const pod = aPod({ enableServiceLinks: false }, { annotations: { 'docker.berth.dev/behavior': 'true' } });
  expect(serviceEnvironment(pod, [entry('kubernetes', 'default', '10.96.0.1')]).size).toBe(0);
});

test('binary Secret values keep their bytes through both env and envFrom', () => {
  const config = new ConfigStore();
  const data = { text: Buffer.from('größe').toString('base64'), bytes: Buffer.from([0x80]).toString('base64') };
  config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata: { name: 's', namespace: 'default' }, data });
  const container: Container = {
    name: 'web',
    envFrom: [{ prefix: 'ALL_', secretRef: { name: 's' } }, { secretRef: { name: 'gone' } }],
    env: ['text', 'bytes', 'gone'].map((key) => ({
      name: key.toUpperCase(),
      valueFrom: { secretKeyRef: { name: 's', key } },
    })),
  };
  const environment = new Map([
    ['ALL_bytes', '\ufffd'],
    ['BYTES', 'another value has won'],
  ]);
  expect(binaryVariables(aPod(), container, config, environment)).toEqual(
    new Map([['ALL_bytes', Buffer.from([0x80])]]),
  );
});
