import { formatTime, type Ingress, resources, type Stored } from '@berth/api';
import type { Controller, EventDraft, Now, View, Write } from '../controller.ts';
import { sameValue } from '../semantic-equality.ts';
import { listenerClaimsName } from './certificate-owners.ts';
import { gatewayStatusWrites, type ProxyReach, type StatusContext } from './gateway-status.ts';
import { hostClaimsName } from './host-claims.ts';
import type { IngressReport } from './ingress-merge.ts';
import { compileRoutes } from './route-compiler.ts';
import { routeInputs, systemConfigMap, systemNamespace } from './route-inputs.ts';

const { configMaps, ingresses, nodes } = resources;

/** Routes compete for hosts and paths, so they are reconciled together. */
const allRoutes = '*routes';
/** An Ingress has no conditions. The first line of this annotation is its state, and the others are its problems. */
const stateAnnotation = 'berth.dev/ingress-status';
const problemsMax = 10;

/** Writes the statuses and events of Ingresses and Gateway API objects, and records the owners of Ingress hosts. */
export function routeStatusController(reachOf: (view: View, gateway: string | undefined) => ProxyReach): Controller {
  const writesOf = (view: View, now: Now): readonly Write[] => {
    const compilation = compileRoutes(view);
    const context = {
      view,
      compilation,
      at: formatTime(now.wallMs),
      reachOf: reachOf.bind(undefined, view),
    };
    const served = new Set(view.kinds().map(({ resource }) => resource));
    const statuses = [...ingressWrites(context), ...gatewayStatusWrites(context)];
    // A rejected write aborts the plan. Objects whose writes keep failing are old, so they come last.
    const ordered = statuses
      .filter((write) => 'resource' in write && served.has(write.resource))
      .sort((left, right) => versionOf(right) - versionOf(left));
    return [
      ...claimWrites(view, hostClaimsName, compilation.ingresses.claims.record),
      ...claimWrites(view, listenerClaimsName, compilation.owners.record),
      ...ordered,
    ];
  };
  return {
    name: 'route-status',
    watches: [...routeInputs, nodes.resource].map((resource) => ({ resource, keys: () => [allRoutes] })),
    reconcile: (view, _key, now) => ({ writes: writesOf(view, now) }),
    rejected: (view, _key, now, { write }) => ({
      writes: writesOf(view, now).filter((other) => uidOf(other) !== uidOf(write)),
    }),
  };
}

function versionOf(write: Write): number {
  return 'object' in write ? Number(write.object.metadata.resourceVersion) : 0;
}

function uidOf(write: Write): string | undefined {
  return 'object' in write ? write.object.metadata.uid : undefined;
}

function claimWrites(view: View, name: string, data: Readonly<Record<string, string>>): readonly Write[] {
  const stored = systemConfigMap(view, name);
  const { apiVersion, kind, resource } = configMaps;
  if (sameValue(stored?.data ?? {}, data)) return [];
  if (stored !== undefined) return [{ kind: 'update', resource, object: { ...stored, ...{ data } } }];
  const object = { apiVersion, kind, metadata: { namespace: systemNamespace, name }, data };
  return [{ kind: 'create', resource, object }];
}

function ingressWrites({ compilation, reachOf, view }: StatusContext): readonly Write[] {
  const { reports } = compilation.ingresses;
  const own = new Set(reports.map(({ ingress }) => ingress));
  const released = view
    .of(ingresses)
    .list()
    .filter((ingress) => !own.has(ingress) && ingress.metadata.annotations?.[stateAnnotation] !== undefined);
  const reach = reports.length === 0 ? { addresses: [] } : reachOf(undefined);
  return [
    ...reports.flatMap((report) => {
      const refusals = compilation.refusedCertificates.get(report.ingress)?.values() ?? [];
      const warnings = [...new Set([...refusals, ...report.warnings])];
      return reportWrites({ ...report, warnings }, reach);
    }),
    ...released.map((ingress) => ingressWrite(ingress, undefined, [])),
  ];
}

function reportWrites(
  { errors, ingress, warnings }: IngressReport,
  { addresses, problem }: ProxyReach,
): readonly Write[] {
  const state = errors.length > 0 ? 'NotServed' : addresses.length === 0 ? 'Pending' : 'Served';
  const problems = [...errors, ...(problem === undefined ? [] : [problem]), ...warnings].slice(0, problemsMax);
  const text = [state, ...problems].join('\n');
  const ips = state === 'Served' ? addresses : [];
  const isSameText = ingress.metadata.annotations?.[stateAnnotation] === text;
  if (
    isSameText &&
    sameValue(
      ips,
      ingress.status?.loadBalancer?.ingress?.map(({ ip }) => ip),
    )
  )
    return [];
  if (isSameText || text === 'Pending') return [ingressWrite(ingress, text, ips)];
  const event: EventDraft =
    problems.length === 0
      ? { about: ingress, type: 'Normal', reason: state, message: 'The built-in ingress serves all rules' }
      : {
          about: ingress,
          type: 'Warning',
          reason: state === 'Served' ? 'PartlyServed' : state,
          message: problems.join('; '),
        };
  return [{ ...ingressWrite(ingress, text, ips), event }];
}

function ingressWrite(
  ingress: Stored<Ingress>,
  text: string | undefined,
  ips: readonly string[],
): Write & { readonly kind: 'updateStatus' } {
  const { [stateAnnotation]: _before, ...others } = ingress.metadata.annotations ?? {};
  const annotations = text === undefined ? others : { ...others, [stateAnnotation]: text };
  const loadBalancer = ips.length === 0 ? {} : { ingress: ips.map((ip) => ({ ip })) };
  const object: Stored<Ingress> = {
    ...ingress,
    metadata: { ...ingress.metadata, annotations },
    status: { loadBalancer },
  };
  return { kind: 'updateStatus', resource: ingresses.resource, object, alsoAnnotations: true };
}
