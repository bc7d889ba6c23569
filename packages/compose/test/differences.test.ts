import { expect, test } from 'vitest';
import { type ConversionOptions, convert, deployed } from '../../../test/support/compose/converted.ts';
import { type DifferenceId, differences } from '../src/index.ts';

const top = `
volumes: {data: , memory: {driver_opts: {type: tmpfs, device: tmpfs}}}
secrets: {key: {file: key}}
networks: {default: {driver: bridge}, inside: {internal: true}, fixed: {ipam: {config: [{subnet: 172.20.0.0/24}]}}}`;

/** `web` is in line 3. */
function converted(keys: string, options: ConversionOptions = {}) {
  const file = `services:
  db: {image: db, restart: always, volumes: ["memory:/memory"]}
  web: {image: a, ${keys.includes('restart:') || keys === '' ? '' : 'restart: always, '}${keys}}${top}`;
  const result = convert({ 'compose.yaml': file, key: 'key' }, options);
  expect([result.errors, result.warnings]).toEqual([[], []]);
  return result;
}

const idsOf = (result: ReturnType<typeof convert>) =>
  result.differences.map((text) => /\[([a-z-]+)\]$/.exec(text)?.[1]);
const remote = { hasLocalNodes: false };

/** The keys of a service, and the path that the warning names. */
const examples: Readonly<Record<DifferenceId, readonly [string, string, ConversionOptions?]>> = {
  'health-checks': ['healthcheck: {test: "true"}', '.healthcheck'],
  'restart-policy': ['', ''],
  'one-off-services': ['restart: "no"', ''],
  'versioned-files': ['secrets: [key]', '.secrets'],
  'anonymous-volume': ['volumes: ["data:/data", /cache]', '.volumes[1]'],
  'replica-volumes': ['volumes: [/cache], scale: 2', '.volumes[0]'],
  'tmpfs-volume': ['volumes: ["memory:/memory"]', '.volumes[0]'],
  'local-directory': ['volumes: ["./rows:/rows"]', '.volumes[0]', remote],
  'copied-files': ['volumes: ["./key:/key:ro"]', '.volumes[0]', remote],
  'pod-addresses': ['networks: {default: {ipv4_address: 172.20.0.2}}', '.networks.default.ipv4_address'],
  'shared-pod': ['network_mode: "service:db"', '.network_mode'],
  'engine-containers': ['volumes: ["/var/run/docker.sock:/engine"]', '.volumes[0]'],
  'values-as-written': ['environment: {A: "022", B: 16.8, C: -1, D: 0, E: 1.10}', '.environment.E'],
};

test.each(Object.entries(examples))(
  '%s has one warning, at the place that depends on it',
  (id, [keys, path, options]) => {
    const [place, ...others] = converted(keys, options).differences;
    const expected =
      id === 'tmpfs-volume' ? `:2: services.db${path} (also line 3) [${id}]` : `:3: services.web${path} [${id}]`;
    expect([place?.replace(/^compose\.yaml(:\d+):\d+/, '$1'), others]).toEqual([expected, []]);
  },
);

test.each([
  'volumes: ["data:/data", "./rows:/rows", "./key:/key:ro"], tmpfs: /run',
  'networks: [inside, default], ports: ["80:80"]',
  'healthcheck: {disable: true}',
  'environment: [MASK=022]',
])('%s depends on no difference', (keys) => {
  expect(converted(keys).differences).toEqual([]);
});

test("a subnet, a limited restart policy and an image's own check have places too", () => {
  const healthcheck = { test: ['CMD', 'true'], interval: 0, timeout: 0, startPeriod: 0, startInterval: 0, retries: 0 };
  const cluster = { images: new Map([['a', { volumes: [], healthcheck }]]) };
  expect(converted('networks: [fixed], restart: "on-failure:3", ports: [80]', { cluster }).differences).toEqual([
    expect.stringMatching(/ services\.web \[health-checks\]$/),
    expect.stringMatching(/ services\.web\.restart \[restart-policy\]$/),
    expect.stringMatching(/^compose\.yaml:6:.* networks\.fixed\.ipam \[pod-addresses\]$/),
  ]);
});

test.each(Object.entries(examples))(
  'a deploy repeats the warning of %s only if it is rare',
  (id, [keys, , options]) => {
    const idsAfter = (earlier: string, more: ConversionOptions = {}) =>
      idsOf(converted(keys, { ...options, ...more, cluster: deployed(converted(earlier, options)) }));
    expect(idsAfter('restart: always')).toEqual([id]);
    expect(idsAfter(keys)).toEqual(differences[id as DifferenceId].shows === undefined ? [id] : []);
    expect(idsAfter(keys, { repeatsWarnings: true })).toEqual([id]);
  },
);

test('an ordinary file gets few warnings, each with all its places', () => {
  const service = (name: string) =>
    `\n  ${name}: {image: a, restart: always, healthcheck: {test: "true"}, logging: {driver: local}}`;
  const files = {
    'compose.yaml': `services:${[...'abcd'].map(service).join('')}`,
    'more.yaml': `services:${service('e')}`,
  };
  const result = convert(files, { files: Object.keys(files) });
  expect([...result.warnings, ...result.differences]).toEqual([
    expect.stringMatching(/^compose\.yaml:2:\d+: \S+ \(also lines 3, 4, 5, more\.yaml:2\): ignored: nodes keep/),
    'compose.yaml:2:34: services.a.healthcheck (also lines 3, 4, 5, more.yaml:2) [health-checks]',
  ]);
});
