import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defaultRuntimeDir, parseAgentOptions } from '../src/agent-flags.ts';
import { IdentityFiles, type NodeIdentity } from '../src/identity/node-identity.ts';

const least = ['--name', 'n1', '--data-dir', '/data'];

test('flags become options', () => {
  const args = [
    '--server',
    'https://a:6443',
    '--server',
    'https://b:6443',
    '--token',
    't',
    '--node-ip',
    '10.0.0.1',
    '--create-node-ip',
  ];
  const more = [
    '--zone',
    'z',
    '--region',
    'r',
    '--label',
    'disk=fast',
    '--taint',
    'gpu=yes:NoSchedule',
    '--taint',
    'x:NoExecute',
  ];
  const rest = [
    '--reserve',
    'cpu=500m',
    '--device',
    'example.com/modem=/dev/ttyUSB0,/dev/ttyUSB1',
    '--max-pods',
    '20',
    '--metrics-listen',
    '127.0.0.1:0',
    '--log-level',
    'warn',
    '--machine-pid',
    '1',
    '--kubelet-dir',
    '/kubelet',
  ];
  expect(parseAgentOptions([...least, ...args, ...more, ...rest])).toEqual({
    name: 'n1',
    dataDir: '/data',
    runtimeDir: defaultRuntimeDir('n1', '/data'),
    servers: ['https://a:6443', 'https://b:6443'],
    token: 't',
    nodeIp: '10.0.0.1',
    createNodeIp: true,
    labels: { 'topology.kubernetes.io/zone': 'z', 'topology.kubernetes.io/region': 'r', disk: 'fast' },
    taints: [
      { key: 'gpu', value: 'yes', effect: 'NoSchedule' },
      { key: 'x', effect: 'NoExecute' },
    ],
    engineSocket: '/var/run/docker.sock',
    kubeletDir: '/kubelet',
    machinePid: 1,
    reserved: { cpu: '500m' },
    devices: [{ resource: 'example.com/modem', paths: ['/dev/ttyUSB0', '/dev/ttyUSB1'] }],
    podsMax: 20,
    imageCleaning: { highPercent: 85, lowPercent: 80, minimumAgeMs: 120_000 },
    metricsListen: '127.0.0.1:0',
    kubeletPort: 10_250,
    containerLogDir: '/data/log',
    logLevel: 'warn',
  });
});

test('container logs go to /var/log by default, and they and the kubelet port can be switched off', () => {
  expect(parseAgentOptions(least).containerLogDir).toBe('/var/log');
  const off = parseAgentOptions([...least, '--kubelet-port', '0', '--container-log-dir', 'off']);
  expect([off.kubeletPort, off.containerLogDir]).toEqual([undefined, undefined]);
});

test.each([
  { args: [], message: '--name must be a DNS-1123 subdomain' },
  { args: ['--name', 'Upper'], message: 'got "Upper"' },
  {
    args: [...least, '--node-ip', '10.0.0'],
    message: '--node-ip "10.0.0": expected an IPv4 address such as 10.0.0.1',
  },
  ...[
    '2001:db8::7',
    '2001:db8::7,10.0.0.1',
    '10.0.0.1,',
    '10.0.0.1,10.0.0.2',
    '10.0.0.1,fe80::1',
    '10.0.0.1,fd00::1,fd00::2',
  ].map((text) => ({
    args: [...least, '--node-ip', text],
    message: `--node-ip "${text}": expected an IPv4 address and then at most one`,
  })),
  { args: [...least, '--create-node-ip'], message: '--create-node-ip needs --node-ip' },
  { args: [...least, '--metrics-listen', '0.0.0.0:9100'], message: 'must be HOST:PORT on a loopback address' },
  { args: [...least, '--label', 'x'], message: '--label must look like KEY=VALUE, got "x"' },
  {
    args: [...least, '--taint', 'a=b:Sometimes'],
    message: 'NoSchedule, PreferNoSchedule, NoExecute, got "a=b:Sometimes"',
  },
  { args: [...least, '--reserve', 'cpu=2 cores'], message: '--reserve "cpu=2 cores"' },
  {
    args: [...least, '--log-level', 'loud'],
    message: 'must be one of trace, debug, info, warn, error, silent, got "loud"',
  },
  { args: [...least, '--max-pods', '0'], message: '--max-pods must be a whole number from 1 to 9999999, got "0"' },
  {
    args: [...least, '--pod-max-pids', '9999999'],
    message: 'must be a whole number from 0 to 4194304 (0 for no limit)',
  },
  { args: [...least, '--kubelet-port', '65536'], message: '--kubelet-port must be a whole number from 0 to 65535' },
  { args: [...least, '--colour'], message: "unknown option '--colour'" },
])('$args is rejected: $message', ({ args, message }) => {
  expect(() => parseAgentOptions(args)).toThrow(message);
});

test('the hardening flags reach the options', () => {
  const options = parseAgentOptions([...least, '--pod-max-pids', '0', '--verify-image-credentials']);
  expect(options).toMatchObject({ podPidsMax: 0, verifiesImageCredentials: true });
});

test('two agents with the same name get different runtime directories', () => {
  expect(defaultRuntimeDir('n', '/a')).not.toBe(defaultRuntimeDir('n', '/b'));
});

test.each([
  { flags: ['--image-gc-high-threshold', '100'], wanted: { highPercent: 100, lowPercent: 80 } },
  { flags: ['--image-gc-high-threshold', '1'], wanted: { highPercent: 1, lowPercent: 0 } },
  { flags: ['--image-gc-high-threshold', '50', '--image-gc-low-threshold', '49'], wanted: { lowPercent: 49 } },
  { flags: ['--image-gc-high-threshold', '50', '--image-gc-low-threshold', '0'], wanted: { lowPercent: 0 } },
  { flags: ['--minimum-image-ttl-duration', '0'], wanted: { minimumAgeMs: 0 } },
  { flags: ['--minimum-image-ttl-duration', '24h'], wanted: { minimumAgeMs: 86_400_000 } },
])('image garbage collection options: $flags', ({ flags, wanted }) => {
  expect(parseAgentOptions([...least, ...flags]).imageCleaning).toMatchObject(wanted);
});

test.each([
  { flags: ['--image-gc-high-threshold', '0'], message: 'must be a whole number from 1 to 100, got "0"' },
  { flags: ['--image-gc-high-threshold', '101'], message: 'must be a whole number from 1 to 100, got "101"' },
  {
    flags: ['--image-gc-high-threshold', '50', '--image-gc-low-threshold', '50'],
    message:
      '--image-gc-low-threshold must be a whole number from 0 to 49 (less than --image-gc-high-threshold), got "50"',
  },
  {
    flags: ['--minimum-image-ttl-duration', '5'],
    message: 'must be a duration such as 500ms, 90s, 1h30m or 7d, got "5"',
  },
])('$flags is rejected', ({ flags, message }) => {
  expect(() => parseAgentOptions([...least, ...flags])).toThrow(message);
});

test('the token file may be missing if the node has already joined', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'berth-flags-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  const parse = () => parseAgentOptions(['--name', 'n1', '--data-dir', dataDir, '--token-file', join(dataDir, 'gone')]);
  const files = new IdentityFiles(dataDir);
  expect(parse).toThrow(/^--token-file .*gone: ENOENT/);
  await files.save({ nodeName: 'n1' } as NodeIdentity);
  expect(parse().token).toBeUndefined();
  await files.saveRemoval({});
  expect(parse).toThrow(/^--token-file .*gone: ENOENT/);
});

test('--offline-start is off by default, and needs a duration in which a machine can boot', () => {
  expect(parseAgentOptions(least).offlineStartMs).toBeUndefined();
  expect(parseAgentOptions([...least, '--offline-start', '7d']).offlineStartMs).toBe(604_800_000);
  expect(() => parseAgentOptions([...least, '--offline-start', '30s'])).toThrow('must be at least 5m, got "30s"');
});

test('--provider-id and --remove-after are checked', () => {
  const options = parseAgentOptions([...least, '--provider-id', 'aws:///eu-1a/i-0a', '--remove-after', '15m']);
  expect(options).toMatchObject({ providerId: 'aws:///eu-1a/i-0a', removeAfter: '15m' });
  for (const text of ['', 'two words'])
    expect(() => parseAgentOptions([...least, `--provider-id=${text}`])).toThrow('--provider-id must be 1 to 512');
  for (const text of ['30s', '15', '400d'])
    expect(() => parseAgentOptions([...least, '--remove-after', text])).toThrow(
      `from 1m to 365d, such as 15m, got "${text}"`,
    );
});

test('--node-ip takes an IPv6 address in any notation', () => {
  const options = parseAgentOptions([...least, '--node-ip', '192.0.2.7,2001:DB8:0::07']);
  expect(options).toMatchObject({ nodeIp: '192.0.2.7', nodeIpv6: '2001:db8::7' });
});

test('--device takes the CDI name of one device', () => {
  const devicesOf = (device: string) =>
    parseAgentOptions(['--name', 'n1', '--device', `amd.com/gpu=${device}`]).devices;
  expect(devicesOf('cdi:amd.com/gpu=0')).toEqual([{ resource: 'amd.com/gpu', cdiName: 'amd.com/gpu=0' }]);
  expect(() => devicesOf('cdi:amd.com/gpu=all')).toThrow('--device must name one device');
  for (const device of ['cdi:amd.com/gpu', 'cdi:gpu=0', 'cdi:amd.com/gpu=0,1', 'amd.com/gpu=0'])
    expect(() => devicesOf(device)).toThrow('example.com/NAME=cdi:VENDOR/CLASS=NAME');
});
