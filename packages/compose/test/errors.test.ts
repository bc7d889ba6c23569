import { expect, test } from 'vitest';
import { convert } from './converted.ts';

test.each([
  [
    'a key that is none',
    'services:\n  web:\n    image: a\n    prots: ["80:80"]',
    'compose.yaml:4:5: services.web.prots: there is no such key; ports is one',
  ],
  [
    'a key that is not served',
    'services: {web: {image: a, runtime: nvidia}}',
    'services.web.runtime: not served: other container runtimes',
  ],
  [
    'any number of GPUs',
    'services: {web: {image: a, deploy: {resources: {reservations: {devices: [{capabilities: [gpu]}]}}}}}',
    'reservations.devices[0].count: say how many GPUs the container needs',
  ],
  [
    'a deep key',
    'services: {web: {image: a, deploy: {replica: 2}}}',
    'services.web.deploy.replica: there is no such key; replicas is one',
  ],
  [
    'a wrong port',
    'services: {web: {image: a, ports: ["80:http"]}}',
    'wanted ports such as "8080:80", "127.0.0.1:8080:80/udp" or "80", got "80:http"',
  ],
  ['a port too high', 'services: {web: {image: a, ports: ["80:70000"]}}', 'services.web.ports[0]: wanted ports'],
  [
    'a setting of the whole machine',
    'services: {web: {image: a, sysctls: [net.core.somaxconn=1024, kernel.msgmax=1]}}',
    'services.web.sysctls[1]: not served: kernel.msgmax; pods may set those of their network, net.*',
  ],
  [
    'a wrong size',
    'services: {web: {image: a, mem_limit: much}}',
    'services.web.mem_limit: wanted a size such as 512m, got "much"',
  ],
  [
    'a list where a map is wanted',
    'services: {web: {image: a, deploy: [1]}}',
    'services.web.deploy: wanted a map, got a list',
  ],
  [
    'a service without an image',
    'services: {web: {ports: ["80:80"]}}',
    'services.web: wanted image or build, got neither',
  ],
  ['no services', 'volumes: {data: }', 'wanted at least one service, got none'],
  [
    'a volume that is not declared',
    'services: {web: {image: a, volumes: ["data:/data"]}}',
    'the file has no volumes.data; a path begins with ./ or /',
  ],
  ['a secret that is not declared', 'services: {web: {image: a, secrets: [key]}}', 'the file has no secrets.key'],
  [
    'a missing file',
    'services: {web: {image: a, env_file: web.env}}',
    'services.web.env_file: there is no file web.env',
  ],
  ['a service that is not there', 'services: {web: {image: a, depends_on: [db]}}', 'the service db is not in the file'],
  [
    'one of another profile',
    'services: {web: {image: a, depends_on: [db]}, db: {image: b, profiles: [x]}}',
    'the service db belongs to a profile that is not asked for',
  ],
  [
    'a circle',
    'services: {a: {image: a, depends_on: [b]}, b: {image: b, depends_on: [a]}}',
    'these wait for each other: a → b → a',
  ],
  [
    'services that extend each other',
    'services: {a: {extends: b}, b: {extends: a}}',
    'services extend each other in a circle: a → b → a',
  ],
  [
    'a user with three parts',
    'services: {web: {image: a, user: "a:b:c"}}',
    'wanted USER or USER:GROUP, as names or numbers, got "a:b:c"',
  ],
  [
    'single devices of IPv6',
    'services: {web: {image: a, ports: ["[::1]:80:80"]}}',
    'not served: IPv6 addresses such as ::1',
  ],
  [
    'two services with one name',
    'services: {my_db: {image: a}, my-db: {image: b}}',
    'my_db and my-db both go by the name my-db',
  ],
  [
    'a key twice',
    'services:\n  web: {image: a}\n  web: {image: b}',
    'compose.yaml:3:3: services.web: this key stands twice',
  ],
  ['no YAML', 'services:\n\tweb: {}', 'compose.yaml:2:1: a tab stands where spaces must indent'],
  [
    'what only the API knows',
    'services: {web: {image: a, environment: ["=x"]}}',
    'Deployment web: spec.template.spec.containers[0].env[0].name: Required value',
  ],
  [
    'a needed variable',
    'services: {web: {image: "a:${TAG:?name a tag}"}}',
    'services.web.image: the variable TAG is not set: name a tag',
  ],
])('%s is rejected with its location', (_what, text, message) => {
  expect(convert(text).refusals.join('\n')).toContain(message);
});

test('all errors are reported at once', () => {
  const { refusals } = convert('services: {a: {image: a, cpus: x, gpus: all}, b: {restart: maybe, image: b}}');
  expect(refusals).toHaveLength(3);
});

test('a missing file is reported by name', () => {
  expect(convert({}, { files: ['stack.yaml'] }).refusals[0]).toBe('stack.yaml: there is no such file');
});

test('a name that others cannot use is reported', () => {
  const { warnings } = convert('services: {redis_cache: {image: a, container_name: Redis Cache}}');
  expect(warnings).toEqual([expect.stringContaining('without effect: Redis Cache is not a valid host name')]);
});

test('an ignored key causes a warning', () => {
  const { refusals, warnings } = convert('services: {web: {image: a, logging: {driver: syslog}, mac_address: ""}}');
  expect(refusals).toEqual([]);
  expect(warnings).toEqual([
    'compose.yaml:1:28: services.web.logging: without effect: nodes keep 50 MiB of output of each container',
  ]);
});
