import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

test.each([
  [
    'an unknown key',
    'services:\n  web:\n    image: a\n    prots: ["80:80"]',
    'compose.yaml:4:5: services.web.prots: unknown key; did you mean ports?',
  ],
  [
    'an unsupported key',
    'services: {web: {image: a, runtime: nvidia}}',
    'services.web.runtime: not supported: other container runtimes',
  ],
  [
    'GPUs without a count',
    'services: {web: {image: a, deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}}}',
    'reservations.devices[0].count: specify how many GPUs the container needs',
  ],
  [
    'an unknown nested key',
    'services: {web: {image: a, deploy: {replica: 2}}}',
    'services.web.deploy.replica: unknown key; did you mean replicas?',
  ],
  [
    'a wrong port',
    'services: {web: {image: a, ports: ["80:http"]}}',
    'expected ports such as "8080:80", "127.0.0.1:8080:80/udp" or "80", got "80:http"',
  ],
  ['a port too high', 'services: {web: {image: a, ports: ["80:70000"]}}', 'services.web.ports[0]: expected ports'],
  [
    'a node-wide sysctl',
    'services: {web: {image: a, sysctls: [net.core.somaxconn=1024, kernel.msgmax=1]}}',
    'services.web.sysctls[1]: not supported: kernel.msgmax; pods may set only network sysctls (net.*)',
  ],
  [
    'a wrong size',
    'services: {web: {image: a, mem_limit: much}}',
    'services.web.mem_limit: expected a size such as 512m, got "much"',
  ],
  [
    'a list where a map is expected',
    'services: {web: {image: a, deploy: [1]}}',
    'services.web.deploy: expected a map, got a list',
  ],
  ['a service without an image', 'services: {web: {ports: ["80:80"]}}', 'services.web: expected image or build'],
  ['no services', 'volumes: {data: }', 'expected at least one service, got none'],
  [
    'a volume that is not declared',
    'services: {web: {image: a, volumes: ["data:/data"]}}',
    'volumes.data is not defined; a host path must start with ./ or /',
  ],
  ['a secret that is not declared', 'services: {web: {image: a, secrets: [key]}}', 'secrets.key is not defined'],
  [
    'a missing file',
    'services: {web: {image: a, env_file: web.env}}',
    'services.web.env_file: the file web.env does not exist',
  ],
  [
    'a reference to an undefined service',
    'services: {web: {image: a, depends_on: [db]}}',
    'the service db is not in the file',
  ],
  [
    'a dependency in another profile',
    'services: {web: {image: a, depends_on: [db]}, db: {image: b, profiles: [x]}}',
    'the service db belongs to a profile that is not enabled',
  ],
  [
    'a dependency cycle',
    'services: {a: {image: a, depends_on: [b]}, b: {image: b, depends_on: [a]}}',
    'dependency cycle: a → b → a',
  ],
  [
    'services that extend each other',
    'services: {a: {extends: b}, b: {extends: a}}',
    'services extend each other in a cycle: a → b → a',
  ],
  [
    'a user with three parts',
    'services: {web: {image: a, user: "a:b:c"}}',
    'expected USER or USER:GROUP, as names or numbers, got "a:b:c"',
  ],
  [
    'an IPv6 host address',
    'services: {web: {image: a, ports: ["[::1]:80:80"]}}',
    'not supported: IPv6 addresses such as ::1',
  ],
  [
    'two services with one name',
    'services: {my_db: {image: a}, my-db: {image: b}}',
    'my_db and my-db would both be named my-db',
  ],
  [
    'a duplicate key',
    'services:\n  web: {image: a}\n  web: {image: b}',
    'compose.yaml:3:3: services.web: duplicate key',
  ],
  ['invalid YAML', 'services:\n\tweb: {}', 'compose.yaml:2:1: tabs cannot be used for indentation; use spaces'],
  [
    'an API validation error',
    'services: {web: {image: a, environment: ["=x"]}}',
    'Deployment web: spec.template.spec.containers[0].env[0].name: Required value',
  ],
  [
    'a required variable',
    'services: {web: {image: "a:${TAG:?name a tag}"}}',
    'services.web.image: the variable TAG is not set: name a tag',
  ],
])('%s is rejected with its location', (_what, text, message) => {
  expect(convert(text).errors.join('\n')).toContain(message);
});

test('all errors are reported at once', () => {
  const { errors } = convert('services: {a: {image: a, cpus: x, gpus: all}, b: {restart: maybe, image: b}}');
  expect(errors).toHaveLength(3);
});

test('a missing file is reported by name', () => {
  expect(convert({}, { files: ['stack.yaml'] }).errors[0]).toBe('stack.yaml: the file does not exist');
});

test('a name that others cannot use is reported', () => {
  const { warnings } = convert('services: {redis_cache: {image: a, container_name: Redis Cache}}');
  expect(warnings).toEqual([expect.stringContaining('ignored: Redis Cache is not a valid host name')]);
});

test('an ignored key causes a warning', () => {
  const { errors, warnings } = convert('services: {web: {image: a, logging: {driver: syslog}, mac_address: ""}}');
  expect(errors).toEqual([]);
  expect(warnings).toEqual([
    'compose.yaml:1:28: services.web.logging: ignored: nodes keep 50 MiB of logs for each container',
  ]);
});
