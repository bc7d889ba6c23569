import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { checkQualifiedName, parseQuantity, regionLabel, type Taint, zoneLabel } from '@berth/api';
import { messageOf } from '@berth/world';
import { type AgentOptions, type LogLevel, logLevels } from './agent-options.ts';
import { defaultLogDir } from './container-logs/log-directory.ts';
import type { NamedDevice } from './device/device-inventory.ts';
import { isMember } from './identity/node-identity.ts';
import type { ImageCleaningOptions } from './image/image-cleaner.ts';
import { parseIpv4 } from './network/ipv4.ts';
import type { ResourceList } from './node/node-resources.ts';

/** A flag has a value it must not have; the message names flag, value and what is wanted. */
export class FlagError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'FlagError';
  }
}

export const agentUsage: string = `usage: berth agent --name NAME --data-dir DIR [flags]

  --name NAME             of the node
  --data-dir DIR          identity and volumes (default /var/lib/berth/agent)
  --runtime-dir DIR       what lives in memory (default /run/berth/NAME-...)
  --server URL            https://HOST:6443 of a server; may be repeated; needed to join
  --token TOKEN           join token of role agent; needed once
  --token-file FILE       the same, read from a file: command lines can be seen by others
  --node-ip ADDRESS       address of the node (default: the one that leads out of the machine)
  --create-node-ip        add that address to the node's own bridge (several nodes on one machine)
  --region NAME, --zone NAME
                          topology labels
  --label KEY=VALUE       may be repeated
  --taint KEY[=VALUE]:EFFECT
                          to register with; may be repeated
  --engine-socket PATH    of the Docker Engine (default /var/run/docker.sock)
  --kubelet-dir DIR       where storage drivers have their sockets and mount volumes (default /var/lib/kubelet)
  --machine-pid PID       a process that sees the engine's files, for an agent in a
                          container: 1 with the machine's process namespace
  --reserve RESOURCE=AMOUNT
                          kept back from pods, e.g. cpu=500m; may be repeated
  --device RESOURCE=PATH  a device for pods, e.g. example.com/modem=/dev/ttyUSB0, or
                          PATH,PATH for one of several files; may be repeated
  --max-pods N            (default 110)
  --pod-max-pids N        processes and threads of one pod; 0: no limit (default: a quarter
                          of the kernel's limit, at least 4096)
  --verify-image-credentials
                          a private image on the node is only for pods with credentials for it
  --image-gc-high-threshold PERCENT
                          of the disk in use, above which unused images are removed
                          (default 85; 100: never)
  --image-gc-low-threshold PERCENT
                          down to which they are removed (default 80)
  --minimum-image-ttl-duration DURATION
                          an image used since then is kept, e.g. 30m (default 2m)
  --metrics-listen HOST:PORT
                          metrics and health, on a loopback address only
  --kubelet-port PORT     HTTPS port for metrics at the node's address (default 10250; 0: none)
  --container-log-dir DIR
                          parent of pods/ and containers/, for log shippers (default /var/log,
                          with --create-node-ip log/ in the data directory; off: none)
  --log-level LEVEL       ${logLevels.join(', ')} (default info)
`;

const unitMs: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000 };
const nameShape = /^[a-z0-9]([-a-z0-9.]{0,48}[a-z0-9])?$/;
const effects: ReadonlySet<string> = new Set(['NoSchedule', 'PreferNoSchedule', 'NoExecute']);

/** Throws a `FlagError`. */
export function parseAgentOptions(args: readonly string[]): AgentOptions {
  const values = parseFlags(args);
  const name = values.name ?? '';
  if (!nameShape.test(name)) {
    throw new FlagError(`--name must be a DNS-1123 subdomain of at most 50 characters, got ${JSON.stringify(name)}`);
  }
  const dataDir = resolve(values['data-dir'] ?? '/var/lib/berth/agent');
  const nodeIp = values['node-ip'];
  if (nodeIp !== undefined) checked('--node-ip', nodeIp, () => parseIpv4(nodeIp));
  const createNodeIp = values['create-node-ip'] ?? false;
  if (createNodeIp && nodeIp === undefined) throw new FlagError('--create-node-ip needs --node-ip');
  const metricsListen = values['metrics-listen'];
  if (metricsListen !== undefined) checkLoopback(metricsListen);
  return {
    name,
    dataDir,
    runtimeDir: resolve(values['runtime-dir'] ?? defaultRuntimeDir(name, dataDir)),
    servers: values.server ?? [],
    token: values.token ?? tokenOf(values['token-file'], dataDir),
    nodeIp,
    createNodeIp,
    labels: { ...topology(values), ...Object.fromEntries((values.label ?? []).map((text) => pair('--label', text))) },
    taints: (values.taint ?? []).map(parseTaint),
    engineSocket: values['engine-socket'] ?? '/var/run/docker.sock',
    kubeletDir: resolve(values['kubelet-dir'] ?? '/var/lib/kubelet'),
    machinePid: values['machine-pid'] === undefined ? undefined : wholeNumber('--machine-pid', values['machine-pid']),
    reserved: parseReserved(values.reserve ?? []),
    devices: (values.device ?? []).map(parseDevice),
    podsMax: wholeNumber('--max-pods', values['max-pods'] ?? '110'),
    ...parsePodPids(values['pod-max-pids']),
    ...(values['verify-image-credentials'] === true ? { verifiesImageCredentials: true } : {}),
    imageCleaning: parseImageCleaning(values),
    metricsListen,
    kubeletPort: parseKubeletPort(values['kubelet-port'] ?? '10250'),
    containerLogDir: parseLogDir(values['container-log-dir'] ?? (createNodeIp ? join(dataDir, 'log') : defaultLogDir)),
    logLevel: parseLevel(values['log-level'] ?? 'info'),
  };
}

/** Two agents of one name on one machine (of two clusters) have different data directories. */
export function defaultRuntimeDir(name: string, dataDir: string): string {
  return `/run/berth/${name}-${createHash('sha256').update(dataDir).digest('hex').slice(0, 8)}`;
}

function tokenOf(file: string | undefined, dataDir: string): string | undefined {
  if (file === undefined) return undefined;
  // A token is a secret that is removed once it was used, while the command line stays with whatever starts the agent.
  if (!existsSync(file) && isMember(dataDir)) return undefined;
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (error) {
    throw new FlagError(`--token-file ${file}: ${messageOf(error)}`);
  }
}

type FlagValues = ReturnType<typeof parseFlags>;

function parseFlags(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: false,
      options: {
        name: { type: 'string' },
        'data-dir': { type: 'string' },
        'runtime-dir': { type: 'string' },
        server: { type: 'string', multiple: true },
        token: { type: 'string' },
        'token-file': { type: 'string' },
        'node-ip': { type: 'string' },
        'create-node-ip': { type: 'boolean' },
        region: { type: 'string' },
        zone: { type: 'string' },
        label: { type: 'string', multiple: true },
        taint: { type: 'string', multiple: true },
        'engine-socket': { type: 'string' },
        'kubelet-dir': { type: 'string' },
        'machine-pid': { type: 'string' },
        reserve: { type: 'string', multiple: true },
        device: { type: 'string', multiple: true },
        'max-pods': { type: 'string' },
        'pod-max-pids': { type: 'string' },
        'verify-image-credentials': { type: 'boolean' },
        'image-gc-high-threshold': { type: 'string' },
        'image-gc-low-threshold': { type: 'string' },
        'minimum-image-ttl-duration': { type: 'string' },
        'metrics-listen': { type: 'string' },
        'kubelet-port': { type: 'string' },
        'container-log-dir': { type: 'string' },
        'log-level': { type: 'string' },
      },
    }).values;
  } catch (error) {
    throw new FlagError(messageOf(error));
  }
}

function topology({ region, zone }: FlagValues): Readonly<Record<string, string>> {
  return {
    ...(region === undefined ? {} : { [regionLabel]: region }),
    ...(zone === undefined ? {} : { [zoneLabel]: zone }),
  };
}

function pair(flag: string, text: string): [string, string] {
  const at = text.indexOf('=');
  if (at <= 0) throw new FlagError(`${flag} must look like KEY=VALUE, got ${JSON.stringify(text)}`);
  return [text.slice(0, at), text.slice(at + 1)];
}

function parseTaint(text: string): Taint {
  const at = text.lastIndexOf(':');
  const effect = text.slice(at + 1);
  const [key = '', value] = text.slice(0, Math.max(0, at)).split('=');
  if (at <= 0 || key === '' || !effects.has(effect)) {
    throw new FlagError(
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
  const [resource, files] = pair('--device', text);
  const paths = files.split(',');
  if (
    !resource.includes('/') ||
    checkQualifiedName(resource) !== undefined ||
    !paths.every((path) => /^\/./.test(path))
  )
    throw new FlagError(`--device must look like example.com/NAME=/dev/FILE[,/dev/FILE], got ${JSON.stringify(text)}`);
  return { resource, paths };
}

function parsePodPids(text: string | undefined): Pick<AgentOptions, 'podPidsMax'> {
  if (text === undefined) return {};
  // The largest value that the kernel accepts in `pids.max`.
  const most = 2 ** 22;
  if (!/^(?:0|[1-9]\d*)$/.test(text) || Number(text) > most)
    throw new FlagError(
      `--pod-max-pids must be a whole number from 0 (no limit) to ${most}, got ${JSON.stringify(text)}`,
    );
  return { podPidsMax: Number(text) };
}

function parseImageCleaning(values: FlagValues): ImageCleaningOptions {
  const highPercent = percentage('--image-gc-high-threshold', values['image-gc-high-threshold'] ?? '85', 1, 100);
  const low = values['image-gc-low-threshold'] ?? String(Math.min(80, highPercent - 1));
  return {
    highPercent,
    lowPercent: percentage('--image-gc-low-threshold', low, 0, highPercent - 1),
    minimumAgeMs: parseAge('--minimum-image-ttl-duration', values['minimum-image-ttl-duration'] ?? '2m'),
  };
}

function percentage(flag: string, text: string, least: number, most: number): number {
  const value = /^\d{1,3}$/.test(text) ? Number(text) : -1;
  if (value >= least && value <= most) return value;
  const limit = most < 99 ? ' (less than --image-gc-high-threshold)' : '';
  throw new FlagError(`${flag} must be a whole number from ${least} to ${most}${limit}, got ${JSON.stringify(text)}`);
}

function parseAge(flag: string, text: string): number {
  const [, count, unit = 's'] = /^(\d{1,9})([smh])$|^0$/.exec(text) ?? [];
  if (count === undefined && text !== '0')
    throw new FlagError(`${flag} must be a time such as 90s, 2m or 24h, got ${JSON.stringify(text)}`);
  return Number(count ?? 0) * (unitMs[unit] ?? 0);
}

/** There is nothing secret in metrics, but nothing that everybody should read either, and no TLS. */
function checkLoopback(text: string): void {
  const host = text.slice(0, text.lastIndexOf(':'));
  const isLoopback = host === 'localhost' || host === '[::1]' || /^127(\.\d{1,3}){3}$/.test(host);
  if (!isLoopback || !/:\d{1,5}$/.test(text)) {
    throw new FlagError(
      `--metrics-listen must be HOST:PORT on a loopback address such as 127.0.0.1:9100, got ${JSON.stringify(text)}`,
    );
  }
}

function parseKubeletPort(text: string): number | undefined {
  if (!/^\d{1,5}$/.test(text) || Number(text) > 65_535)
    throw new FlagError(`--kubelet-port must be a port from 1 to 65535, or 0 for none, got ${JSON.stringify(text)}`);
  return Number(text) === 0 ? undefined : Number(text);
}

function parseLogDir(text: string): string | undefined {
  if (text === '') throw new FlagError('--container-log-dir must be a directory or "off", got ""');
  return text === 'off' ? undefined : resolve(text);
}

function parseLevel(text: string): LogLevel {
  const level = logLevels.find((known) => known === text);
  if (level === undefined)
    throw new FlagError(`--log-level must be one of ${logLevels.join(', ')}, got ${JSON.stringify(text)}`);
  return level;
}

function wholeNumber(flag: string, text: string): number {
  if (!/^[1-9]\d{0,6}$/.test(text))
    throw new FlagError(`${flag} must be a whole number from 1, got ${JSON.stringify(text)}`);
  return Number(text);
}

function checked(flag: string, text: string, parse: () => unknown): void {
  try {
    parse();
  } catch (error) {
    throw new FlagError(`${flag} ${JSON.stringify(text)}: ${messageOf(error)}`);
  }
}
