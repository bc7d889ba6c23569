import { type Container, deepEqual, type Probe, resources } from '@berth/api';
import { targetPort } from '@berth/api/rollout';
import { containersOf } from '../model/pod-config.ts';
import { type ClusterState, hasRun, type Workload } from './cluster-state.ts';
import { listed, type Problem } from './comparison.ts';

// No program runs in a fork, so the ports on which pods listen are inferred: a program that is unchanged keeps them.

export interface PortDoubt extends Pick<Problem, 'severity'> {
  /** Follows `port N, but`. */
  readonly reason: string;
}

/** The ports that a container's probes connect to. */
export function probePorts(
  container: Container,
): readonly { readonly probe: string; readonly port: number | string }[] {
  return (['startup', 'readiness', 'liveness'] as const).flatMap((probe) => {
    const { grpc, httpGet, tcpSocket }: Probe = container[`${probe}Probe`] ?? {};
    const port = (httpGet?.host ?? tcpSocket?.host) ? undefined : (httpGet ?? tcpSocket ?? grpc)?.port;
    return port === undefined ? [] : { probe, port: /^\d+$/.test(String(port)) ? Number(port) : port };
  });
}

function declaredPorts({ template }: Workload): readonly number[] {
  return containersOf(template).flatMap(({ ports = [] }) => ports.map(({ containerPort }) => containerPort));
}

function usedPorts(state: ClusterState, workload: Workload): readonly number[] {
  const names = new Set<string | undefined>(workload.pods.map(({ metadata }) => metadata.name));
  const targeted = state
    .of(resources.endpointSlices)
    .list(workload.namespace)
    .filter(({ endpoints }) => endpoints?.some(({ targetRef }) => names.has(targetRef?.name)))
    .flatMap(({ ports = [] }) => ports.flatMap(({ port }) => port ?? []));
  const services = workload.isAsleep ? state.of(resources.services).list(workload.namespace) : [];
  const awaited = services
    .filter((service) => state.sleepingBehind(service).includes(workload))
    .flatMap((service) =>
      (service.spec.ports ?? []).flatMap((port) => targetPort(workload.template, port, service) ?? []),
    );
  const probed = containersOf(workload.template)
    .flatMap(probePorts)
    .map(({ port }) => port);
  return [...declaredPorts(workload), ...targeted, ...awaited, ...probed.filter((port) => typeof port === 'number')];
}

/** The port of another host, as in `db:5432`, does not count. */
function mentions(text: string, port: number): boolean {
  return new RegExp(`(?<![\\d.])(?<!(?<!localhos)[a-z]:)${port}(?!\\d|\\.\\d)`).test(text);
}

const imagesOf = ({ template }: Workload): readonly unknown[] => containersOf(template).map(({ image }) => image);

/** Why the pods of a workload probably do not listen on a port. `before` is the state without the steps. */
export function portDoubt(before: ClusterState, workload: Workload, port: number): PortDoubt | undefined {
  const { config, id } = workload;
  if (config.settings.some(({ text }) => mentions(text, port))) return undefined;
  const declared = declaredPorts(workload);
  const declaresOthers =
    !declared.includes(port) && workload.template.spec.containers.every(({ ports = [] }) => ports.length > 0);
  const byDeclaration = { reason: `${id} declares only port ${listed(declared.map(String))}` };
  const earlier = before.workloads.get(id);
  if (earlier === undefined || !hasRun(earlier))
    return declaresOthers ? { ...byDeclaration, severity: 'warning' } : undefined;
  const shape = (text: string): string => text.replaceAll(/\d+/g, '0');
  const moved = earlier.config.settings.find(
    (old) =>
      mentions(old.text, port) &&
      config.settings.some(({ name, text }) => name === old.name && shape(text) === shape(old.text)),
  );
  if (moved !== undefined)
    return {
      reason: `${moved.name || 'the command'} of ${id} now has another number in its place`,
      severity: 'failure',
    };
  const hasSameImages = deepEqual(imagesOf(earlier), imagesOf(workload));
  const isSameProgram = hasSameImages && deepEqual(earlier.config.settings, config.settings);
  const used = usedPorts(before, earlier);
  if (used.includes(port))
    return declaresOthers && !isSameProgram && declaredPorts(earlier).includes(port)
      ? { ...byDeclaration, severity: 'failure' }
      : undefined;
  if (!hasSameImages) return declaresOthers ? { ...byDeclaration, severity: 'warning' } : undefined;
  if (used.length === 0 || (declared.includes(port) && !isSameProgram)) return undefined;
  return { reason: `${id} has used only port ${listed(used.map(String))}, and keeps its image`, severity: 'failure' };
}
