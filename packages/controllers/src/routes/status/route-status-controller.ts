import { formatTime, type Node, networkSettingsKey, resources, type Stored } from '@berth/api';
import { gatewayResources, servingProxyOf } from '@berth/api/ingress';
import { type ClaimRecord, claimWrites } from '../../claim-record.ts';
import type { AnyObject, Controller, Now, Plan, View, Write } from '../../controller.ts';
import { servicesOfPod } from '../../endpoints/service-pods.ts';
import { serviceNameLabel } from '../../endpoints/slice-labels.ts';
import { objectKey } from '../../object-key.ts';
import { proxyInputs } from '../../proxy/proxy-addresses.ts';
import { servicesWokenBy, wakeInputs } from '../../wakeables.ts';
import { whenChanged } from '../../watch-filters.ts';
import { dateRecheck } from '../certificates/certificate-problems.ts';
import { type HostRecord, hostRecord, hostRecordNames } from '../inputs/host-claims.ts';
import { certificatePrefix, namespaceOf, routeInputs, systemConfigMap } from '../inputs/route-inputs.ts';
import { readsPods } from '../inputs/service-reach.ts';
import { compileRoutes } from '../table/route-compiler.ts';
import { certificateSecretKeys } from './certificate-copy-controller.ts';
import { gatewayStatusWrites, type ProxyReach, routeWrites, type StatusContext } from './gateway-status.ts';
import { ingressWrites, releaseWrites } from './ingress-status.ts';
import { dependencyKeys, dependentsOf, type RouteObject } from './route-needs.ts';
import { endpointsPrefix, RouteProblems } from './route-problems.ts';
import { StatusProgress } from './status-progress.ts';
import { servicesStoppedBy } from './stopped-backends.ts';

const { configMaps, endpointSlices, ingressClasses, ingresses, networkPolicies, nodes, pods, secrets, services } =
  resources;

/** The key for the Gateways, the records of owners, and the objects that the compiler has compiled again. */
const allRoutes = '*routes';
/** Followed by a namespace, or by nothing for all of them. */
const releasePrefix = 'release ';
const records = new WeakMap<object, HostRecord>();
/** The ConfigMap that was last found to contain a record. */
const storedRecords = new WeakMap<ClaimRecord, unknown>();

type ReachOf = (view: View, gateway: string | undefined) => ProxyReach;

/**
 * Writes the statuses and events of Ingresses and Gateway API objects, and records the owners of hosts. Each Service,
 * certificate and other dependency has a key of its own, which judges only the objects that use it.
 */
export function routeStatusController(reachOf: ReachOf): Controller {
  /** Undefined while there is no route. */
  let known: { readonly identity: string; readonly progress: StatusProgress } | undefined;
  const changedRoutes = (view: View, now: Now): Plan => {
    const context = contextOf(view, now, reachOf);
    const { gateways, namespaces, owners } = context.compilation;
    const record = records.get(owners.byHost) ?? hostRecord(owners.byHost);
    records.set(owners.byHost, record);
    const identity =
      namespaces.size === 0 ? undefined : `${now.observingSinceMonotonicMs} ${context.problems.identity}`;
    if (identity !== known?.identity)
      known = identity === undefined ? undefined : { identity, progress: new StatusProgress() };
    const writes = [
      ...recordWrites(view, hostRecordNames.ingress, record.ingress),
      ...recordWrites(view, hostRecordNames.listener, record.listener),
      ...ordered(view, [...(known?.progress.writes(context, objectWrites) ?? []), ...gatewayStatusWrites(context)]),
    ];
    return {
      writes,
      ...recheckOf(
        view,
        gateways.flatMap(({ certificates }) => Object.keys(certificates)),
        now,
      ),
    };
  };
  const reconcile = (view: View, key: string, now: Now): Plan => {
    if (key === allRoutes) return changedRoutes(view, now);
    const context = contextOf(view, now, reachOf);
    if (key.startsWith(releasePrefix))
      return {
        writes: ordered(view, releaseWrites(view, context.compilation, key.slice(releasePrefix.length) || undefined)),
      };
    const writes = dependentsOf(context.compilation, key).flatMap((object) => objectWrites(context, object));
    return { writes: ordered(view, writes), ...recheckOf(view, [key], now) };
  };
  return {
    name: 'route-status',
    sharesThrottle: true,
    watches: [
      { resource: nodes.resource, keys: whenChanged(proxyInputs, () => [allRoutes]) },
      ...routeInputs.map((resource) => ({ resource, keys: () => [allRoutes] })),
      { resource: ingresses.resource, keys: (ingress) => [releasePrefix + namespaceOf(ingress)] },
      {
        resource: pods.resource,
        whileAny: [ingresses.resource, gatewayResources.gateways],
        keys: (pod, view) => (readsPods(view, namespaceOf(pod)) ? [allRoutes] : []),
      },
      { resource: ingressClasses.resource, keys: () => [releasePrefix] },
      {
        resource: configMaps.resource,
        keys: (each) => (objectKey(each) === networkSettingsKey ? [releasePrefix] : []),
      },
      {
        resource: secrets.resource,
        keys: (secret) => certificateSecretKeys(secret).map((key) => certificatePrefix + key),
      },
      ...[endpointSlices, networkPolicies, nodes, pods, services].map(({ resource }) => ({
        resource,
        keys: (object: AnyObject, view: View) =>
          known === undefined ? [] : changedDependencies(object, view, resource),
      })),
      ...[...wakeInputs, resources.daemonSets.resource].map((resource) => ({
        resource,
        keys: (object: AnyObject, view: View) =>
          known === undefined
            ? []
            : [...servicesWokenBy(view, object), ...servicesStoppedBy(view, object)].map(dependencyKeys.service),
      })),
    ],
    reconcile,
    rejected: (view, key, now, { write }) => ({
      writes: reconcile(view, key, now).writes.filter((other) => uidOf(other) !== uidOf(write)),
    }),
  };
}

function changedDependencies(object: AnyObject, view: View, resource: string): readonly string[] {
  const { policies, service } = dependencyKeys;
  const namespace = namespaceOf(object);
  if (resource === networkPolicies.resource) return [policies(namespace)];
  if (resource === pods.resource) return servicesOfPod(object, view).map(service);
  if (resource === services.resource) return [service(objectKey(object))];
  if (resource === endpointSlices.resource)
    return [service(`${namespace}/${object.metadata.labels?.[serviceNameLabel]}`)];
  return Object.keys(servingProxyOf(object as Stored<Node>)?.faults ?? {}).map((key) =>
    key.startsWith(endpointsPrefix) ? service(key.slice(endpointsPrefix.length, key.lastIndexOf(':'))) : key,
  );
}

/** Reads the nodes only if an object is judged. */
function contextOf(view: View, { wallMs }: Now, reachOf: ReachOf): StatusContext {
  const reaches = new Map<string | undefined, ProxyReach>();
  let problems: RouteProblems | undefined;
  return {
    view,
    compilation: compileRoutes(view),
    at: formatTime(wallMs),
    get problems() {
      problems ??= new RouteProblems(view, wallMs);
      return problems;
    },
    reachOf(gateway) {
      const reach = reaches.get(gateway) ?? reachOf(view, gateway);
      reaches.set(gateway, reach);
      return reach;
    },
  };
}

function objectWrites(context: StatusContext, object: RouteObject): readonly Write[] {
  return 'ingress' in object ? ingressWrites(context, object) : routeWrites(context, object);
}

function recheckOf(view: View, keys: readonly string[], { wallMs }: Now): Pick<Plan, 'requeueAfterMs'> {
  const secretKeys = keys.flatMap((key) =>
    key.startsWith(certificatePrefix) ? key.slice(certificatePrefix.length) : [],
  );
  return dateRecheck(view, secretKeys, wallMs);
}

function recordWrites(view: View, name: string, record: ClaimRecord): readonly Write[] {
  const stored = systemConfigMap(view, name);
  if (stored !== undefined && storedRecords.get(record) === stored) return [];
  const writes = claimWrites(view, name, record);
  if (writes.length === 0) storedRecords.set(record, stored);
  return writes;
}

/** A rejected write aborts the plan. Objects whose writes keep failing are old, so they come last. */
function ordered(view: View, writes: readonly Write[]): readonly Write[] {
  if (writes.length === 0) return writes;
  const served = new Set(view.kinds().map(({ resource }) => resource));
  return writes
    .filter((write) => 'resource' in write && served.has(write.resource))
    .sort((left, right) => versionOf(right) - versionOf(left));
}

function versionOf(write: Write): number {
  return 'object' in write ? Number(write.object.metadata.resourceVersion) : 0;
}

function uidOf(write: Write): string | undefined {
  return 'object' in write ? write.object.metadata.uid : undefined;
}
