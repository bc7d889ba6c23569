import { type Pod, resources, type ServicePortReference } from '@berth/api';
import type { View } from '../controller.ts';
import { serviceNameLabel } from '../endpoints/slice-labels.ts';
import type { ProxyAccess } from './proxy-access.ts';
import { type RouteProblem, reachesAllPorts, servicePort } from './route-inputs.ts';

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
  if (serving.every(({ number }) => number === undefined))
    return serving.length > 0 || lacksNamedPort(view, namespace, name, declared.targetPort)
      ? {
          reason: 'WrongTargetPort',
          message: `has the targetPort ${declared.targetPort} for port ${port}, which none of its endpoints has; name a port of the containers`,
        }
      : { reason: 'NoEndpoints', message: 'has no ready endpoint; check its selector and the readiness of its pods' };
  const targets = serving.flatMap(({ number, podName = '' }) => {
    const pod = view.of(resources.pods).get(`${namespace}/${podName}`);
    return pod === undefined || number === undefined ? [] : { pod, number };
  });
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
