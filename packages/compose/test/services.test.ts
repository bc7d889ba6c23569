import type { ConfigMap, Container, Deployment, Job, PersistentVolumeClaim, PodSpec, Service } from '@berth/api';
import { expect, test } from 'vitest';
import { type ConversionOptions, convert } from '../../../test/support/compose/converted.ts';
import { templateOf, type Workload } from '../src/index.ts';

/** The pod of one service called web, of which only a part is given. */
function podOf(lines: string, options?: ConversionOptions): PodSpec {
  const spec = convert(`services: {web: {image: a, ${lines}}}`, options).find<Deployment>('Deployment', 'web').spec
    .template.spec;
  if (spec === undefined) throw new Error('no pod');
  return spec;
}

function containerOf(lines: string): Container | undefined {
  return podOf(lines).containers[0];
}

test('a health check runs often until the container is healthy, then at the configured interval', () => {
  const container = containerOf(
    'healthcheck: {test: curl -f localhost, interval: 1m, retries: 2, start_period: 30s, timeout: 5s}',
  );
  const exec = { command: ['/bin/sh', '-c', 'curl -f localhost'] };
  expect(container?.startupProbe).toEqual({ exec, timeoutSeconds: 5, periodSeconds: 5, failureThreshold: 30 });
  expect(container?.readinessProbe).toEqual({ exec, timeoutSeconds: 5, periodSeconds: 60, failureThreshold: 2 });
  expect(container?.livenessProbe).toEqual(container?.readinessProbe);
});

test('the startup time is never shorter than configured, even if it is not a multiple of the interval', () => {
  const { failureThreshold = 0, periodSeconds = 0 } =
    containerOf('healthcheck: {test: "true", interval: 10s, retries: 1, start_period: 1s, start_interval: 4s}')
      ?.startupProbe ?? {};
  expect([periodSeconds, failureThreshold]).toEqual([4, 3]);
});

test('one port number for TCP and UDP becomes two ports everywhere', () => {
  const both = [
    { containerPort: 53, protocol: 'TCP' },
    { containerPort: 53, protocol: 'UDP' },
  ];
  for (const lines of ['ports: ["53:53/tcp", "53:53/udp"]', 'expose: ["53/tcp", "53/udp"]'])
    expect(containerOf(lines)?.ports).toEqual(both);
  const published = convert('services: {web: {image: a, ports: ["53:53/tcp", "53:53/udp"]}}');
  const { ports } = published.find<Service>('Service', 'web-published').spec;
  expect(ports?.map(({ port, protocol }) => `${port} ${protocol}`)).toEqual(['53 TCP', '53 UDP']);
});

test('a port that is published on two host addresses keeps both', () => {
  const ports = containerOf('ports: ["127.0.0.1:8080:80", "192.0.2.1:8080:80", "127.0.0.1:8081:80"]')?.ports;
  expect(ports?.map(({ hostIP, hostPort }) => `${hostIP}:${hostPort}`)).toEqual([
    '127.0.0.1:8080',
    '192.0.2.1:8080',
    '127.0.0.1:8081',
  ]);
});

test.each([
  [0, true],
  [1, false],
  [65_535, false],
  [65_536, true],
])('ports go from 1 to 65535 (%i, rejected: %s)', (port, isRejected) => {
  expect(convert(`services: {web: {image: a, ports: ["8080:${port}"]}}`).errors.length > 0).toBe(isRejected);
});

test.each([
  ['"0:80"', '"80"'],
  ['"127.0.0.1:0:80"', '"127.0.0.1::80"'],
  ['{target: 80, published: 0}', '{target: 80}'],
])('the published port 0 means any free port: %s', (port, same) => {
  const [zero, omitted] = [port, same].map((each) => convert(`services: {web: {image: a, ports: [${each}]}}`));
  expect(zero?.errors).toEqual([]);
  expect(zero?.stack).toEqual(omitted?.stack);
});

test('max_replicas_per_node 0 means no limit', () => {
  const spread = (most: number) =>
    podOf(`deploy: {placement: {max_replicas_per_node: ${most}}}`).topologySpreadConstraints;
  expect(spread(0)).toBeUndefined();
  expect(spread(1)).toMatchObject([{ maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }]);
});

test("0 in a health check means Docker's default", () => {
  const zeros = 'interval: 0s, timeout: 0s, retries: 0, start_interval: 0s';
  const withDefaults = containerOf('healthcheck: {test: "true"}');
  expect(containerOf(`healthcheck: {test: "true", ${zeros}}`)).toEqual(withDefaults);
  expect(withDefaults?.livenessProbe).toMatchObject({ timeoutSeconds: 30, periodSeconds: 30, failureThreshold: 3 });
});

test('a limit reserves no capacity, but a reservation does', () => {
  expect(containerOf('cpus: 0.5, mem_limit: 1g')?.resources).toEqual({
    limits: { cpu: '500m', memory: '1Gi' },
    requests: { cpu: '0', memory: '0' },
  });
  expect(containerOf('deploy: {resources: {reservations: {memory: 64M}}}')?.resources).toEqual({
    requests: { memory: '64Mi' },
  });
});

test.each([
  ['cpu_quota: 25000', '250m'],
  ['cpu_quota: 25000, cpu_period: 50000', '500m'],
  ['cpu_quota: 25000, cpu_period: 0', '250m'],
])('%s is a limit of %s', (lines, cpu) => {
  expect(containerOf(lines)?.resources?.limits).toEqual({ cpu });
});

test.each([
  ['cpu_shares: 2048', '2000m'],
  ['cpu_shares: 2048, cpus: 0', '2000m'],
  ['cpu_shares: 256, cpus: 0.5', '250m'],
  ['cpu_shares: 1024, cpus: 0.5', '500m'],
])('cpu_shares requests no more than the limit: %s requests %s', (lines, cpu) => {
  expect(convert(`services: {web: {image: a, ${lines}}}`).errors).toEqual([]);
  expect(containerOf(lines)?.resources?.requests).toEqual({ cpu });
});

test('GPUs are requested as extended resources', () => {
  const devices = '[{driver: nvidia, count: 2, capabilities: [gpu]}]';
  const gpus = { 'nvidia.com/gpu': '2' };
  expect(containerOf(`deploy: {resources: {reservations: {devices: ${devices}}}}`)?.resources).toEqual({
    limits: gpus,
    requests: gpus,
  });
});

test('the capabilities of NVIDIA GPUs reach the container', () => {
  const devices = '[{count: 1, capabilities: [video, gpu, compute]}]';
  expect(containerOf(`deploy: {resources: {reservations: {devices: ${devices}}}}`)?.env).toEqual([
    { name: 'NVIDIA_DRIVER_CAPABILITIES', value: 'compute,video' },
  ]);
});

test('commands keep their dollar signs', () => {
  expect(containerOf('command: ["echo", "$$(date) $$$$"]')?.args).toEqual(['echo', '$$(date) $$$']);
});

test('an empty entrypoint makes the command the executable', () => {
  expect(containerOf('entrypoint: "", command: sleep 5')).toMatchObject({ command: ['sleep', '5'] });
  expect(containerOf('entrypoint: /run --fast, command: "\'a b\' c"')).toMatchObject({
    command: ['/run', '--fast'],
    args: ['a b', 'c'],
  });
});

test('settings without a Kubernetes field go into an annotation', () => {
  const { template } = convert(
    'services: {web: {image: a, init: true, ulimits: {nofile: 5}, volumes: ["/cache"], devices: ["/dev/ttyUSB0"]}}',
  ).find<Deployment>('Deployment', 'web').spec;
  expect(JSON.parse(template.metadata?.annotations?.['engine.berth.dev/web'] ?? '')).toEqual({
    init: true,
    ulimits: { nofile: { soft: 5, hard: 5 } },
    fill: ['/cache'],
    devices: ['/dev/ttyUSB0'],
  });
});

test.each([
  ['', 'Deployment'],
  ['restart: always', 'Deployment'],
  ['restart: "no"', 'Job'],
  ['restart: on-failure', 'Job'],
  ['restart: on-failure, ports: ["80:80"]', 'Deployment'],
  ['deploy: {mode: global}', 'DaemonSet'],
  ['deploy: {mode: replicated-job, replicas: 3}', 'Job'],
])('{%s} becomes a %s', (lines, kind) => {
  const { stack } = convert(`services: {web: {image: a, ${lines}}}`);
  expect(stack.services[0]?.workload.kind).toBe(kind);
});

test.each([
  ['', 'OnFailure'],
  ['restart: always', undefined],
  ['restart: on-failure, ports: ["80:80"]', undefined],
  ['expose: ["80"]', undefined],
  ['deploy: {replicas: 2}', undefined],
  ['deploy: {mode: global}', 'OnFailure'],
])('{%s}: a service that does not look like a server may exit', (lines, restart) => {
  const { stack } = convert(`services: {web: {image: a, ${lines}}}`);
  const { metadata } = templateOf(stack.services[0]?.workload as Workload) ?? {};
  expect(metadata?.annotations?.['restart.berth.dev/web']).toBe(restart);
});

test('a Job is retried as often as the file specifies', () => {
  const { spec } = convert('services: {web: {image: a, restart: "on-failure:3"}}').find<Job>('Job', 'web');
  expect([spec?.backoffLimit, spec?.template.spec?.restartPolicy]).toEqual([3, 'OnFailure']);
});

test.each([
  ['', { type: 'Recreate' }],
  [
    'replicas: 4, update_config: {parallelism: 2}',
    { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 2 } },
  ],
  ['update_config: {order: start-first}', { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }],
])('an update with {%s}', (deploy, strategy) => {
  const found = convert(`services: {web: {image: a, deploy: {${deploy}}}}`).find<Deployment>('Deployment', 'web');
  expect(found.spec.strategy).toEqual(strategy);
});

test('a service that shares the network of another one joins its pod, and keeps its name', () => {
  const { find, stack } = convert('services: {vpn: {image: a}, app: {image: b, network_mode: "service:vpn"}}');
  expect(stack.services.map(({ name }) => name)).toEqual(['vpn']);
  expect(find<Deployment>('Deployment', 'vpn').spec.template.spec?.containers.map(({ name }) => name)).toEqual([
    'vpn',
    'app',
  ]);
  expect(find<Service>('Service', 'app').spec.selector).toEqual(find<Service>('Service', 'vpn').spec.selector);
});

test('network_mode can name a container, and the pod can share its PID namespace', () => {
  const { find } = convert(`services:
  vpn: {image: a, container_name: tunnel}
  app: {image: b, network_mode: "container:tunnel", pid: "service:vpn"}`);
  const { spec } = find<Deployment>('Deployment', 'vpn').spec.template;
  expect([spec?.containers.length, spec?.shareProcessNamespace]).toEqual([2, true]);
});

test.each([
  ['":"', undefined],
  ['"1000:"', { runAsUser: 1000 }],
  ['":50"', { runAsGroup: 50 }],
  ['root:root', { runAsUser: 0, runAsGroup: 0 }],
])('the user %s, as left by unset variables', (user, context) => {
  expect(containerOf(`user: ${user}`)?.securityContext).toEqual(context);
});

test("a secret's target may be inside /run/secrets", () => {
  const { find } = convert(
    `
services: {web: {image: a, secrets: [one, {source: two, target: /run/secrets/other}]}}
secrets: {one: {environment: ONE}, two: {environment: ONE}}`,
    { variables: { ONE: '1' } },
  );
  const { spec } = find<Deployment>('Deployment', 'web').spec.template;
  expect(spec?.containers[0]?.volumeMounts?.map(({ mountPath }) => mountPath)).toEqual(['/run/secrets']);
  const sources = spec?.volumes?.[0]?.projected?.sources ?? [];
  expect(sources.map(({ secret }) => secret?.items?.[0]?.path)).toEqual(['one', 'other']);
});

test('local files are copied for remote nodes', () => {
  const files = {
    'compose.yaml': 'services: {web: {image: a, volumes: ["./site:/srv:ro", "./nginx.conf:/etc/nginx.conf:ro"]}}',
    'site/index.html': 'hello',
    'site/js/run.sh': '#!/bin/sh',
    'nginx.conf': 'events {}',
  };
  const { find, errors } = convert(files, { hasLocalNodes: false });
  expect(errors).toEqual([]);
  const { spec } = find<Deployment>('Deployment', 'web').spec.template;
  const [site, conf] = spec?.volumes ?? [];
  expect(site?.configMap?.items?.map(({ mode, path }) => [path, mode])).toEqual([
    ['index.html', 0o444],
    ['js/run.sh', 0o555],
  ]);
  expect(find<ConfigMap>('ConfigMap', conf?.configMap?.name ?? '').binaryData).toEqual({ '0-': btoa('events {}') });
});

test('named volumes become claims, unless their options select another type', () => {
  const { find, stack } = convert(`
services: {web: {image: a, volumes: ["data:/data", "share:/share"]}}
volumes:
  data: {driver_opts: {size: 20g}}
  share: {driver_opts: {type: nfs, o: "addr=10.0.0.5,rw", device: ":/export"}}
  unused: {}
`);
  expect(find<PersistentVolumeClaim>('PersistentVolumeClaim', 'data').spec?.resources?.requests).toEqual({
    storage: '20Gi',
  });
  expect(stack.shared.filter(({ kind }) => kind === 'PersistentVolumeClaim')).toHaveLength(1);
  expect(find<Deployment>('Deployment', 'web').spec.template.spec?.volumes?.[1]?.nfs).toEqual({
    server: '10.0.0.5',
    path: '/export',
  });
});

test('x-berth-size gives the size of a claim, and is reported on a volume that has none', () => {
  const { find, warnings } = convert(`
services: {web: {image: a, volumes: ["data:/data", "other:/other"]}}
volumes: {data: {x-berth-size: 50g}, other: {external: true, x-berth-size: 1g}}`);
  const { spec } = find<PersistentVolumeClaim>('PersistentVolumeClaim', 'data');
  expect(spec?.resources?.requests).toEqual({ storage: '50Gi' });
  expect(warnings).toContainEqual(expect.stringContaining('volumes.other.x-berth-size: ignored'));
});
