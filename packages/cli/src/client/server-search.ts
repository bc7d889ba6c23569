import { hash } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { isIP, isIPv6 } from 'node:net';
import { join } from 'node:path';
import { writeFileAtomicallySync } from '@berth/world';
import { userCache } from '../machine/user-cache.ts';
import type { SavedServer } from './saved-servers.ts';

/** Where a value of `BERTH_ACCESS` looks for servers that it does not list. Only a TLS handshake proves such a server. */
export interface ServerSearch {
  /** DNS names and addresses. */
  readonly names: readonly string[];
  serversAt(name: string): Promise<readonly SavedServer[]>;
  /** Lets later commands on this computer look there too. */
  remember(names: readonly string[]): void;
}

/** Returns the IP addresses of a name. */
export type Resolver = (name: string) => Promise<readonly string[]>;

/** A value holds no more names, and a computer remembers no more. */
export const searchNamesMax = 8;

/** Unlike a DNS query, this also reads `/etc/hosts`. */
export const systemResolver: Resolver = async (name) =>
  (await lookup(name, { all: true })).map(({ address }) => address);

/** A wildcard cannot be resolved. */
export function isSearchName(name: unknown): name is string {
  return typeof name === 'string' && (isIP(name) !== 0 || /^[a-z0-9][a-z0-9.-]{0,252}$/i.test(name));
}

/** `host:port` with another host. */
export function withHost(hostAndPort: string, address: string): string {
  return (isIPv6(address) ? `[${address}]` : address) + hostAndPort.slice(hostAndPort.lastIndexOf(':'));
}

/** The names that earlier commands with the same certificate have learned. Without a usable cache, there are none. */
export function nameMemory(certificate: string): Pick<ServerSearch, 'names' | 'remember'> {
  const path = (): string => join(userCache('names'), hash('sha256', certificate).slice(0, 16));
  const read = (): readonly string[] => {
    try {
      return readFileSync(path(), 'utf8').split('\n').filter(isSearchName);
    } catch {
      return [];
    }
  };
  return {
    names: read(),
    remember(names) {
      const newest = [...new Set([...names.filter(isSearchName), ...read()])].slice(0, searchNamesMax);
      try {
        writeFileAtomicallySync(path(), newest.join('\n'), { concurrent: true });
      } catch {
        // The names of the value remain.
      }
    },
  };
}
