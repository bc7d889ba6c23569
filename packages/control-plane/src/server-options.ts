import { hash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { hostname } from 'node:os';
import { join as joinPath } from 'node:path';
import { defaultTimings, type NodeLossSettings } from '@berth/controllers';
import { Flags, type FlagTable, type ListenAddress, UsageError, usageText } from '@berth/flags';
import { type CoreTimings, defaultRaftTimings, type Retention } from '@berth/store';
import { machineAddresses, messageOf } from '@berth/world';
import { type AuditSettings, auditFileBytes, auditFilesKept, parseAuditPolicy } from './audit/audit-settings.ts';
import { historyRetention, retentionFlags, retentionFlagValues } from './audit/retention-flags.ts';
import { type IssuerFile, parseIssuers } from './authn/issuer-file.ts';
import { type OidcSettings, oidcSettings } from './authn/oidc-flags.ts';
import type { ClusterSettings } from './join/join-messages.ts';
import { type LogLevel, logLevels } from './logging/log.ts';
import { isLoopback } from './metrics/metrics-listener.ts';
import { type SchedulerConfig, standardSchedulers } from './scheduling/placement-engine.ts';
import { parseSchedulers } from './scheduling/scheduler-configuration.ts';

/** The store that holds the cluster's state. */
export type StoreChoice =
  | { readonly kind: 'embedded' }
  | {
      readonly kind: 'etcd';
      /** `host:port`. */
      readonly endpoints: readonly string[];
      /** Paths of PEM files. */
      readonly tls?: { readonly ca: string; readonly certificate: string; readonly key: string };
    };

/** Timings of Raft elections and of node loss detection. For an absent field, the component uses its default. */
export type ServerTimings = Partial<CoreTimings & NodeLossSettings>;

const timingFlags: readonly (readonly [flag: string, field: keyof ServerTimings])[] = [
  ['tick', 'tickMs'],
  ['heartbeat', 'heartbeatMs'],
  ['election-timeout', 'electionMs'],
  ['node-loss-after', 'nodeLossAfterMs'],
  ['new-leader-grace', 'newLeaderGraceMs'],
  ['replace-lost-after', 'replaceLostAfterMs'],
  ['lost-pod-lifetime', 'lostPodLifetimeMs'],
];

/** The schedule of automatic snapshots. */
export interface SnapshotSchedule {
  /** The directory that snapshots are saved in. */
  readonly folder: string;
  readonly everyMs: number;
  /** How many of the newest snapshots are kept. */
  readonly keep: number;
}

/** A server's configuration, validated and with defaults. */
export interface ServerOptions {
  readonly name: string;
  readonly dataDir: string;
  /** See `markerFileOf`. If absent, no marker is read or written. */
  readonly markerFile?: string;
  readonly listen: ListenAddress;
  readonly gatewayListen: ListenAddress;
  readonly peerListen: ListenAddress;
  /** The host name or address at which other machines reach this server. */
  readonly advertiseAddress: string;
  /** No flag names that address, so the server replaces it with the result of `chooseAddress`. */
  readonly choosesAddress?: boolean;
  /** Where nodes and clients outside its network reach it. The ports default to those on which it listens. */
  readonly publicAddress?: { readonly host: string; readonly port?: number; readonly gatewayPort?: number };
  /** More names for the server's certificate. */
  readonly tlsNames: readonly string[];
  readonly join?: { readonly urls: readonly string[]; readonly token: string };
  readonly region?: string;
  readonly zone?: string;
  /** Settings for a new cluster. Those of an existing cluster cannot be changed. */
  readonly settings: Partial<ClusterSettings>;
  readonly metricsListen?: ListenAddress;
  readonly logLevel: LogLevel;
  readonly store: StoreChoice;
  readonly timings: ServerTimings;
  readonly retention?: Retention;
  /** If absent, no snapshots are saved automatically. */
  readonly snapshots?: SnapshotSchedule;
  /** If absent, no audit log is written. */
  readonly audit?: AuditSettings;
  /** The issuer of the `--oidc-*` flags. */
  readonly oidc?: OidcSettings;
  readonly issuerFile?: IssuerFile;
  readonly http2: boolean;
  /** Infinity means no limit. If absent, the default applies. */
  readonly namespaceWriteBytesPerHour?: number;
  /** The scheduler profiles, which pods select with `spec.schedulerName`. */
  readonly schedulers: readonly SchedulerConfig[];
  /** The interval in which the leader moves at most one pod to a better node. If absent, it moves none. */
  readonly rebalanceEveryMs?: number;
  readonly shownFlags?: Readonly<Record<string, string>>;
}

/** Every flag of `berth server`. The help and the manual are generated from this table. */
export const serverFlags: FlagTable = {
  name: { value: 'NAME', help: 'name of this server, unique in the cluster (default: host name)' },
  'data-dir': { value: 'DIR', help: 'directory for keys, the Raft log and the state (default: /var/lib/berth/server)' },
  listen: { value: 'HOST:PORT', help: 'address of the HTTPS API (default: 0.0.0.0:6443)' },
  'gateway-listen': {
    value: 'HOST:PORT',
    help: 'address of the gRPC listener for agents and other servers (default: 0.0.0.0:6444)',
  },
  'peer-listen': { value: 'HOST:PORT', help: 'address of the gRPC listener for Raft (default: 0.0.0.0:6445)' },
  'advertise-address': {
    value: 'HOST',
    help: 'address at which other machines reach this server (default: the one it had, or its first)',
  },
  'public-address': {
    value: 'HOST[:PORT]',
    help: 'address of the API for nodes and clients outside the NAT that this server is behind (default port: that of --listen)',
  },
  'public-gateway-port': {
    value: 'PORT',
    help: 'port at --public-address that is forwarded to --gateway-listen (default: the same port)',
  },
  'tls-san': {
    value: 'NAME',
    multiple: true,
    help: 'additional name or address in the serving certificate; can be repeated',
  },
  join: {
    value: 'URL',
    multiple: true,
    help: 'URL of a server whose cluster to join, instead of creating a cluster; can be repeated',
  },
  token: { value: 'TOKEN', help: 'join token with the role server' },
  'token-file': { value: 'FILE', help: 'file that contains the join token' },
  region: { value: 'NAME', help: 'topology.kubernetes.io/region of this server' },
  zone: { value: 'NAME', help: 'topology.kubernetes.io/zone of this server' },
  'pod-cidr': { value: 'CIDR', help: 'pod network, for a new cluster (default: 10.244.0.0/16)' },
  'service-cidr': { value: 'CIDR', help: 'Service network, for a new cluster (default: 10.96.0.0/16)' },
  'cluster-domain': { value: 'NAME', help: 'DNS domain, for a new cluster (default: cluster.local)' },
  'metrics-listen': { value: 'HOST:PORT', help: 'loopback address for metrics without TLS (default: none)' },
  'log-level': { value: 'LEVEL', help: `one of ${logLevels.join(', ')} (default: info)` },
  store: { value: 'URL', help: 'embedded, or etcd://HOST:PORT[,HOST:PORT] (default: embedded)' },
  'store-ca': { value: 'FILE', help: "etcd's CA certificate" },
  'store-cert': { value: 'FILE', help: 'client certificate for etcd' },
  'store-key': { value: 'FILE', help: 'private key of the client certificate for etcd' },
  ...retentionFlags,
  'snapshot-every': {
    value: 'DURATION',
    help: 'interval between automatic snapshots; off for none (default: 12h)',
  },
  'snapshot-dir': {
    value: 'DIR',
    help: 'directory for automatic snapshots, preferably on another disk (default: snapshots in --data-dir)',
  },
  'snapshot-keep': { value: 'COUNT', help: 'number of automatic snapshots to keep (default: 5)' },
  'audit-policy': { value: 'FILE', help: 'audit.k8s.io/v1 Policy that selects the requests to log (default: none)' },
  'audit-log': { value: 'FILE', help: 'path of the audit log (default: audit.log in --data-dir)' },
  'audit-log-size': { value: 'MIB', help: 'size at which the audit log is rotated (default: 100)' },
  'audit-log-keep': { value: 'COUNT', help: 'number of rotated audit logs to keep (default: 10)' },
  'authentication-config': { value: 'FILE', help: 'AuthenticationConfiguration with OIDC issuers (default: none)' },
  'oidc-issuer-url': {
    value: 'URL',
    help: 'URL of the OpenID Connect provider whose ID tokens are accepted (default: none)',
  },
  'oidc-client-id': { value: 'ID', help: 'audience that ID tokens must have' },
  'oidc-username-claim': { value: 'CLAIM', help: 'claim that holds the user name (default: sub)' },
  'oidc-username-prefix': {
    value: 'TEXT',
    help: 'prefix of user names; - for none (default: the issuer URL and #, or none for the claim email)',
  },
  'oidc-groups-claim': { value: 'CLAIM', help: 'claim that holds the groups (default: none)' },
  'oidc-groups-prefix': { value: 'TEXT', help: 'prefix of group names (default: none)' },
  'oidc-required-claim': {
    value: 'CLAIM=VALUE',
    multiple: true,
    help: 'claim that every ID token must have; can be repeated',
  },
  'oidc-ca-file': { value: 'FILE', help: "the provider's CA certificate (default: the system's CAs)" },
  'namespace-write-limit': {
    value: 'MIB',
    help: "data that a namespace's users may write in an hour; off for no limit (default: 128)",
  },
  'scheduler-config': {
    value: 'FILE',
    help: 'scheduler profiles (default: default-scheduler with bin packing)',
  },
  'rebalance-every': {
    value: 'DURATION',
    help: 'move at most one pod in this interval to a better node (default: off)',
  },
  tick: { value: 'DURATION', help: 'interval of the Raft clock (default: 50ms)' },
  heartbeat: { value: 'DURATION', help: "interval of the leader's heartbeats (default: 100ms)" },
  'election-timeout': {
    value: 'DURATION',
    help: 'time without a leader before an election, randomized up to twice this value (default: 1s)',
  },
  'node-loss-after': {
    value: 'DURATION',
    help: 'time after an agent disconnects until its node is Ready=Unknown (default: 2s)',
  },
  'new-leader-grace': { value: 'DURATION', help: 'time that nodes get to report to a new leader (default: 4s)' },
  'replace-lost-after': {
    value: 'DURATION',
    help: 'time after a node is Ready=Unknown until its pods are replaced (default: 1s)',
  },
  'lost-pod-lifetime': {
    value: 'DURATION',
    help: 'how long the pods of a lost node are kept in case it returns (default: 10m)',
  },
  http2: { value: 'true|false', help: 'offer HTTP/2 on the API port (default: false)' },
};

export function serverUsage(): string {
  return usageText('berth server', 'Runs a control plane server.', serverFlags);
}

export interface OptionSources {
  readFile(path: string): string;
  /** Whether the server with this data directory has already joined a cluster. The default is false. */
  hasJoined?(dataDir: string): boolean;
}

/** Throws a `UsageError`. `argv` does not include the program and the command. */
export function parseServerOptions(argv: readonly string[], sources: OptionSources): ServerOptions {
  const flags = new Flags(argv, serverFlags);
  const listen = flags.address('listen') ?? { host: '0.0.0.0', port: 6443 };
  const metricsListen = flags.address('metrics-listen');
  if (metricsListen !== undefined && !isLoopback(metricsListen.host))
    throw new UsageError(`--metrics-listen must be on a loopback address, as it has no TLS, got ${metricsListen.host}`);
  const dataDir = flags.text('data-dir') ?? '/var/lib/berth/server';
  const join = joinOptions(flags, dataDir, sources);
  const address =
    flags.text('advertise-address') ?? (['0.0.0.0', '::'].includes(listen.host) ? undefined : listen.host);
  return {
    name: flags.text('name') ?? hostname().toLowerCase(),
    dataDir,
    listen,
    gatewayListen: flags.address('gateway-listen') ?? { host: listen.host, port: 6444 },
    peerListen: flags.address('peer-listen') ?? { host: listen.host, port: 6445 },
    advertiseAddress: address ?? machineAddresses()[0] ?? '127.0.0.1',
    choosesAddress: address === undefined,
    tlsNames: flags.texts('tls-san'),
    ...(join === undefined ? {} : { join }),
    ...present({
      region: flags.text('region'),
      zone: flags.text('zone'),
      metricsListen,
      publicAddress: publicAddress(flags),
      snapshots: snapshotSchedule(flags, dataDir),
      namespaceWriteBytesPerHour: namespaceWriteLimit(flags),
      rebalanceEveryMs: rebalanceInterval(flags),
      audit: auditSettings(flags, dataDir, sources),
      oidc: oidcSettings(flags, sources),
      issuerFile: issuerFile(flags, sources),
    }),
    settings: present({
      podCidr: flags.text('pod-cidr'),
      serviceCidr: flags.text('service-cidr'),
      clusterDomain: flags.text('cluster-domain'),
    }),
    logLevel: flags.oneOf('log-level', logLevels) ?? 'info',
    store: storeChoice(flags),
    retention: historyRetention(flags),
    timings: present(Object.fromEntries(timingFlags.map(([flag, field]) => [field, flags.durationMs(flag)]))),
    http2: flags.oneOf('http2', ['true', 'false']) === 'true',
    schedulers: schedulers(flags, sources),
    shownFlags: flags.withoutSecrets(serverFlags),
  };
}

function publicAddress(flags: Flags): ServerOptions['publicAddress'] {
  const text = flags.text('public-address');
  const gatewayPort = flags.integer('public-gateway-port', { min: 1, max: 65_535 });
  if (text === undefined) {
    if (gatewayPort !== undefined) throw new UsageError('--public-gateway-port needs --public-address');
    return undefined;
  }
  const [, host = '', port] = /^([a-z0-9][a-z0-9.-]{0,252})(?::([1-9]\d*))?$/.exec(text.toLowerCase()) ?? [];
  const isHost = /[a-z]/.test(host) || (isIPv4(host) && host !== '0.0.0.0');
  if (!isHost || Number(port) > 65_535)
    throw new UsageError(
      `--public-address must be an IPv4 address or a host name with an optional port, such as 198.51.100.5:16443, got ${JSON.stringify(text)}`,
    );
  return { host, ...present({ port: port === undefined ? undefined : Number(port), gatewayPort }) };
}

function joinOptions(flags: Flags, dataDir: string, { hasJoined, readFile }: OptionSources): ServerOptions['join'] {
  const urls = flags.texts('join');
  const file = flags.text('token-file');
  if (file !== undefined && flags.text('token') !== undefined)
    throw new UsageError('--token and --token-file exclude each other');
  // The token file may be deleted after the join, while the flag stays in the service definition.
  if (file !== undefined && hasJoined?.(dataDir) === true) return undefined;
  const token =
    file === undefined ? flags.text('token') : parsedFile('token-file', file, readFile, (text) => text.trim());
  if (urls.length === 0 && token === undefined) return undefined;
  if (urls.length === 0)
    throw new UsageError('--token is for joining: --join must name a server, e.g. https://10.0.0.1:6443');
  if (token === undefined)
    throw new UsageError('--join needs --token: create one with "berth token create --role server"');
  return { urls, token };
}

function rebalanceInterval(flags: Flags): number | undefined {
  const everyMs = flags.text('rebalance-every') === 'off' ? undefined : flags.durationMs('rebalance-every');
  if (everyMs !== undefined && everyMs < 10_000) throw new UsageError('--rebalance-every must be at least 10s, or off');
  return everyMs;
}

function namespaceWriteLimit(flags: Flags): number | undefined {
  if (flags.text('namespace-write-limit') === 'off') return Number.POSITIVE_INFINITY;
  const mebibytes = flags.integer('namespace-write-limit');
  return mebibytes === undefined ? undefined : mebibytes * 1024 * 1024;
}

function auditSettings(flags: Flags, dataDir: string, { readFile }: OptionSources): AuditSettings | undefined {
  const file = flags.text('audit-policy');
  const path = flags.text('audit-log') ?? joinPath(dataDir, 'audit.log');
  const mebibytes = flags.integer('audit-log-size');
  const keep = flags.integer('audit-log-keep') ?? auditFilesKept;
  if (file === undefined) {
    if (flags.text('audit-log') !== undefined) throw new UsageError('--audit-log needs --audit-policy');
    return undefined;
  }
  const bytesMax = mebibytes === undefined ? auditFileBytes : mebibytes * 1024 * 1024;
  return { policy: parsedFile('audit-policy', file, readFile, parseAuditPolicy), path, bytesMax, keep };
}

function issuerFile(flags: Flags, sources: OptionSources): IssuerFile | undefined {
  const path = flags.text('authentication-config');
  if (path === undefined) return undefined;
  return parsedFile('authentication-config', path, sources.readFile, (text) => {
    parseIssuers(text, oidcSettings(flags, sources));
    return { path, text };
  });
}

function parsedFile<T>(flag: string, file: string, readFile: OptionSources['readFile'], parse: (text: string) => T): T {
  try {
    return parse(readFile(file));
  } catch (error) {
    throw new UsageError(`--${flag} ${file}: ${messageOf(error)}`, { cause: error });
  }
}

function schedulers(flags: Flags, { readFile }: OptionSources): readonly SchedulerConfig[] {
  const file = flags.text('scheduler-config');
  if (file === undefined) return standardSchedulers;
  return parsedFile('scheduler-config', file, readFile, parseSchedulers);
}

function storeChoice(flags: Flags): StoreChoice {
  const text = flags.text('store') ?? 'embedded';
  const files = [flags.text('store-ca'), flags.text('store-cert'), flags.text('store-key')];
  if (text === 'embedded') {
    if (files.some((file) => file !== undefined))
      throw new UsageError('--store-ca, --store-cert and --store-key are for etcd');
    return { kind: 'embedded' };
  }
  const endpoints = /^etcd:\/\/([^/]+)\/?$/.exec(text)?.[1]?.split(',');
  if (endpoints === undefined)
    throw new UsageError(
      `--store must be "embedded" or look like "etcd://10.0.0.1:2379,10.0.0.2:2379", got ${JSON.stringify(text)}`,
    );
  const [ca, certificate, key] = files;
  if (ca === undefined && certificate === undefined && key === undefined) return { kind: 'etcd', endpoints };
  if (ca === undefined || certificate === undefined || key === undefined)
    throw new UsageError('etcd with TLS needs --store-ca, --store-cert and --store-key');
  return { kind: 'etcd', endpoints, tls: { ca, certificate, key } };
}

/** The flags that must be equal on all servers, with their effective values. */
export function sharedFlags(options: ServerOptions): Readonly<Record<string, string>> {
  const timings = { ...defaultRaftTimings, ...defaultTimings, ...options.timings };
  const profiles = options.schedulers.map(({ schedulerName, strategy }) => `${schedulerName}=${strategy}`);
  return {
    ...Object.fromEntries(timingFlags.map(([flag, field]) => [flag, `${timings[field] / 1_000}s`])),
    ...retentionFlagValues(options.retention),
    'rebalance-every': options.rebalanceEveryMs === undefined ? 'off' : `${options.rebalanceEveryMs / 1_000}s`,
    'scheduler-config': `sha256:${hash('sha256', profiles.sort().join()).slice(0, 12)}`,
  };
}

const defaultSnapshotEveryMs = 12 * 3_600_000;
const defaultSnapshotKeep = 5;

function snapshotSchedule(flags: Flags, dataDir: string): SnapshotSchedule | undefined {
  const folder = flags.text('snapshot-dir') ?? joinPath(dataDir, 'snapshots');
  const keep = flags.integer('snapshot-keep') ?? defaultSnapshotKeep;
  if (flags.text('snapshot-every') === 'off') return undefined;
  const everyMs = flags.durationMs('snapshot-every') ?? defaultSnapshotEveryMs;
  if (everyMs < 1_000) throw new UsageError('--snapshot-every must be at least 1s, or off');
  return { folder, everyMs, keep };
}

/** Omits the fields that are undefined. */
function present<T extends object>(fields: { readonly [K in keyof T]: T[K] | undefined }): Partial<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Partial<T>;
}
