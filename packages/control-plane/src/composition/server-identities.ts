import type { RestrictedServers } from '@berth/store';
import { type IdentityCache, StoredIdentities } from '../authn/identity-cache.ts';
import { type IdentityRegistrar, identityRegistrar, untilWritten } from '../authn/identity-registrar.ts';
import { certifiedKeyHash } from '../pki/x509.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerStore } from './server-store.ts';

/** The identity records of nodes, servers and users. Authenticators read them, and joins and revocations write them. */
export interface ServerIdentities {
  readonly identityCache: IdentityCache;
  readonly registrar: IdentityRegistrar;
}

export function openIdentities(
  { restrictServers, store }: ServerStore,
  { certificate, log, options, trust, world }: ServerContext,
  starting: AsyncDisposableStack,
): ServerIdentities {
  const identityCache = starting.use(new StoredIdentities({ store, world }));
  let last = '';
  const restrict = (): void => {
    const servers = restrictedServers(identityCache);
    const text = JSON.stringify([...servers]);
    if (text === last) return;
    last = text;
    restrictServers?.(servers);
  };
  starting.use(identityCache.onChange((changed) => changed.some(({ kind }) => kind === 'server') && restrict()));
  const registrar = identityRegistrar(store, world, () => trust.issuer.hash);
  const closing = new AbortController();
  const key = certifiedKeyHash(certificate.current.certificate);
  const entered = untilWritten(world, closing.signal, async () => {
    const validity = await registrar.extend({ kind: 'server', name: options.name }, key, key);
    if (validity.kind === 'rejected') log.error(`the other servers reject this server: ${validity.message}`);
  });
  starting.defer(async () => {
    closing.abort(new Error('the server is shutting down'));
    await entered;
  });
  return { identityCache, registrar };
}

/** The restrictions for the Raft worker thread, which authenticates peers itself but cannot read the records. */
function restrictedServers(identityCache: IdentityCache): RestrictedServers {
  const restricted = new Map<string, readonly string[]>();
  for (const name of identityCache.names('server')) {
    const { record, revocation } = identityCache.entry({ kind: 'server', name });
    if (revocation !== undefined) restricted.set(name, []);
    else if (record?.exact === true) restricted.set(name, record.keys);
  }
  return restricted;
}
