import { type ApiObject, bindingResource, componentStatus, type Kind, metricsKinds } from '@berth/api';
import { connectRouteCompiler } from '@berth/controllers';
import { createRegistry, type ObjectCache, openObjectCache, type Registry } from '@berth/registry';
import type { MemberAddress, Store } from '@berth/store';
import { readKeyPair, type World } from '@berth/world';
import { type Logger, pino } from 'pino';
import { Registry as MetricsRegistry } from 'prom-client';
import { admissionMetrics } from '../admission/admission-metrics.ts';
import { certificateRequests } from '../admission/certificate-requests.ts';
import { dynamicAdmission } from '../admission/dynamic-admission.ts';
import { podCertificates } from '../admission/pod-certificates.ts';
import { trustBundles } from '../admission/trust-bundles.ts';
import type { SkippedWebhook } from '../admission/webhook-dispatcher.ts';
import { availabilityMetrics } from '../aggregation/availability-metrics.ts';
import { reportAvailability } from '../aggregation/availability-reports.ts';
import { ExtensionApis } from '../aggregation/extension-apis.ts';
import { accountSecrets } from '../authn/account-secrets.ts';
import { returningNodes } from '../authn/returning-nodes.ts';
import type { Authorize } from '../authz/access.ts';
import { annotationRights } from '../authz/annotation-rights.ts';
import { cachedAuthorizer, type RulesOf, rbacAuthorizer, rulesByRoles } from '../authz/authorization.ts';
import { balancerAdmission } from '../authz/balancer-admission.ts';
import { maintenanceRights } from '../authz/maintenance-rights.ts';
import { newestState } from '../authz/newest-state.ts';
import { roleEscalation } from '../authz/role-escalation.ts';
import { loadBalancerPorts, serviceAddressOwners } from '../authz/service-address-owners.ts';
import { serverList } from '../cluster/server-list.ts';
import { conversionWebhook } from '../custom-resources/conversion-webhook.ts';
import { serveDefinitions } from '../custom-resources/served-definitions.ts';
import { drillAdmission } from '../drill/drill-admission.ts';
import { AdmissionFailures } from '../health/admission-failures.ts';
import { healthReportTimes } from '../health/health-report-times.ts';
import { type Outbound, refusingOutbound } from '../http/outbound-port.ts';
import { imageRecordRights } from '../images/record-writes.ts';
import { routeAdmission } from '../ingress/route-admission.ts';
import type { ClusterSettings } from '../join/join-messages.ts';
import { createEventRecorder, type EventRecorder } from '../loops/event-recorder.ts';
import { loopMetrics as createLoopMetrics, type LoopMetrics } from '../loops/loop-metrics.ts';
import { policyAdmission } from '../policy/policy-admission.ts';
import { PolicyWarnings } from '../policy/policy-warnings.ts';
import { reviewKinds } from '../rest/objects/review-handlers.ts';
import { nodeCapacity } from '../scheduling/binding-reservations.ts';
import { deviceTaints } from '../scheduling/device-taints.ts';
import { PodFailures } from '../scheduling/pod-failures.ts';
import { podTopologyLabels } from '../scheduling/pod-topology.ts';
import { predecessorAdmission } from '../scheduling/predecessor-admission.ts';
import { volumeBinding } from '../scheduling/volume-admission.ts';
import { settingsAdmission } from '../settings/config-maps.ts';
import { releaseAdmission } from '../stacks/release-admission.ts';
import { featureAdmission } from '../upgrade/server-features.ts';
import type { Signer } from './signer-port.ts';

export interface CorePorts {
  /** This server's member id and addresses. */
  readonly self: MemberAddress;
  readonly settings: ClusterSettings;
  readonly signer: Signer;
  /** If absent, the core is isolated: it opens no connection, skips webhooks and ignores extension API servers. */
  readonly outbound?: Outbound;
  /** Called for each webhook that an isolated core skips. */
  onSkippedWebhook?(skipped: SkippedWebhook): void;
  /** Default: nothing is logged. */
  readonly log?: Logger;
  /** Default: a new registry. */
  readonly metrics?: MetricsRegistry;
  readonly loopMetrics?: LoopMetrics;
}

/** What a server, a fork and the simulation have in common: the object cache, admission and the registry. */
export interface Core extends Required<Omit<CorePorts, 'onSkippedWebhook'>> {
  readonly store: Store;
  readonly world: World;
  readonly cache: ObjectCache;
  readonly registry: Registry;
  /** Resolves once the cache contains every acknowledged write. */
  readonly newest: ReturnType<typeof newestState>;
  readonly authorize: Authorize;
  readonly rulesOf: RulesOf;
  readonly events: EventRecorder;
  /** The aggregated APIs behind this server. */
  readonly extensions: ExtensionApis;
  readonly admissionFailures: AdmissionFailures;
  readonly podFailures: PodFailures;
}

/** Opens the core on a store, which the caller closes afterwards. `startCoreLoops` and `openCoreApi` build on it. */
export function openCore(store: Store, world: World, ports: CorePorts): Core & AsyncDisposable {
  const { self, settings, signer, outbound = refusingOutbound } = ports;
  const { log = pino({ enabled: false }), metrics = new MetricsRegistry() } = ports;
  const { loopMetrics = createLoopMetrics(metrics) } = ports;
  const isIsolated = ports.outbound === undefined;
  const parts = new AsyncDisposableStack();
  const cache = parts.use(openCache(store, world, log));
  const { thread } = world.clock;
  connectRouteCompiler(cache, { readKeyPair, thread: thread && { ...thread, soon: (run) => world.timers.soon(run) } });
  const { clusterDomain, podCidr, serviceCidr } = settings;
  const newest = newestState({ store, cache, world });
  const authorize = rbacAuthorizer({ cache, newest });
  const webhooks = { cache, world, outbound };
  const admission = dynamicAdmission({
    cache,
    world,
    newest,
    kinds: () => registry.kinds,
    authorizerFor: (requester) => cachedAuthorizer(cache, requester),
    webhooks,
    skipWebhook: isIsolated ? (skipped) => ports.onSkippedWebhook?.(skipped) : undefined,
    metrics: admissionMetrics(metrics),
  });
  const admissionFailures = new AdmissionFailures(cache, world.clock);
  const registry: Registry = createRegistry({
    dynamicAdmission: admissionFailures.observe(admission),
    mayOverrideAnnotation: annotationRights(authorize),
    store,
    cache,
    world,
    podCidr,
    serviceCidr,
    portsInUse: () => loadBalancerPorts(cache),
    admission: [
      // These two come first, so that a denied binding does not keep the node capacity that the pod would have reserved.
      predecessorAdmission(cache),
      volumeBinding({ cache, world, recordEvent: (event) => events.record(event) }),
      nodeCapacity(cache),
      returningNodes(world.clock),
      roleEscalation(cache, authorize),
      accountSecrets({ tokens: signer.tokens, authorities: signer.trusted }),
      certificateRequests({ authorize, issuer: signer.issuer, registrar: signer.registrar, world }),
      podCertificates({ authorize, world }),
      trustBundles(authorize),
      maintenanceRights(authorize),
      imageRecordRights,
      releaseAdmission,
      drillAdmission({ cache, authorize, newest }),
      serviceAddressOwners({ cache, newest, authorize, servers: () => serverList(store, self), podCidr, serviceCidr }),
      balancerAdmission(cache, authorize),
      settingsAdmission(clusterDomain),
      featureAdmission(store, self.name, world),
      podTopologyLabels(cache),
      routeAdmission(cache, world),
      policyAdmission(cache),
      new PolicyWarnings(cache),
      deviceTaints(world.clock),
      healthReportTimes(world.clock),
    ],
  });
  const events: EventRecorder = parts.use(createEventRecorder({ registry, world, log, metrics: loopMetrics }));
  const { kinds } = registry;
  for (const kind of [bindingResource, componentStatus, ...metricsKinds, ...reviewKinds])
    parts.use(kinds.add<ApiObject>(kind as Kind));
  parts.use(serveDefinitions({ cache, kinds, log, converter: conversionWebhook.bind(undefined, webhooks) }));
  const extensions = parts.use(
    new ExtensionApis({
      ...webhooks,
      kinds,
      frontProxy: signer.frontProxy,
      isDisabled: isIsolated,
      onProbe: (api) => reportAvailability({ registry, store, world, log }, api),
    }),
  );
  parts.use(availabilityMetrics(metrics, extensions));
  return {
    ...{ store, world, self, settings, signer, outbound, log, metrics, loopMetrics },
    ...{ cache, registry, newest, authorize, events, extensions, admissionFailures },
    podFailures: parts.use(new PodFailures(cache, world.clock)),
    rulesOf: rulesByRoles({ cache, newest }),
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

function openCache(store: Store, world: World, log: Logger): ObjectCache {
  let last = '';
  const onRestart = (reason: string): void => {
    if (reason !== last) log.warn({ reason }, 'relisting the object cache');
    last = reason;
  };
  return openObjectCache({ store, world, onRestart });
}
