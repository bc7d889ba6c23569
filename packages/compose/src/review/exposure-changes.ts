import type { ApiObject, Ingress, Service } from '@berth/api';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { recordedImageFacts } from '../convert/cluster-facts.ts';
import { objectName } from '../convert/object-parts.ts';
import type { Stack } from '../convert/stack.ts';
import { templateOf } from '../convert/workload-template.ts';
import type { Workload } from '../convert/workloads.ts';
import { objectsIn } from '../planning/stack-plan.ts';
import { serviceOf } from '../planning/stack-transition.ts';
import { isWorkload } from '../records/release-content.ts';

/** How a deploy changes what visitors can reach, and what it takes from the services. */
export interface ExposureChanges {
  /** The stack has no objects yet. */
  readonly isFirst: boolean;
  readonly removedHosts: readonly string[];
  /** Such as `port 3306 of db`. */
  readonly openedPorts: readonly string[];
  /** The services, mounts and values of variables that would go, such as `the mount /data of db`. */
  readonly losses: readonly string[];
}

/** Compares the deployed objects with the files alone, so it needs no build. `services` limits the deploy. */
export async function exposureChanges(
  context: DeployContext,
  stack: Stack,
  services: readonly string[],
): Promise<ExposureChanges> {
  const members = await stackMembers(context);
  const isWritten = (object: ApiObject): boolean => {
    const service = serviceOf(object) ?? '';
    return services.length > 0 ? services.map(objectName).includes(service) : !stack.inactive.has(service);
  };
  const after = [...objectsIn(stack).filter(isWritten), ...members.filter((each) => !isWritten(each))];
  const hosts = new Set(after.flatMap(hostsOf));
  const open = new Set(members.flatMap(portsOf));
  return {
    isFirst: members.length === 0,
    removedHosts: [...new Set(members.flatMap(hostsOf))].filter((host) => !hosts.has(host)),
    openedPorts: [...new Set(after.flatMap(portsOf))].filter((port) => !open.has(port)),
    losses: members.flatMap((each: ApiObject) => (isWorkload(each) ? lossesOf(each, after.filter(isWorkload)) : [])),
  };
}

function lossesOf(deployed: Workload, wanted: readonly Workload[]): readonly string[] {
  const containers = wanted.flatMap((each) => templateOf(each).spec?.containers ?? []);
  // The files alone do not show these mounts.
  const ofImages = [...recordedImageFacts(deployed).values()].flatMap(({ volumes }) => volumes);
  return (templateOf(deployed).spec?.containers ?? []).flatMap(({ env = [], name, volumeMounts = [] }) => {
    const next = containers.find((each) => each.name === name);
    if (next === undefined) return `the service ${name}`;
    const mounts = volumeMounts
      .map(({ mountPath }) => mountPath)
      .filter((path) => !ofImages.includes(path) && !next.volumeMounts?.some(({ mountPath }) => mountPath === path));
    const variables = env.filter(
      (own) => !next.env?.some((each) => each.name === own.name && (each.value ?? '') === (own.value ?? '')),
    );
    return [
      ...mounts.map((path) => `the mount ${path} of ${name}`),
      ...variables.map((each) => `the value of ${each.name} in ${name}`),
    ];
  });
}

export function hostsOf(object: ApiObject): readonly string[] {
  return object.kind === 'Ingress' ? ((object as Ingress).spec?.rules ?? []).flatMap(({ host }) => host ?? []) : [];
}

export function portsOf(object: ApiObject): readonly string[] {
  const entry = (port: string, protocol = 'TCP'): string =>
    `${port}${protocol === 'TCP' ? '' : `/${protocol.toLowerCase()}`} of ${serviceOf(object)}`;
  if (isWorkload(object))
    return (templateOf(object).spec?.containers ?? [])
      .flatMap(({ ports = [] }) => ports)
      .flatMap(({ hostIP, hostPort, protocol }) =>
        hostPort === undefined ? [] : [entry(`port ${hostIP ? `${hostIP}:` : ''}${hostPort}`, protocol)],
      );
  const { ports = [], type } = (object.kind === 'Service' && (object as Service).spec) || {};
  if (type === 'NodePort') return ports.map(({ port, protocol }) => entry(`a random port for ${port}`, protocol));
  return type === 'LoadBalancer' ? ports.map(({ port, protocol }) => entry(`port ${port}`, protocol)) : [];
}
