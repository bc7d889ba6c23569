import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  checkQualifiedName,
  nodeIpv6Address,
  parseIpv4,
  parseQuantity,
  regionLabel,
  type Taint,
  wholeAmount,
  zoneLabel,
} from '@berth/api';
import { offlineStartMinutesMin, providerIdError, removeAfterError } from '@berth/api/basics';
import { Flags, type FlagTable, UsageError, usageText } from '@berth/flags';
import { messageOf } from '@berth/world';
import { type AgentOptions, logLevels } from './agent-options.ts';
import type { NamedDevice } from './device/device-inventory.ts';
import { isMember } from './identity/node-identity.ts';
import type { ImageCleaningOptions } from './image/image-cleaner.ts';
import type { ResourceList } from './node/node-resources.ts';
import { requestLogBytesMin } from './request-log/log-space.ts';
import { logRetentionDefault } from './retained-logs/log-retention.ts';
import { defaultLogDir } from './volume/pod-directories.ts';

/** Every flag of `berth agent`. The help and the manual are generated from this table. */
export const agentFlags: FlagTable = {
  name: { value: 'NAME', help: 'name of the node (required)' },
  'data-dir': { value: 'DIR', help: "directory for the node's identity and volumes (default: /var/lib/berth/agent)" },
  'runtime-dir': {
    value: 'DIR',
    help: 'directory on tmpfs for Secrets and checkpoints (default: /run/berth/NAME-...)',
  },
  server: { value: 'URL', multiple: true, help: 'https://HOST:6443 of a server, needed to join; can be repeated' },
  token: { value: 'TOKEN', help: 'join token with the role agent, needed only to join' },
  'token-file': {
    value: 'FILE',
    help: 'file that contains the join token; unlike --token, it is hidden from the process list',
  },
  'node-ip': {
    value: 'IPV4[,IPV6]',
    help: 'IPv4 address of the node (default: the source address of the route to the server), and an IPv6 address for its ingress proxy',
  },
  'create-node-ip': { value: '', help: "add --node-ip to the node's bridge, to run several nodes on one machine" },
  region: { value: 'NAME', help: 'value of the label topology.kubernetes.io/region' },
  zone: { value: 'NAME', help: 'value of the label topology.kubernetes.io/zone' },
  label: { value: 'KEY=VALUE', multiple: true, help: 'label of the node; can be repeated' },
  taint: { value: 'KEY[=VALUE]:EFFECT', multiple: true, help: 'taint that the node registers with; can be repeated' },
  'provider-id': {
    value: 'ID',
    help: 'spec.providerID, by which a node autoscaler finds the machine; it cannot be changed later',
  },
  'remove-after': {
    value: 'DURATION',
    help: 'let the servers remove the node once it has been lost this long and holds no data, such as 15m (default: never)',
  },
  'engine-socket': { value: 'PATH', help: 'socket of the Docker Engine (default: /var/run/docker.sock)' },
  'kubelet-dir': {
    value: 'DIR',
    help: 'directory in which CSI drivers and backup programs find the volumes of pods (default: /var/lib/kubelet)',
  },
  'machine-pid': {
    value: 'PID',
    help: "for an agent in a container: a process in Docker's mount namespace, usually 1 with --pid=host",
  },
  reserve: {
    value: 'RESOURCE=AMOUNT',
    multiple: true,
    help: 'resource that is not allocatable to pods, such as cpu=500m; can be repeated',
  },
  device: {
    value: 'RESOURCE=DEVICE',
    multiple: true,
    help: 'device for pods, as paths or a CDI name, such as example.com/modem=/dev/ttyUSB0 or amd.com/gpu=cdi:amd.com/gpu=0; can be repeated',
  },
  'max-pods': { value: 'N', help: 'maximum number of pods (default: 110)' },
  'spare-sandboxes': {
    value: 'N',
    help: 'sandboxes that are started in advance, so that pods start faster; 0 for none (default: 2)',
  },
  'pod-max-pids': {
    value: 'N',
    help: "maximum processes and threads of a pod; 0 for no limit (default: a quarter of the kernel's limit, at least 4096)",
  },
  'eviction-memory-available': {
    value: 'AMOUNT',
    help: 'available memory below which pods are evicted; off for never (default: 100Mi)',
  },
  'shutdown-grace-period': {
    value: 'DURATION',
    help: 'time for stopping all pods when the host shuts down; off to leave them to Docker (default: 1m)',
  },
  'offline-start': {
    value: 'DURATION',
    help: "save the node's pods and their Secrets to disk, and start them after a boot without a server, up to this long after the last contact, such as 7d (default: never)",
  },
  'verify-image-credentials': {
    value: '',
    help: 'let only pods with credentials for a private image use it, even if the node has it',
  },
  'image-gc-high-threshold': {
    value: 'PERCENT',
    help: 'disk usage above which unused images are removed; 100 for never (default: 85)',
  },
  'image-gc-low-threshold': { value: 'PERCENT', help: 'disk usage at which the removal of images stops (default: 80)' },
  'minimum-image-ttl-duration': {
    value: 'DURATION',
    help: 'how long an image is kept after its last use (default: 2m)',
  },
  'metrics-listen': {
    value: 'HOST:PORT',
    help: 'loopback address for metrics and health checks without TLS (default: none)',
  },
  'kubelet-port': { value: 'PORT', help: "HTTPS port for metrics at the node's address; 0 for none (default: 10250)" },
  'container-log-dir': {
    value: 'DIR',
    help: 'parent of pods/ and containers/ for log shippers; off for none (default: /var/log; with --create-node-ip, log in --data-dir)',
  },
  'log-retention': {
    value: 'DURATION',
    help: 'how long the logs of removed containers are kept; off for none (default: 7d)',
  },
  'log-retention-size': { value: 'AMOUNT', help: 'disk space for the logs of removed containers (default: 1Gi)' },
  'request-log-size': { value: 'AMOUNT', help: 'disk space for the requests of the ingress proxy (default: 1Gi)' },
  'volume-retention': {
    value: 'DURATION',
    help: 'how long deleted volumes and the data that a restore has replaced are kept; off or 0 for none (default: 24h)',
  },
  'loop-file': {
    value: '',
    help: 'on a new node, keep the volumes in a loop file with XFS, unless their file system has reflinks',
  },
  'reboot-command': {
    value: 'PROGRAM',
    help: 'program that reboots the machine (default: systemctl reboot for the service berth-agent, otherwise none)',
  },
  'reboot-when': {
    value: 'FILE',
    help: 'drain and reboot the node when this file exists, such as /var/run/reboot-required (default: never)',
  },
  'log-level': { value: 'LEVEL', help: `one of ${logLevels.join(', ')} (default: info)` },
};

export const agentUsage: string = usageText('berth agent', 'Runs the agent of a node.', agentFlags);

const nameShape = /^[a-z0-9]([-a-z0-9.]{0,48}[a-z0-9])?$/;
const effects: ReadonlySet<string> = new Set(['NoSchedule', 'PreferNoSchedule', 'NoExecute']);

/** Throws a `UsageError`. */
export function parseAgentOptions(args: readonly string[]): AgentOptions {
  const flags = new Flags(args, agentFlags);
  const name = flags.raw('name') ?? '';
  if (!nameShape.test(name)) {
    throw new UsageError(`--name must be a DNS-1123 subdomain of at most 50 characters, got ${JSON.stringify(name)}`);
  }
  const dataDir = resolve(flags.raw('data-dir') ?? '/var/lib/berth/agent');
  const { nodeIp, nodeIpv6 } = nodeAddresses(flags.raw('node-ip'));
  const createNodeIp = flags.has('create-node-ip');
  if (createNodeIp && nodeIp === undefined) throw new UsageError('--create-node-ip needs --node-ip');
  const metricsListen = flags.raw('metrics-listen');
  if (metricsListen !== undefined) checkLoopback(metricsListen);
  // 2^22 is the largest value that the kernel accepts in `pids.max`.
  const podPidsMax = flags.integer('pod-max-pids', { min: 0, max: 2 ** 22, note: '0 for no limit' });
  const spareSandboxes = flags.integer('spare-sandboxes', { min: 0, max: 100, note: '0 for none' });
  const kubeletPort = flags.integer('kubelet-port', { min: 0, max: 65_535, note: '0 for none' }) ?? 10_250;
  return {
    name,
    dataDir,
    runtimeDir: resolve(flags.raw('runtime-dir') ?? defaultRuntimeDir(name, dataDir)),
    servers: flags.texts('server'),
    token: flags.raw('token') ?? tokenOf(flags.raw('token-file'), dataDir),
    nodeIp,
    ...(nodeIpv6 === undefined ? {} : { nodeIpv6 }),
    createNodeIp,
    labels: { ...topology(flags), ...Object.fromEntries(flags.texts('label').map((text) => pair('--label', text))) },
    taints: flags.texts('taint').map(parseTaint),
    providerId: validText(flags, 'provider-id', providerIdError),
    removeAfter: validText(flags, 'remove-after', removeAfterError),
    engineSocket: flags.raw('engine-socket') ?? '/var/run/docker.sock',
    kubeletDir: resolve(flags.raw('kubelet-dir') ?? '/var/lib/kubelet'),
    machinePid: flags.integer('machine-pid'),
    reserved: parseReserved(flags.texts('reserve')),
    devices: flags.texts('device').map(parseDevice),
    podsMax: flags.integer('max-pods') ?? 110,
    ...(spareSandboxes === undefined ? {} : { spareSandboxes }),
    ...(podPidsMax === undefined ? {} : { podPidsMax }),
    ...(flags.has('verify-image-credentials') ? { verifiesImageCredentials: true } : {}),
    ...(flags.has('loop-file') ? { wantsLoopFile: true } : {}),
    ...parseEvictionMemory(flags),
    ...parseShutdownGrace(flags),
    ...parseOfflineStart(flags),
    ...parseLogRetention(flags),
    ...parseRequestLogSize(flags),
    ...parseVolumeRetention(flags),
    imageCleaning: parseImageCleaning(flags),
    metricsListen,
    kubeletPort: kubeletPort === 0 ? undefined : kubeletPort,
    containerLogDir: parseLogDir(
      flags.raw('container-log-dir') ?? (createNodeIp ? join(dataDir, 'log') : defaultLogDir),
    ),
    ...(flags.has('reboot-command') || flags.has('reboot-when')
      ? { reboot: { command: flags.raw('reboot-command'), requiredFile: flags.raw('reboot-when') } }
      : {}),
    logLevel: flags.oneOf('log-level', logLevels) ?? 'info',
  };
}

/** Includes a hash of the data directory, because agents of two clusters on one machine can have the same name. */
export function defaultRuntimeDir(name: string, dataDir: string): string {
  return `/run/berth/${name}-${createHash('sha256').update(dataDir).digest('hex').slice(0, 8)}`;
}

function tokenOf(file: string | undefined, dataDir: string): string | undefined {
  if (file === undefined) return undefined;
  // The token file may be deleted after the join, while the flag stays in the service definition.
  if (!existsSync(file) && isMember(dataDir)) return undefined;
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (error) {
    throw new UsageError(`--token-file ${file}: ${messageOf(error)}`);
  }
}

function topology(flags: Flags): Readonly<Record<string, string>> {
  const region = flags.raw('region');
  const zone = flags.raw('zone');
  return {
    ...(region === undefined ? {} : { [regionLabel]: region }),
    ...(zone === undefined ? {} : { [zoneLabel]: zone }),
  };
}

function validText(flags: Flags, name: string, errorOf: (text: string) => string | undefined): string | undefined {
  const text = flags.raw(name);
  const error = text === undefined ? undefined : errorOf(text);
  if (error !== undefined) throw new UsageError(`--${name} ${error}, got ${JSON.stringify(text)}`);
  return text;
}

function pair(flag: string, text: string): [string, string] {
  const at = text.indexOf('=');
  if (at <= 0) throw new UsageError(`${flag} must look like KEY=VALUE, got ${JSON.stringify(text)}`);
  return [text.slice(0, at), text.slice(at + 1)];
}

function parseTaint(text: string): Taint {
  const at = text.lastIndexOf(':');
  const effect = text.slice(at + 1);
  const [key = '', value] = text.slice(0, Math.max(0, at)).split('=');
  if (at <= 0 || key === '' || !effects.has(effect)) {
    throw new UsageError(
      `--taint must look like KEY[=VALUE]:EFFECT with an effect of ${[...effects].join(', ')}, got ${JSON.stringify(text)}`,
    );
  }
  return { key, effect, ...(value === undefined ? {} : { value }) };
}

function parseReserved(texts: readonly string[]): ResourceList {
  return Object.fromEntries(
    texts.map((text) => {
      const [resource, amount] = pair('--reserve', text);
      checked('--reserve', text, () => parseQuantity(amount));
      return [resource, amount];
    }),
  );
}

function parseDevice(text: string): NamedDevice {
  const [resource, value] = pair('--device', text);
  const paths = value.split(',');
  const cdiName = /^cdi:([a-z][\w.-]*\/[a-z][\w.-]*=[a-z\d][\w.:-]*)$/i.exec(value)?.[1];
  const isDevice = cdiName !== undefined || paths.every((path) => /^\/./.test(path));
  if (!resource.includes('/') || checkQualifiedName(resource) !== undefined || !isDevice)
    throw new UsageError(
      `--device must look like example.com/NAME=/dev/FILE[,/dev/FILE] or example.com/NAME=cdi:VENDOR/CLASS=NAME, got ${JSON.stringify(text)}`,
    );
  if (cdiName?.endsWith('=all') === true)
    throw new UsageError(
      `--device must name one device, but "all" in ${JSON.stringify(text)} stands for all of them: repeat the flag for each device`,
    );
  return cdiName === undefined ? { resource, paths } : { resource, cdiName };
}

function parseEvictionMemory(flags: Flags): Pick<AgentOptions, 'evictionMemoryBytes'> {
  const text = flags.raw('eviction-memory-available');
  if (text === undefined) return {};
  if (!/^(off|[1-9]\d{0,5}[MG]i?)$/.test(text))
    throw new UsageError(
      `--eviction-memory-available must be an amount such as 500Mi or 1Gi, or off, got ${JSON.stringify(text)}`,
    );
  return { evictionMemoryBytes: text === 'off' ? 0 : wholeAmount(text) };
}

function parseLogRetention(flags: Flags): Pick<AgentOptions, 'logRetention'> {
  const retentionMs = flags.raw('log-retention') === 'off' ? 0 : flags.durationMs('log-retention');
  const size = flags.bytes('log-retention-size');
  if (retentionMs === undefined && size === undefined) return {};
  const bytesMax = size ?? logRetentionDefault.bytesMax;
  return { logRetention: { retentionMs: retentionMs ?? logRetentionDefault.retentionMs, bytesMax } };
}

function parseRequestLogSize(flags: Flags): Pick<AgentOptions, 'requestLogBytes'> {
  const requestLogBytes = flags.bytes('request-log-size');
  if (requestLogBytes !== undefined && requestLogBytes < requestLogBytesMin)
    throw new UsageError(`--request-log-size: expected at least 16Mi, got ${flags.raw('request-log-size')}`);
  return requestLogBytes === undefined ? {} : { requestLogBytes };
}

function parseVolumeRetention(flags: Flags): Pick<AgentOptions, 'volumeRetentionMs'> {
  const isOff = ['off', '0'].includes(String(flags.raw('volume-retention')));
  const volumeRetentionMs = isOff ? 0 : flags.durationMs('volume-retention');
  return volumeRetentionMs === undefined ? {} : { volumeRetentionMs };
}

function parseShutdownGrace(flags: Flags): Pick<AgentOptions, 'shutdownGraceMs'> {
  const shutdownGraceMs = flags.raw('shutdown-grace-period') === 'off' ? 0 : flags.durationMs('shutdown-grace-period');
  return shutdownGraceMs === undefined ? {} : { shutdownGraceMs };
}

function parseOfflineStart(flags: Flags): Pick<AgentOptions, 'offlineStartMs'> {
  const offlineStartMs = flags.durationMs('offline-start');
  if (offlineStartMs === undefined) return {};
  if (offlineStartMs < offlineStartMinutesMin * 60_000)
    throw new UsageError(
      `--offline-start must be at least ${offlineStartMinutesMin}m, got ${JSON.stringify(flags.raw('offline-start'))}`,
    );
  return { offlineStartMs };
}

function parseImageCleaning(flags: Flags): ImageCleaningOptions {
  const highPercent = flags.integer('image-gc-high-threshold', { max: 100 }) ?? 85;
  const lowRange = { min: 0, max: highPercent - 1, note: 'less than --image-gc-high-threshold' };
  return {
    highPercent,
    lowPercent: flags.integer('image-gc-low-threshold', lowRange) ?? Math.min(80, highPercent - 1),
    minimumAgeMs: flags.durationMs('minimum-image-ttl-duration') ?? 120_000,
  };
}

/** The metrics listener has no TLS and no authentication, so other machines must not reach it. */
function checkLoopback(text: string): void {
  const host = text.slice(0, text.lastIndexOf(':'));
  const isLoopback = host === 'localhost' || host === '[::1]' || /^127(\.\d{1,3}){3}$/.test(host);
  if (!isLoopback || !/:\d{1,5}$/.test(text)) {
    throw new UsageError(
      `--metrics-listen must be HOST:PORT on a loopback address such as 127.0.0.1:9100, got ${JSON.stringify(text)}`,
    );
  }
}

function parseLogDir(text: string): string | undefined {
  if (text === '') throw new UsageError('--container-log-dir must be a directory or "off", got ""');
  return text === 'off' ? undefined : resolve(text);
}

function nodeAddresses(text: string | undefined): Pick<AgentOptions, 'nodeIp' | 'nodeIpv6'> {
  if (text === undefined) return { nodeIp: undefined };
  const [nodeIp = '', ...others] = text.split(',');
  if (!nodeIp.includes(':')) {
    checked('--node-ip', nodeIp, () => parseIpv4(nodeIp));
    if (others.length === 0) return { nodeIp };
    const nodeIpv6 = nodeIpv6Address(others.join());
    if (nodeIpv6 !== undefined) return { nodeIp, nodeIpv6 };
  }
  throw new UsageError(
    `--node-ip ${JSON.stringify(text)}: expected an IPv4 address and then at most one global or unique local IPv6 address, such as 192.0.2.7,2001:db8::7`,
  );
}

function checked(flag: string, text: string, parse: () => unknown): void {
  try {
    parse();
  } catch (error) {
    throw new UsageError(`${flag} ${JSON.stringify(text)}: ${messageOf(error)}`);
  }
}
