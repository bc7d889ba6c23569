import {
  type ApiObject,
  deepEqual,
  networkSettings,
  networkSettingsKey,
  type RouteSource,
  type RouteTarget,
  resources,
  type ServicePortReference,
  type Stored,
} from '@berth/api';
import { type GatewayRoute, gatewayResources, ingressClassAnnotation } from '@berth/api/ingress';
import { missingReference, type RequestOutcome } from '@berth/controllers';
import { objectKey } from '@berth/registry';
import { nearestNames } from '@berth/scenario';
import type { ObjectView } from '../model/route-stand-ins.ts';
import { idOf } from './cluster-state.ts';
import { type Comparison, emptyServiceOf, listed, type Problem } from './comparison.ts';
import {
  addressOf,
  type FollowedRequest,
  keyOf,
  type RoutePair,
  requestsMax,
  routeResources,
  type ServedRoutes,
  servicesOf,
} from './served-routes.ts';
import { withheldParents } from './withheld-gateways.ts';

const notListable = 'which you may not list, so the plan cannot tell whether it exists';
const sourceId = (source: RouteSource | undefined): string => (source === undefined ? '' : idOf(source.kind, source));

/** Each request that reached a ready pod must still do so, and each new one must. */
export function compareRoutes(comparison: Comparison, routes: RoutePair): void {
  const { after, before } = routes;
  const explained = new Set<string>();
  const add = (problem: Problem): void => {
    explained.add(problem.subject);
    comparison.add('routesServed', problem);
  };
  const removed = new Map<string, Set<string>>();
  for (const followed of before.followed) {
    const change = changeOf(comparison, routes, followed);
    const subject = sourceId(followed.outcome.source);
    if (change.isRemoved) removed.set(subject, (removed.get(subject) ?? new Set()).add(addressOf(followed.request)));
    for (const problem of change.problems) add(problem);
  }
  for (const [subject, addresses] of removed)
    comparison.effects.push({
      kind: 'deleted',
      subject: `route ${listed(addresses)}`,
      detail: `no longer served by ${subject}`,
    });
  for (const { outcome, request } of after.followed) {
    if (outcome.failure === undefined) continue;
    const [address, subject, earlier] = [addressOf(request), sourceId(request.source), before.outcomes.of(request)];
    const cause = causeOf(comparison, after, outcome, subject);
    const isOld = earlier.failure !== undefined && sourceId(earlier.source) === sourceId(outcome.source);
    if (isUnknown(comparison, cause)) continue;
    const message = `the route ${address} of ${subject} ${isOld ? 'is not' : 'will not be'} served: ${cause}`;
    add({
      id: `route:${address}`,
      subject,
      message,
      severity: isOld ? 'existing' : 'failure',
      ...emptyServiceOf(outcome.failure),
    });
  }
  for (const resource of routeResources)
    for (const object of comparison.after.of(resource).list()) compareObject(comparison, routes, object, explained);
  noteLimits(comparison, routes);
}

function changeOf(
  comparison: Comparison,
  routes: RoutePair,
  { outcome: old, request }: FollowedRequest,
): { readonly problems: readonly Problem[]; readonly isRemoved?: true } {
  if (old.failure !== undefined) return { problems: [] };
  const now = routes.after.outcomes.of(request);
  const [address, subject] = [addressOf(request), sourceId(old.source)];
  const route = `the route ${address} of ${subject}`;
  const problem = (severity: Problem['severity'], aspect: string, message: string): Problem => ({
    ...{ id: `${aspect}:${address}`, subject },
    ...{ message, severity },
  });
  const isReplaced = sourceId(now.source) !== subject || !deepEqual(now.rule?.path, old.rule?.path);
  const isDiverted =
    isReplaced &&
    old.targets.length > 0 &&
    !now.targets.some((each) => old.targets.some((was) => isSameBackend(each, was)));
  if ((isDiverted || (isReplaced && now.failure !== undefined)) && isRemovedOnPurpose(comparison, old)) {
    const remaining = remainingWorkloads(comparison, old);
    const left = remaining.find((id) => !routes.after.published.has(id));
    const isNamed = comparison.changes.deleted.has(subject);
    const problems =
      left !== undefined
        ? [
            problem(
              isNamed ? 'warning' : 'failure',
              'route',
              `${route} is deleted, and no other route leads to ${left}, which remains`,
            ),
          ]
        : remaining.length > 0 && !isNamed && now.failure !== undefined
          ? [problem('warning', 'route', `${route} is deleted, although ${listed(remaining)} remains`)]
          : [];
    return { isRemoved: true, problems };
  }
  if (now.failure !== undefined) {
    const cause = causeOf(comparison, routes.after, now, subject);
    if (isUnknown(comparison, cause)) return { problems: [] };
    const loss = now.failure.stage === 'https' ? 'loses HTTPS' : 'is no longer served';
    return {
      problems: [{ ...problem('failure', 'route', `${route} ${loss}: ${cause}`), ...emptyServiceOf(now.failure) }],
    };
  }
  const isConditional = (old.rule?.headers ?? old.rule?.query ?? old.rule?.method) !== undefined;
  // A rule that becomes a redirect, or is widened, has not gone to another application.
  const isTaken = isDiverted && !isConditional && (now.targets.length > 0 || sourceId(now.source) !== subject);
  const [backend] = servicesOf(now);
  const taker = `the rule ${now.rule?.path.value} of ${sourceId(now.source)}${backend ? `, for service/${keyOf(backend)}` : ''}`;
  const lost = old.protections.filter((each) => now.targets.length > 0 && !now.protections.includes(each));
  const gained = now.protections.filter((each) => old.targets.length > 0 && !old.protections.includes(each));
  if (gained.length > 0)
    comparison.notes.add(`the new ${gained.join(' and ')} of ${route} may keep present clients out`);
  const problems = [
    isTaken && problem('failure', 'route', `${route} is taken over by ${taker}`),
    now.certificateProblem !== undefined &&
      old.certificateProblem === undefined &&
      problem('failure', 'route', `clients of ${route} will reject its certificate: ${now.certificateProblem}`),
    lost.length > 0 && problem('warning', 'protection', `${route} loses its ${lost.join(' and its ')}`),
    changesProtocol(comparison, old, now) &&
      problem(
        'warning',
        'protocol',
        `${route} switches TLS to its pods on or off, but the pods and their port stay the same`,
      ),
  ];
  return { problems: problems.filter((each) => each !== false) };
}

function isSameBackend(left: RouteTarget, right: RouteTarget): boolean {
  return left.service && right.service
    ? keyOf(left.service) === keyOf(right.service)
    : deepEqual(left.external, right.external);
}

function changesProtocol({ after, before }: Comparison, old: RequestOutcome, now: RequestOutcome): boolean {
  return now.targets.some(({ service, tls }) => {
    const earlier = old.targets.find((each) => deepEqual(each.service, service));
    if (service === undefined || earlier === undefined || (tls === undefined) === (earlier.tls === undefined))
      return false;
    const [was, is] = [before, after].map((state) => {
      const { ports, selector = {} } = state.of(resources.services).get(keyOf(service))?.spec ?? {};
      const pods = state.of(resources.pods).labelled(service.namespace, selector);
      return [ports?.map(({ targetPort }) => targetPort), pods.map(({ metadata }) => metadata.uid)];
    });
    return deepEqual(was, is);
  });
}

/** A step has deleted the object of the route or its namespace, or the route goes together with its Services. */
function isRemovedOnPurpose({ after, changes: { deleted } }: Comparison, old: RequestOutcome): boolean {
  if (deleted.has(sourceId(old.source)) || deleted.has(`namespace/${old.source?.namespace}`)) return true;
  const isGone = (service: ServicePortReference): boolean =>
    after.of(resources.services).get(keyOf(service)) === undefined;
  return servicesOf(old).length > 0 && servicesOf(old).every(isGone);
}

/** The IDs of the workloads behind a removed route that keep their pods. */
function remainingWorkloads({ after, before }: Comparison, old: RequestOutcome): readonly string[] {
  return servicesOf(old)
    .flatMap((service) => before.workloadsBehind(before.of(resources.services).get(keyOf(service))))
    .flatMap(({ id }) => (after.workloads.get(id)?.isIdle === false ? id : []));
}

function causeOf(
  comparison: Comparison,
  routes: ServedRoutes,
  { failure, source }: RequestOutcome,
  subject: string,
): string {
  if (failure?.stage === 'backend') return failure.message;
  const id = failure?.stage === 'refused' ? sourceId(source) : subject;
  const object = routeResources
    .flatMap((resource) => comparison.after.of(resource).get(id.slice(id.indexOf('/') + 1)) ?? [])
    .find(({ kind, metadata }) => idOf(kind, metadata) === id);
  const faults =
    object !== undefined && !routes.findings.has(id)
      ? [unservedCause(comparison, routes.view, object).text]
      : routes.faultsOf(id);
  return faults.length === 0 ? (failure?.message ?? '') : faults.slice(0, 2).join('; ');
}

/** Whether the cause may be an object that the user may not list. That is recorded. */
function isUnknown({ after: { withheld }, notJudged }: Comparison, cause: string): boolean {
  const { type, ...reference } = missingReference(cause) ?? {};
  const isHidden =
    (/Entrance/.test(cause) && withheld.has(resources.entrances.resource)) ||
    ((type === 'middleware' || type === 'authServer') && withheld.has(resources.services.resource, 'kube-system')) ||
    (type === 'service' &&
      'key' in reference &&
      withheld.has(resources.services.resource, reference.key.split('/')[0]));
  if (isHidden) notJudged.add('routes that depend on objects that you may not list');
  return isHidden;
}

/** Why the built-in ingress ignores an object. `isForeign`: another controller may serve it. */
function unservedCause(
  { after }: Comparison,
  view: ObjectView,
  object: Stored<ApiObject>,
): { readonly text: string; readonly isForeign: boolean } {
  if (object.kind !== 'Ingress') {
    const parents = ((object as Stored<GatewayRoute>).spec?.parentRefs ?? []).map(
      ({ kind = 'Gateway', name, namespace = object.metadata.namespace }) => ({ kind, key: `${namespace}/${name}` }),
    );
    const hidden = withheldParents(after, object as Stored<GatewayRoute>);
    if (hidden.length > 0)
      return { text: `it moves to the Gateway ${listed(hidden)}, ${notListable}`, isForeign: true };
    const isForeign = parents.some(
      ({ key, kind }) => kind !== 'Gateway' || view.of(gatewayResources.gateways).get(key),
    );
    const text = `its parent ${listed(parents.map(({ key }) => key))} ${isForeign ? 'is no Gateway of Berth' : 'does not exist'}`;
    return { text, isForeign };
  }
  const { metadata, spec } =
    view.of(resources.ingresses).get(`${object.metadata.namespace}/${object.metadata.name}`) ?? {};
  const name = spec?.ingressClassName ?? metadata?.annotations?.[ingressClassAnnotation];
  const known = view
    .of(resources.ingressClasses)
    .list()
    .map((each) => each.metadata.name);
  const { ingress: mode } = networkSettings(view.of(resources.configMaps).get(networkSettingsKey));
  if (mode === 'off') return { text: 'the built-in ingress is off', isForeign: true };
  if (name === undefined)
    return { text: 'it names no ingress class, and no class of Berth is the default', isForeign: true };
  if (!known.includes(name) && after.withheld.has(resources.ingressClasses.resource))
    return { text: `it moves to the ingress class ${name}, ${notListable}`, isForeign: true };
  return known.includes(name)
    ? { text: `its ingress class ${name} belongs to another controller`, isForeign: true }
    : { text: `its ingress class ${name} does not exist${nearestNames(name, known)}`, isForeign: false };
}

/** The problems of an object that no single request shows, such as a rule that is left out of the table. */
function compareObject(
  comparison: Comparison,
  { after, before }: RoutePair,
  object: Stored<ApiObject>,
  explained: ReadonlySet<string>,
): void {
  const subject = idOf(object.kind, object.metadata);
  const add = (severity: Problem['severity'], message: string, aspect = 'route'): void =>
    comparison.add('routesServed', { id: `${aspect}:${subject}`, subject, message, severity });
  const [old, now] = [before.findings.get(subject), after.findings.get(subject)];
  if (
    explained.has(subject) &&
    comparison.findings.some((each) => each.subject === subject && each.severity === 'failure')
  )
    return;
  if (now === undefined) {
    const isIngress = object.kind === 'Ingress';
    if (!isIngress && withheldParents(comparison.after, object as Stored<GatewayRoute>).length > 0) return;
    const { isForeign, text } = unservedCause(comparison, after.view, object);
    const isHidden = isIngress && comparison.after.withheld.has(resources.ingressClasses.resource);
    const earlier = routeResources
      .map((each) => comparison.before.of(each).get(objectKey(object.metadata)))
      .find((each) => each?.metadata.uid === object.metadata.uid);
    // Another controller, or a Gateway that the user may not list, may have served it.
    const isOld =
      old === undefined && earlier !== undefined && !unservedCause(comparison, before.view, earlier).isForeign;
    if (isForeign || isHidden) comparison.notJudged.add('routes of other controllers');
    else add(isOld ? 'existing' : 'failure', `${subject} is not served: ${text}`);
    return;
  }
  const known = new Set([old?.errors, old?.failures, old?.warnings].flat());
  const faults = after.faultsOf(subject).filter((text) => !isUnknown(comparison, text));
  const fresh = now.warnings.filter((text) => !known.has(text) && !after.faultsOf(subject).includes(text));
  const [held, rejected] = [now.certificates.held, now.certificates.rejected].map((texts) =>
    fresh.find((text) => texts.includes(text)),
  );
  const fault = faults.find((text) => !known.has(text)) ?? (held === undefined ? rejected : undefined);
  if (fault !== undefined)
    add('failure', `${subject} will not be ${now.errors.length > 0 ? '' : 'fully '}served: ${fault}`);
  else if (held !== undefined) add('warning', `${subject} does not get its new certificate: ${held}`, 'certificate');
  else if (faults[0] !== undefined && !explained.has(subject))
    add('existing', `${subject} is not fully served: ${faults[0]}`);
  else for (const text of fresh.slice(0, 3)) comparison.notes.add(`${subject}: ${text}`);
}

function noteLimits(comparison: Comparison, { after, before }: RoutePair): void {
  const { changes, notJudged } = comparison;
  const secrets = [...after.unknownSecrets].filter((key) => changes.concerns(key.split('/')[0] ?? ''));
  if (secrets.length > 0)
    notJudged.add(`the names and dates of the certificates in ${listed(secrets)}, because the fork lacks their values`);
  if (after.followed.length > 0 && comparison.after.withheld.has(resources.ingresses.resource, 'kube-system'))
    notJudged.add('whether another namespace owns the host of a route');
  if (Math.max(before.followed.length, after.followed.length) >= requestsMax)
    comparison.reachLimit(`the rules of routes after the first ${requestsMax.toLocaleString('en-US')}`);
}
