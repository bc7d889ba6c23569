import { type Deployment, engineSettingsOf, type Service, startDependencies } from '@berth/api';
import { dnsAliasesOf } from '@berth/api/stack';
import { describe, expect, test } from 'vitest';
import { type ConversionOptions, convert, deployed } from '../../../test/support/compose/converted.ts';

function webOf(lines: string, others = '', options?: ConversionOptions) {
  const converted = convert(`services: {web: {image: a, ${lines}}, ${others}}`, options);
  expect(converted.errors).toEqual([]);
  const { metadata, spec } = converted.find<Deployment>('Deployment', 'web');
  const { template } = spec;
  const settings = engineSettingsOf({ metadata: template.metadata ?? {} }, 'web');
  return { ...converted, metadata, template, settings, container: template.spec?.containers[0] };
}

describe('the controllers', () => {
  test('get the start order, with its conditions', () => {
    const { template } = webOf(
      `links: [cache], depends_on: {
        my_db: {condition: service_healthy}, seed: {condition: service_completed_successfully},
        queue: {condition: service_healthy}, agent: {condition: service_started, required: false}}`,
      'cache: {image: a}, my_db: {image: a}, seed: {image: a}, queue: {image: a, restart: "no"}, agent: {image: a, deploy: {mode: global}}',
    );
    expect(startDependencies(template)).toEqual([
      { kind: 'Deployment', name: 'cache', until: 'started' },
      { kind: 'Deployment', name: 'my-db' },
      { kind: 'Job', name: 'seed' },
      { kind: 'Job', name: 'queue', until: 'ready' },
      { kind: 'DaemonSet', name: 'agent', until: 'started', isOptional: true },
    ]);
  });

  test('get no order in which two pods would wait for each other', () => {
    const { template, warnings } = webOf(
      '',
      'db: {image: a, depends_on: [web]}, app: {image: a, network_mode: "service:web", depends_on: [db]}',
    );
    expect(startDependencies(template)).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining('app is in the pod of web, which db waits for')]);
  });

  test.each([
    ['failure_action: rollback', '5s'],
    ['failure_action: rollback, monitor: 1s', '5s'],
    ['failure_action: rollback, monitor: 45s', '45s'],
    ['failure_action: pause', undefined],
  ])('roll back according to {%s}', (update, expected) => {
    expect(webOf(`deploy: {update_config: {${update}}}`).metadata.annotations?.['berth.dev/auto-rollback']).toBe(
      expected,
    );
  });
});

describe("the image's HEALTHCHECK", () => {
  const healthcheck = { test: ['CMD', 'ping'], interval: 7, timeout: 0, startPeriod: 0, startInterval: 0, retries: 2 };
  const options = { cluster: { images: new Map([['a', { volumes: [], healthcheck }]]) } };
  const waiting = 'app: {image: b, depends_on: {web: {condition: service_healthy}}}';

  test.each([
    ['', waiting, { exec: { command: ['ping'] }, periodSeconds: 7, failureThreshold: 2, timeoutSeconds: 30 }],
    [
      'healthcheck: {interval: 3s}',
      '',
      { exec: { command: ['ping'] }, periodSeconds: 3, failureThreshold: 2, timeoutSeconds: 30 },
    ],
    ['healthcheck: {disable: true}', waiting, undefined],
    ['', '', undefined],
  ])('is run where the file relies on it: {%s} {%s}', (lines, others, probe) => {
    expect(webOf(lines, others, options).container?.readinessProbe).toEqual(probe);
  });

  test('causes a warning if it is needed but missing', () => {
    expect(webOf('', waiting, { cluster: { images: new Map([['a', { volumes: [] }]]) } }).warnings).toEqual([
      expect.stringContaining(
        'the image has no HEALTHCHECK: services that wait for `service_healthy` start once this one runs',
      ),
    ]);
  });
});

test.each<[string, object, object | undefined]>([
  ['user: postgres, group_add: [video, "44"]', { user: 'postgres', groups: ['video'] }, undefined],
  ['user: "1000:staff"', { group: 'staff' }, { runAsUser: 1000 }],
  ['user: "www-data:33"', { user: 'www-data' }, { runAsGroup: 33 }],
])('names in {%s} are left for the node to look up', (lines, names, context) => {
  const { container, settings } = webOf(lines);
  expect([settings, container?.securityContext]).toEqual([names, context]);
});

test('names that a Service cannot have, and names that services share, are DNS aliases', () => {
  const { find, warnings } = convert(`services:
    search.index: {image: a, container_name: Search.Main}
    3proxy: {image: a, ports: ["80:80"], networks: {default: {aliases: [pool]}}}
    chat: {image: a, networks: {default: {aliases: [chat.shop.internal, pool]}}, extra_hosts: ["laptop:host-gateway"]}`);
  const aliases = (name: string) => dnsAliasesOf(find<Service>('Service', name).metadata);
  expect(warnings).toEqual([]);
  expect(['search-index', 's-3proxy', 'chat', 'shop-host-gateway'].map(aliases)).toEqual([
    ['search.index', 'search.main'],
    ['3proxy'],
    ['chat.shop.internal', 'pool'],
    ['laptop'],
  ]);
  expect(find<Service>('Service', 'pool').spec.selector).toEqual(find<Service>('Service', 's-3proxy').spec.selector);
});

test.each(['"127.0.0.1::80"', '{target: 80, mode: host}'])('the port %s gets a stable high host port', (port) => {
  const hostPort = (more: string) => webOf(`ports: [${port}], ${more}`).container?.ports?.[0]?.hostPort;
  expect(hostPort('')).toBeGreaterThanOrEqual(61_000);
  expect(hostPort('tty: true')).toBe(hostPort(''));
});

test.each([
  ['volumes: ["/a:/b:rwz"]', '"rwz" is not a mount mode'],
  ['ports: ["127.0.0.1:80:80", "[::1]:80:80"]', 'not at ::1'],
  ['ports: ["80:80", "8080:80"], x-berth-host: shop.example.com', 'of the nodes; remove "80:80"'],
  ['dns: [192.0.2.1, 192.0.2.2, 192.0.2.3, 192.0.2.4]', 'ignored: 192.0.2.4'],
])('{%s} is accepted with a warning', (lines, warning) => {
  expect(webOf(lines).warnings).toEqual([expect.stringContaining(warning)]);
});

test.each<[string, object]>([
  ['pull_policy: weekly', { imagePullPolicy: 'IfNotPresent' }],
  ['pull_policy: always, build: .', { imagePullPolicy: 'IfNotPresent' }],
  ['stop_signal: "37"', { lifecycle: { stopSignal: 'SIGRTMIN+3' } }],
  ['stop_signal: "28"', { lifecycle: { stopSignal: 'SIGWINCH' } }],
  ['expose: ["9/sctp"]', { ports: [{ protocol: 'SCTP' }] }],
  ['mem_limit: -1, working_dir: "", stop_grace_period: 1w, security_opt: ["seccomp=builtin"]', {}],
])('{%s} is accepted', (lines, container) => {
  expect(webOf(lines).container).toMatchObject(container);
});

test.each([
  ['web: {image: a, ports: ["80:80", "80:81"]}', 'the port 80 is published for both 80 and 81'],
  [
    'web: {image: a, ports: ["80:80"]}, web-published: {image: a}',
    'Service web-published: two parts of the file need this name',
  ],
])('%s is rejected, because one part would replace the other', (services, rejection) => {
  expect(convert(`services: {${services}}`).errors).toEqual([expect.stringContaining(rejection)]);
});

test('a secret that only another profile uses may lack its file', () => {
  const file =
    'services: {web: {image: a}, tool: {image: a, profiles: [p], secrets: [key]}}\nsecrets: {key: {file: missing}}';
  expect([convert(file).errors.length, convert(file, { profiles: ['p'] }).errors.length]).toEqual([0, 1]);
});

test('a service of another profile stays in the pod in which it runs', () => {
  const others = 'debug: {image: b, profiles: [p], network_mode: "service:web"}';
  const first = webOf('', others, { profiles: ['p'] });
  expect(webOf('', others, { cluster: deployed(first) }).template).toEqual(first.template);
  expect(webOf('', others).template.spec?.containers).toHaveLength(1);
});

describe('a build', () => {
  test('with a Git context leaves the Dockerfile to the builder', () => {
    const { stack } = webOf('build: {context: "https://git.example/app.git#main", dockerfile: ci/Dockerfile}');
    expect(stack.builds).toMatchObject([
      { context: 'https://git.example/app.git#main', args: ['--file=ci/Dockerfile', '--tag=a'] },
    ]);
  });

  test('comes after the build that it uses as a context, also of another profile', () => {
    const { stack } = webOf(
      'build: {additional_contexts: {base: "service:base"}}',
      'base: {build: ./base, profiles: [p]}',
    );
    expect(stack.builds.map(({ image }) => image)).toEqual(['shop-base', 'a']);
    expect(stack.builds[1]?.args).toContain('--build-context=base=docker-image://shop-base');
  });

  test('gets a secret from .env', () => {
    const { stack } = convert({
      'compose.yaml': 'services: {web: {build: {secrets: [token]}}}\nsecrets: {token: {environment: TOKEN}}',
      '.env': 'TOKEN=from-file',
    });
    expect(stack.builds[0]?.environment).toEqual({ BUILD_SECRET_TOKEN: 'from-file' });
  });
});
