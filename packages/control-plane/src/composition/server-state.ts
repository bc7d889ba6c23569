import { createRegistry, type ObjectCache, openObjectCache, type Registry } from '@berth/registry';
import type { MemberAddress } from '@berth/store';
import { admissionMetrics } from '../admission/admission-metrics.ts';
import { certificateRequests } from '../admission/certificate-requests.ts';
import { dynamicAdmission } from '../admission/dynamic-admission.ts';
import { podCertificates } from '../admission/pod-certificates.ts';
import { trustBundles } from '../admission/trust-bundles.ts';
import { accountAuthentication, type ReviewToken } from '../authn/account-authentication.ts';
import { accountSecrets } from '../authn/account-secrets.ts';
import { oidcAuthentication } from '../authn/oidc.ts';
import { returningNodes } from '../authn/returning-nodes.ts';
import { ServiceAccountTokens } from '../authn/service-account-tokens.ts';
import type { Authorize } from '../authz/access.ts';
import { annotationRights } from '../authz/annotation-rights.ts';
import { cachedAuthorizer, type RulesOf, rbacAuthorizer, rulesByRoles } from '../authz/authorization.ts';
import { newestState } from '../authz/newest-state.ts';
import { roleEscalation } from '../authz/role-escalation.ts';
import { loadBalancerPorts, serviceAddressOwners } from '../authz/service-address-owners.ts';
import { serverList } from '../cluster/server-list.ts';
import { dnsSettingsAdmission } from '../gateway/dns-settings.ts';
import { AdmissionFailures } from '../health/admission-failures.ts';
import { healthReportTimes } from '../health/health-report-times.ts';
import { createEventRecorder, type EventRecorder } from '../loops/event-recorder.ts';
import { storeMetrics } from '../metrics/store-metrics.ts';
import { nodeCapacity } from '../scheduling/binding-reservations.ts';
import { deviceTaints } from '../scheduling/device-taints.ts';
import { volumeBinding } from '../scheduling/volume-admission.ts';
import { NodeStreams } from '../streams/node-streams.ts';
import type { ServerContext } from './server-context.ts';
import { openIdentities, type ServerIdentities } from './server-identities.ts';
import { type ServerReadiness, serverReadiness } from './server-readiness.ts';
import { openSecrets, type ServerSecrets } from './server-secrets.ts';
import { type OpenServerStore, type ServerStore, withDeprecatedNames } from './server-store.ts';

/** The state of a server: the store, the cache of parsed objects, and the registry that applies writes. */
export interface ServerState extends ServerStore {
  /** This server's member id and addresses. */
  readonly self: MemberAddress;
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly authorize: Authorize;
  readonly rulesOf: RulesOf;
  readonly tokens: ServiceAccountTokens;
  readonly reviewToken: ReviewToken;
  readonly events: EventRecorder;
  readonly nodeStreams: NodeStreams;
  readonly identities: ServerIdentities;
  readonly readiness: ServerReadiness;
  readonly secrets: ServerSecrets;
  readonly admissionFailures: AdmissionFailures;
}

export async function openState(
  context: ServerContext,
  openStore: OpenServerStore,
  starting: AsyncDisposableStack,
): Promise<ServerState> {
  const { addresses, dataDirectory, log, loopMetrics, metrics, trust, world } = context;
  const opened = await openStore(withDeprecatedNames(context));
  starting.use(opened.store);
  const self: MemberAddress = { memberId: opened.memberId, ...addresses };
  const secrets = await openSecrets(context, opened.store, self, starting);
  const { store } = secrets;
  storeMetrics(metrics, store);
  const identities = openIdentities(opened, context, starting);
  let last = '';
  const onRestart = (reason: string): void => {
    if (reason !== last) log.warn({ reason }, 'relisting the object cache');
    last = reason;
  };
  const cache = starting.use(openObjectCache({ store, world, onRestart }));
  const { podCidr, serviceCidr } = dataDirectory.settings;
  const newest = newestState({ store, cache, world });
  const authorize = rbacAuthorizer({ cache, newest });
  const rulesOf = rulesByRoles({ cache, newest });
  const { clusterDomain } = dataDirectory.settings;
  const tokens = new ServiceAccountTokens({ authorities: () => trust.authorities, clusterDomain, world });
  const nodeStreams = new NodeStreams();
  const admission = dynamicAdmission({
    cache,
    world,
    newest,
    kinds: () => registry.kinds,
    authorizerFor: (requester) => cachedAuthorizer(cache, requester),
    webhooks: { cache, world, openStream: nodeStreams.open },
    metrics: admissionMetrics(metrics),
  });
  const admissionFailures = new AdmissionFailures(cache, world.clock);
  const registry: Registry = createRegistry({
    dynamicAdmission: admissionFailures.observe(admission),
    mayOverrideAnnotation: annotationRights(authorize),
    store,
    world,
    podCidr,
    serviceCidr,
    portsInUse: () => loadBalancerPorts(cache),
    admission: [
      // Must come first, so that a denied binding does not keep the node capacity that the pod would have reserved.
      volumeBinding({ cache, world, recordEvent: (event) => events.record(event) }),
      nodeCapacity(cache),
      returningNodes(world.clock),
      roleEscalation(cache, authorize),
      accountSecrets({ tokens, authorities: () => trust.trusted }),
      certificateRequests({ authorize, issuer: () => trust.issuer, registrar: identities.registrar, world }),
      podCertificates({ authorize, world }),
      trustBundles(authorize),
      serviceAddressOwners({ cache, newest, authorize, servers: () => serverList(store, self), podCidr, serviceCidr }),
      dnsSettingsAdmission(clusterDomain),
      deviceTaints(world.clock),
      healthReportTimes(world.clock),
    ],
  });
  const events: EventRecorder = starting.use(createEventRecorder({ registry, world, log, metrics: loopMetrics }));
  const isRevoked = (): boolean =>
    identities.identityCache.entry({ kind: 'server', name: addresses.name }).revocation !== undefined;
  const readiness = starting.use(serverReadiness({ store, cache, world, isRevoked }));
  const accounts = accountAuthentication({ cache, tokens, newest });
  const { oidc: settings } = context.options;
  const provider = settings === undefined ? undefined : oidcAuthentication({ settings, world, log });
  const reviewToken: ReviewToken = async (token, audiences) =>
    (await accounts(token, audiences)) ?? (await provider?.(token, audiences));
  return {
    ...opened,
    store,
    secrets,
    admissionFailures,
    self,
    cache,
    registry,
    authorize,
    rulesOf,
    tokens,
    reviewToken,
    events,
    identities,
    readiness,
    nodeStreams,
  };
}
