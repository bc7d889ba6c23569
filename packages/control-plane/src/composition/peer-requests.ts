import type { MemberAddress } from '@berth/store';
import { serverIdentityError } from '../authn/grpc-credentials.ts';
import { exchange } from '../join/join-client.ts';
import type { ServerContext } from './server-context.ts';

const timeoutMs = 5_000;

/**
 * Requests a server-only path from the other servers in turn, with this server's certificate. Resolves to the first
 * response that `read` accepts, or undefined.
 */
export async function fetchFromPeers<T>(
  { addresses, certificate }: Pick<ServerContext, 'addresses' | 'certificate'>,
  servers: readonly MemberAddress[],
  path: string,
  read: (body: unknown) => T | undefined,
): Promise<T | undefined> {
  const { caCertificate: ca, certificate: cert, privateKey: key } = certificate.current;
  for (const { apiAddress, name } of servers) {
    if (name === addresses.name) continue;
    const response = await exchange(new URL(`https://${apiAddress}${path}`), {
      method: 'GET',
      timeoutMs,
      trust: { ca, cert, key, checkServerIdentity: (_host, servingCa) => serverIdentityError(servingCa) },
    }).catch(() => undefined);
    const found = response?.status === 200 ? read(response.body) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}
