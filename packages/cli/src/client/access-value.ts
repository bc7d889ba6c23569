import { hash } from 'node:crypto';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { messageOf, writeFileAtomicallySync } from '@berth/world';
import { userCache } from '../machine/user-cache.ts';
import { ApiFailure, ServerUnreachable } from './api-client.ts';
import type { ClusterAccess } from './kubeconfig.ts';
import { isSshDestination, type SavedServer, type SshTarget } from './saved-servers.ts';
import {
  isSearchName,
  nameMemory,
  type Resolver,
  type ServerSearch,
  systemResolver,
  withHost,
} from './server-search.ts';

/** An SSH account that can only forward connections to the API of its machine. */
export interface ForwardingAccount {
  /** `ACCOUNT@HOST`. */
  readonly destination: string;
  readonly port: number;
  /** `host:port` of the API, as that machine reaches it. */
  readonly forward: string;
  /** Each is `TYPE BASE64`. No other host key is accepted. */
  readonly hostKeys: readonly string[];
}

export interface AccessServer {
  readonly name: string;
  readonly url: string;
  readonly account?: ForwardingAccount;
}

/** The content of `BERTH_ACCESS`. Certificates and keys are PEM. */
export interface AccessValue {
  readonly servers: readonly AccessServer[];
  /** DNS names that lead to the cluster's present servers. Version 0.5.0 neither writes nor reads them. */
  readonly names?: readonly string[];
  readonly stacks: readonly string[];
  readonly ca: string;
  readonly clientCertificate: string;
  readonly clientKey: string;
  readonly sshKey: string;
}

const prefix = 'berth1.';
/** A value that unpacks to more is refused. */
const bytesMax = 2 ** 20;

/** One line of the characters that GitLab can mask. The checksum of gzip reveals an incomplete copy. */
export function encodeAccess(value: AccessValue): string {
  return prefix + gzipSync(JSON.stringify(value)).toString('base64url');
}

/** Errors never repeat the text, which is a secret. */
export function decodeAccess(text: string, resolve: Resolver = systemResolver): ClusterAccess {
  const value = parsed(text.trim());
  if (value === undefined)
    throw new Error(
      `BERTH_ACCESS must be the whole line that "berth user add NAME --deploy STACK" has printed, got ${text === '' ? 'an empty value. Check that the job receives the secret, or unset the variable' : `${text.length} characters that are incomplete or something else`}`,
    );
  const { ca, clientCertificate, clientKey, servers, sshKey, stacks } = value;
  return {
    server: servers[0]?.url ?? '',
    servers: servers.map(
      ({ account, name, url }): SavedServer => ({ name, url, ...(account && { ssh: sshTargetOf(account, sshKey) }) }),
    ),
    search: searchOf(value, resolve),
    ca,
    clientCertificate,
    clientKey,
    token: undefined,
    namespace: stacks[0] ?? 'default',
    stacks,
  };
}

function searchOf({ clientCertificate, names = [], servers, sshKey }: AccessValue, resolve: Resolver): ServerSearch {
  const memory = nameMemory(clientCertificate);
  return {
    names: [...new Set([...names, ...memory.names])],
    remember: memory.remember,
    serversAt: async (name) =>
      (await resolve(name)).flatMap((address) => servers.map((server) => serverLike(server, address, sshKey))),
  };
}

/** A server at another address, with the same ports and account. */
function serverLike({ account, url }: AccessServer, address: string, sshKey: string): SavedServer {
  const direct = { name: '', url: `https://${withHost(`:${new URL(url).port || 443}`, address)}` };
  if (account === undefined) return direct;
  const { destination, forward, port } = account;
  const ssh = {
    destination: destination.replace(/[^@]*$/, address),
    // A server that listens on one address has no port on loopback.
    forward: forward.startsWith('127.0.0.1:') ? forward : withHost(forward, address),
    options: [...loginOptions(port, sshKey), ...unverifiedOptions],
    isUnverified: true,
  };
  return { ...direct, ssh };
}

/** The tunnel carries only TLS, which proves the server. The log level suppresses the machine's banner. */
const unverifiedOptions = [
  'StrictHostKeyChecking=no',
  'UserKnownHostsFile=/dev/null',
  'PreferredAuthentications=publickey',
  'ForwardAgent=no',
  'LogLevel=ERROR',
];

function parsed(text: string): AccessValue | undefined {
  if (!text.startsWith(prefix)) return undefined;
  try {
    const json = gunzipSync(Buffer.from(text.slice(prefix.length), 'base64url'), { maxOutputLength: bytesMax });
    const value = JSON.parse(json.toString()) as AccessValue;
    const texts = [value.ca, value.clientCertificate, value.clientKey, value.sshKey, ...value.stacks];
    const isValid =
      texts.every((each) => typeof each === 'string') &&
      value.servers.every(isServer) &&
      (value.names ?? []).every(isSearchName);
    return isValid && value.servers.length > 0 ? value : undefined;
  } catch {
    return undefined;
  }
}

/** The value comes from someone else, and its fields become arguments of ssh. */
function isServer({ account, url }: AccessServer): boolean {
  if (URL.parse(url)?.protocol !== 'https:') return false;
  if (account === undefined) return true;
  const { destination, forward, hostKeys, port } = account;
  return (
    isSshDestination(destination) &&
    Number.isInteger(port) &&
    /^[\w[][\w.:\]-]*:\d+$/.test(forward) &&
    hostKeys.every((key) => /^[\w@.-]+ [\w+/=]+$/.test(key))
  );
}

/** The options take precedence over the user's configuration, whose keys and known hosts do not count. */
export function sshTargetOf({ destination, forward, hostKeys, port }: ForwardingAccount, sshKey: string): SshTarget {
  const options = [
    ...loginOptions(port, sshKey),
    'HostKeyAlias=berth',
    `UserKnownHostsFile=${cachedFile(hostKeys.map((key) => `berth ${key}\n`).join(''))}`,
    'StrictHostKeyChecking=yes',
  ];
  return { destination, forward, options };
}

function loginOptions(port: number, sshKey: string): readonly string[] {
  return [
    `Port=${port}`,
    `IdentityFile=${cachedFile(sshKey)}`,
    'IdentitiesOnly=yes',
    'IdentityAgent=none',
    'GlobalKnownHostsFile=/dev/null',
    'CheckHostIP=no',
    'UpdateHostKeys=no',
    'BatchMode=yes',
    'ConnectTimeout=8',
  ];
}

/** ssh reads keys only from files. Returns the path as an option of ssh spells it. */
function cachedFile(content: string): string {
  try {
    const path = join(userCache('access'), hash('sha256', content).slice(0, 16));
    writeFileAtomicallySync(path, content, { concurrent: true });
    return `"${path.replaceAll('%', '%%')}"`;
  } catch (cause) {
    throw new Error(`cannot save the files for ssh: ${messageOf(cause)}. Set XDG_CACHE_HOME to a writable directory`, {
      cause,
    });
  }
}

/** Says what an error means for a user of `BERTH_ACCESS`, who knows neither the roles nor the SSH accounts. */
export function withAccessAdvice(error: unknown): unknown {
  const renewal = 'an administrator for a new value from `berth user add`';
  if (error instanceof ApiFailure && error.code === 403 && error.resource === 'secrets')
    error.message += `\nBERTH_ACCESS only allows reading services and logs. To do more, ask ${renewal} with --deploy`;
  else if (error instanceof ServerUnreachable)
    error.message += `\nIf your access was revoked, or the cluster has moved to another server, ask ${renewal}`;
  return error;
}

/** With a user's name, it names the RoleBindings that `berth user add` creates for stacks. */
export const stackBindingPrefix = 'berth:user:';
