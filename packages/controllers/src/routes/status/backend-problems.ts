import { type Pod, resources, type ServicePort, type ServicePortReference, type Stored } from '@berth/api';
import { sleepStateOf } from '@berth/api/autoscaling';
import { proxiesWithoutHolding } from '@berth/api/ingress';
import { targetPort } from '@berth/api/rollout';
import { stackServiceOf } from '@berth/api/stack';
import type { View } from '../../controller.ts';
import { serviceNameLabel } from '../../endpoints/slice-labels.ts';
import { type StoredWakeable, wakeablesBehind } from '../../wakeables.ts';
import type { ProxyAccess } from '../inputs/proxy-access.ts';
import { type RouteProblem, reachesAllPorts, servicePort } from '../inputs/route-inputs.ts';
import { isStoppedBackend } from './stopped-backends.ts';

/** Why the proxy gets no response from a port of a Service. Each message follows the name of the Service. */
export function backendProblem(
  view: Pick<View, 'of'>,
  access: ProxyAccess,
  { name, namespace, port }: ServicePortReference,
): RouteProblem | undefined {
  const listed = servicePort(view, `${namespace}/${name}`, port);
  const isUnlisted = 'reason' in listed && reachesAllPorts(view.of(resources.services).get(`${namespace}/${name}`));
  const declared: typeof listed = isUnlisted ? { port, targetPort: port } : listed;
  if ('reason' in declared) return { reason: declared.reason, message: `has no TCP port ${port}` };
  const serving = view
    .of(resources.endpointSlices)
    .labelled(namespace, { [serviceNameLabel]: name })
    .filter(({ addressType }) => addressType === 'IPv4')
    .flatMap(({ endpoints = [], ports = [] }) => {
      const number = isUnlisted ? port : ports.find((each) => (each.name ?? '') === (declared.name ?? ''))?.port;
      return endpoints
        .filter(({ conditions }) => conditions?.ready !== false || (conditions.serving && conditions.terminating))
        .map(({ targetRef }) => ({ number, podName: targetRef?.kind === 'Pod' ? targetRef.name : undefined }));
    });
  if (serving.every(({ number }) => number === undefined)) {
    if (serving.length > 0 || lacksNamedPort(view, namespace, name, declared.targetPort)) return missingPort(declared);
    const wakeables = wakeablesBehind(view, `${namespace}/${name}`);
    if (wakeables.length > 0) return wakeProblem(view, access, wakeables, declared, `${namespace}/${name}`);
    if (isStoppedBackend(view, namespace, name)) return undefined;
    const own = stackServiceOf(view.of(resources.services).get(`${namespace}/${name}`)?.spec.selector);
    return {
      reason: 'NoEndpoints',
      message:
        own === undefined
          ? 'has no ready endpoint; check its selector and the readiness of its pods'
          : `has no ready endpoint, because no replica of ${own.service} is healthy and listens on port ${declared.targetPort ?? port}`,
      emptyService: `${namespace}/${name}`,
    };
  }
  const targets = serving.flatMap(({ number, podName = '' }) => {
    const pod = view.of(resources.pods).get(`${namespace}/${podName}`);
    return pod === undefined || number === undefined ? [] : { pod, number };
  });
  return targetProblem(access, targets, declared);
}

function missingPort({ port, targetPort: target }: ServicePort): RouteProblem {
  const message = `has the targetPort ${target} for port ${port}, which none of its endpoints has; name a port of the containers`;
  return { reason: 'WrongTargetPort', message };
}

/** Requests wait for the pods, so the checks apply to those that the workloads will have. */
function wakeProblem(
  view: Pick<View, 'of'>,
  access: ProxyAccess,
  wakeables: readonly StoredWakeable[],
  declared: ServicePort,
  serviceKey: string,
): RouteProblem | undefined {
  const states = wakeables.map(sleepStateOf);
  const [failure] = states.every((state) => state.kind === 'failed') ? states : [];
  if (failure !== undefined)
    return {
      reason: 'NoEndpoints',
      message: `has no ready endpoint, and its workload cannot be woken: ${failure.message}`,
    };
  if (proxiesWithoutHolding(view.of(resources.nodes).list()).length > 0) {
    const message =
      'has no ready endpoint, and a proxy cannot hold its requests; upgrade the agents, and use an HAProxy with Lua';
    return { reason: 'AgentOutdated', message };
  }
  const targets = wakeables.flatMap(({ workload: { metadata, spec } }) => {
    const labels = spec.template.metadata?.labels ?? {};
    const podSpec = { containers: [], ...spec.template.spec, nodeName: 'any' };
    const pod: Stored<Pod> = { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, labels }, spec: podSpec };
    const number = targetPort(pod, declared, view.of(resources.services).get(serviceKey));
    return number === undefined ? [] : { pod, number };
  });
  return targets.length === 0 ? missingPort(declared) : targetProblem(access, targets, declared);
}

function targetProblem(
  access: ProxyAccess,
  targets: readonly { readonly pod: Pod; readonly number: number }[],
  declared: ServicePort,
): RouteProblem | undefined {
  for (const { number, pod } of targets) {
    const problem = access.problemOf(pod, number);
    if (problem !== undefined) return problem;
  }
  if (targets.length === 0 || !targets.every(({ number, pod }) => declaresOtherPorts(pod, number))) return undefined;
  const message = `has the targetPort ${declared.targetPort}, but its pods declare only other ports; correct it, or add it as a containerPort`;
  return { reason: 'WrongTargetPort', message, isUncertain: true };
}

function portsOf({ spec }: Pod) {
  return [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ ports = [] }) => ports);
}

/** A container can listen on a port that it does not declare. */
function declaresOtherPorts(pod: Pod, number: number): boolean {
  return (
    pod.spec.containers.every(({ ports = [] }) => ports.length > 0) &&
    portsOf(pod).every(({ containerPort }) => containerPort !== number)
  );
}

/** Such pods are in no EndpointSlice if the Service has no other port. */
function lacksNamedPort(view: Pick<View, 'of'>, namespace: string, name: string, targetPort: unknown): boolean {
  const { selector = {} } = view.of(resources.services).get(`${namespace}/${name}`)?.spec ?? {};
  if (typeof targetPort !== 'string' || Object.keys(selector).length === 0) return false;
  const pods = view.of(resources.pods).labelled(namespace, selector);
  return pods.length > 0 && pods.flatMap(portsOf).every((port) => port.name !== targetPort);
}
