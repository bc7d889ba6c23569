/** A server as nodes and clients know it. Each address is `host:port`. */
export interface ServerEntry {
  readonly name: string;
  readonly apiAddress: string;
  readonly gatewayAddress: string;
  /** From `--public-address`. A server has both or neither. */
  readonly publicApiAddress?: string | undefined;
  readonly publicGatewayAddress?: string | undefined;
}

export type ServerPort = 'apiAddress' | 'gatewayAddress';

/** Returns the valid entries of a server list, without other fields. */
export function serverEntries(value: unknown): ServerEntry[] {
  if (!Array.isArray(value)) return [];
  return value.flatMap((entry: Partial<ServerEntry> | null) => {
    const { name, apiAddress, gatewayAddress, publicApiAddress, publicGatewayAddress } = entry ?? {};
    if (typeof name !== 'string' || typeof apiAddress !== 'string' || typeof gatewayAddress !== 'string') return [];
    const isPublic = typeof publicApiAddress === 'string' && typeof publicGatewayAddress === 'string';
    return [{ name, apiAddress, gatewayAddress, ...(isPublic && { publicApiAddress, publicGatewayAddress }) }];
  });
}

/**
 * The addresses at which a port of the server may be reachable, the preferred one first. `given` has the API addresses
 * from the agent's `--server`. Any of them may lead to this server, unless one of the `others` advertises it.
 */
export function candidateAddresses(
  server: ServerEntry,
  port: ServerPort,
  given: readonly string[],
  others: readonly ServerEntry[] = [],
): readonly string[] {
  const advertised = new Set([server, ...others].flatMap((each) => [each.apiAddress, each.publicApiAddress]));
  const unknown = given.filter((address) => !advertised.has(address));
  const gatewayPort = `:${splitAddress(server.gatewayAddress).port}`;
  const further =
    port === 'apiAddress'
      ? [server.publicApiAddress, ...unknown]
      : [server.publicGatewayAddress, ...unknown.map((address) => address.replace(/:\d+$/, gatewayPort))];
  return [...new Set([server[port], ...further])].filter((address) => address !== undefined);
}

/** `host:port` of an HTTPS URL. */
export function addressOfUrl({ hostname, port }: { readonly hostname: string; readonly port: string }): string {
  return `${hostname}:${port || 443}`;
}

/** Splits `host:port`, and removes the brackets of an IPv6 address. */
export function splitAddress(address: string): { readonly host: string; readonly port: number } {
  const at = address.lastIndexOf(':');
  return { host: address.slice(0, at).replace(/^\[(.*)\]$/, '$1'), port: Number(address.slice(at + 1)) };
}
