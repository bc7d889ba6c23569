import type { MemberAddress } from '@berth/store';
import { FrontProxy } from '../aggregation/front-proxy.ts';
import { accountAuthentication, type ReviewToken } from '../authn/account-authentication.ts';
import { followIssuerFile } from '../authn/issuer-file.ts';
import { OidcIssuers } from '../authn/oidc.ts';
import { flagIssuers } from '../authn/oidc-flags.ts';
import { ServiceAccountTokens } from '../authn/service-account-tokens.ts';
import { storeMetrics } from '../metrics/store-metrics.ts';
import { NodeStreams } from '../streams/node-streams.ts';
import { networkOutbound } from '../webhooks/network-outbound.ts';
import { type Core, openCore } from './core.ts';
import type { ServerContext } from './server-context.ts';
import { openIdentities, type ServerIdentities } from './server-identities.ts';
import { type ServerReadiness, serverReadiness } from './server-readiness.ts';
import { openSecrets, type ServerSecrets } from './server-secrets.ts';
import type { OpenServerStore, ServerStore } from './server-store.ts';

/** The state of a real server: the core on its store, with identities and encryption. */
export interface ServerState extends ServerStore, Core {
  readonly tokens: ServiceAccountTokens;
  readonly reviewToken: ReviewToken;
  readonly issuers: OidcIssuers;
  readonly nodeStreams: NodeStreams;
  readonly identities: ServerIdentities;
  readonly readiness: ServerReadiness;
  readonly secrets: ServerSecrets;
}

export async function openState(
  context: ServerContext,
  openStore: OpenServerStore,
  starting: AsyncDisposableStack,
): Promise<ServerState> {
  const { addresses, dataDirectory, log, loopMetrics, metrics, trust, world } = context;
  const opened = await openStore(context);
  starting.use(opened.store);
  const self: MemberAddress = { memberId: opened.memberId, ...addresses };
  const secrets = await openSecrets(context, opened.store, self, starting);
  const { store } = secrets;
  storeMetrics(metrics, store);
  const identities = openIdentities(opened, context, starting);
  const { settings } = dataDirectory;
  const { clusterDomain } = settings;
  const tokens = new ServiceAccountTokens({ authorities: () => trust.authorities, clusterDomain, world });
  const nodeStreams = new NodeStreams();
  const core = starting.use(
    openCore(store, world, {
      self,
      settings,
      log,
      metrics,
      loopMetrics,
      outbound: networkOutbound(nodeStreams.open),
      signer: {
        tokens,
        trusted: () => trust.trusted,
        issuer: () => trust.issuer,
        registrar: identities.registrar,
        frontProxy: new FrontProxy(() => trust.servingCa, world),
      },
    }),
  );
  const { cache, newest } = core;
  const isRevoked = (): boolean =>
    identities.identityCache.entry({ kind: 'server', name: addresses.name }).revocation !== undefined;
  const readiness = starting.use(serverReadiness({ store, cache, world, isRevoked }));
  const accounts = accountAuthentication({ cache, tokens, newest });
  const { issuerFile, oidc } = context.options;
  const issuers = new OidcIssuers(flagIssuers(oidc), context);
  if (issuerFile !== undefined) starting.use(followIssuerFile(issuerFile, oidc, issuers, context));
  const reviewToken: ReviewToken = async (token, audiences) =>
    (await accounts(token, audiences)) ?? (await issuers.review(token, audiences));
  return { ...opened, ...core, secrets, tokens, reviewToken, issuers, identities, readiness, nodeStreams };
}
