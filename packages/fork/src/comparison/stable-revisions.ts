import { type Deployment, deepEqual, type Pod, resources, type Service, type ServicePort } from '@berth/api';
import { selectsWorkload } from '@berth/api/autoscaling';
import { hasAutoRollback, targetPort } from '@berth/api/rollout';
import { ProxyAccess, type RequestOutcome } from '@berth/controllers';
import { objectKey } from '@berth/registry';
import { type ClusterState, hasRun, idOf, specOf } from './cluster-state.ts';
import type { Comparison } from './comparison.ts';
import { addressOf, keyOf, type RoutePair, servicesOf } from './served-routes.ts';
import { isHeadless } from './service-access.ts';

/**
 * In a fork, a release succeeds. With canary steps or automatic rollback, the stable revision serves until then and after
 * a failure, so the new Services and routes must reach it as the earlier ones did. A stack deploy ensures that itself.
 */
export function compareStableRevisions(comparison: Comparison, routes: RoutePair): void {
  const { after, before, changes } = comparison;
  for (const { id, namespace, object, template } of after.workloads.values()) {
    const stable = before.workloads.get(id);
    if (stable === undefined || !hasRun(stable) || changes.deployed.has(id) || !hasAutoRollback(object as Deployment))
      continue;
    for (const service of changes.concerns(namespace) ? after.of(resources.services).list(namespace) : []) {
      if (deepEqual(before.of(resources.services).get(objectKey(service.metadata))?.spec, service.spec)) continue;
      for (const port of service.spec.ports ?? []) {
        const kept = reachedPort(template, service, port);
        if (kept === undefined || kept === targetPort(template, port)) continue;
        const message = `${id} does not declare the targetPort ${port.targetPort} of ${idOf('Service', service.metadata)}, so it keeps port ${kept}`;
        comparison.add('routesServed', { id: `kept:${id}:${kept}`, subject: id, message, severity: 'warning' });
      }
    }
    if (deepEqual(specOf(object).template, specOf(stable.object).template)) continue;
    const [loss] = [...serviceLosses(comparison, stable.template), ...routeLosses(comparison, routes, stable.template)];
    if (loss !== undefined)
      comparison.add('routesServed', {
        ...{ id: `stable:${id}`, subject: id, severity: 'failure' },
        message: `the stable revision of ${id} serves during the rollout and after a rollback, but ${loss}`,
        advice: 'first release a revision that works with both forms, and then change the Service or route',
      });
  }
}

function reachedPort(pod: Pod, service: Service | undefined, port: ServicePort | undefined): number | undefined {
  if (service === undefined || service.metadata.namespace !== pod.metadata.namespace) return undefined;
  return port && selectsWorkload(service, { spec: { template: pod } }) ? targetPort(pod, port, service) : undefined;
}

/** Other checks report the Services and ports that are removed. */
function* serviceLosses({ after, before }: Comparison, pod: Pod): Generator<string> {
  for (const old of before.of(resources.services).list(pod.metadata.namespace)) {
    const service = after.of(resources.services).get(objectKey(old.metadata));
    for (const port of old.spec.ports ?? []) {
      const kept = service?.spec.ports?.find((each) => each.port === port.port && each.protocol === port.protocol);
      const [was, is] = [reachedPort(pod, old, port), reachedPort(pod, service, kept)];
      if (kept === undefined || was === undefined || was === is || (is !== undefined && isHeadless(old))) continue;
      const effect = is === undefined ? 'no longer reaches it' : `leads to its port ${is} instead of ${was}`;
      yield `port ${port.port} of ${idOf('Service', old.metadata)} ${effect}`;
    }
  }
}

function* routeLosses({ after, before }: Comparison, routes: RoutePair, pod: Pod): Generator<string> {
  const portsOf = (state: ClusterState, outcome: RequestOutcome): readonly number[] =>
    servicesOf(outcome).flatMap((target) => {
      const service = state.of(resources.services).get(keyOf(target));
      return (
        reachedPort(
          pod,
          service,
          service?.spec.ports?.find(({ port }) => port === target.port),
        ) ?? []
      );
    });
  const rewritingOf = ({ filters = [] }: RequestOutcome) => filters.filter(({ type }) => /Path|Prefix/.test(type));
  const access = new ProxyAccess(routes.after.view);
  for (const { outcome: old, request } of routes.before.followed) {
    const [port] = old.failure === undefined ? portsOf(before, old) : [];
    if (port === undefined) continue;
    const now = routes.after.outcomes.of(request);
    if (now.failure !== undefined || now.targets.length === 0) continue;
    const route = `the route ${addressOf(request)}`;
    const denial = access.problemOf({ ...pod, spec: { ...pod.spec, nodeName: 'any' } }, port);
    if (!portsOf(after, now).includes(port)) yield `${route} no longer leads to its port ${port}`;
    else if (!deepEqual(rewritingOf(old), rewritingOf(now))) yield `${route} rewrites its paths in another way`;
    else if (denial && !denial.isUncertain) yield `network policies keep ${route} from its port ${port}`;
  }
}
