import { isVersionAtLeast } from '@berth/api';

/** What the configuration needs to know about the machine and its HAProxy. */
export interface ProxySettings {
  /** For example `2.6`. */
  readonly version: { readonly major: number; readonly minor: number };
  readonly hasLua: boolean;
  /** Whether it knows `option idle-close-on-response`, which later releases of version 2.4 do. */
  readonly keepsIdleConnections?: boolean;
  /** The path at which the workers reach the agent's check of passwords. */
  readonly passwordSocket?: string;
  /** Absent if the proxy cannot hold requests. */
  readonly holding?: {
    /** The path at which the workers tell the agent about held requests. */
    readonly noticeSocket: string;
    /** At most 64 letters and digits that no other text or proxy has, even if a user chooses the text. */
    digest(text: string): string;
  };
  /** The master has the file for the request log as `requestLogDescriptor`, and the log is on. */
  readonly logsRequests?: boolean | undefined;
  readonly listenAddress: string;
  /** Absent on a node without an IPv6 address. */
  readonly ipv6ListenAddress?: string | undefined;
  /** The kernel refuses connections from these addresses that lead into the cluster. `auth` may reach a proxy. */
  readonly restrictedSources?: { readonly backend: string; readonly auth: string };
  /** The path of the socket for runtime commands. */
  readonly socketPath: string;
  readonly threads: number;
  readonly connectionsMax: number;
  /** The workers change to this user and root directory. Absent if HAProxy does not start as root. */
  readonly confinement?: { readonly uid: number; readonly emptyDirectory: string };
  /** `ADDRESS:PORT` of the DNS server for authentication URLs. */
  readonly nameServer: string;
  readonly clusterDomain: string;
  /** The path of the machine's CA bundle, if it has one. */
  readonly systemCaFile?: string | undefined;
}

function isAtLeast({ version }: Pick<ProxySettings, 'version'>, least: string): boolean {
  return isVersionAtLeast(`${version.major}.${version.minor}`, least);
}

/** Whether it can count a body while it passes it on. Version 2.4 has no filters in Lua. */
export function countsBodies(settings: ProxySettings): boolean {
  return settings.hasLua && isAtLeast(settings, '2.5');
}

/** Whether servers that are added at runtime can have health checks, without which no retry reaches a backup. */
export function checksAddedServers(settings: ProxySettings): boolean {
  return isAtLeast(settings, '2.5');
}

/** Reads the output of `haproxy -vv`. Throws if that version is too old. */
export function parseBuild(output: string): Pick<ProxySettings, 'version' | 'hasLua'> {
  const [, major = '0', minor = '0'] = /HA-?Proxy version (\d+)\.(\d+)/.exec(output) ?? [];
  const version = { major: Number(major), minor: Number(minor) };
  if (!isAtLeast({ version }, '2.4'))
    throw new Error(`haproxy has version ${major}.${minor}, but the ingress proxy needs 2.4 or newer`);
  return { version, hasLua: /\+LUA\b/.test(output) };
}
