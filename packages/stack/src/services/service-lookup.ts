import type { Container, Pod, PodTemplateSpec } from '@berth/api';
import { runningDatabases } from '@berth/api/databases';
import { isPodReady } from '@berth/api/health';
import { objectName, type StoredDatabase, storedDatabase, templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';

/** What the name of a service stands for in the cluster. */
export interface ResolvedService {
  /** For a service that shares the network of another one, that one. */
  readonly live: LiveService;
  /** The pod template of the revision that serves. */
  readonly template: PodTemplateSpec;
  readonly container: Container;
  /** The pods in which the container runs, by address, as DNS numbers them. */
  readonly replicas: readonly Pod[];
  /** The first of these that serves or, if none does, that runs. */
  readonly replica: Pod | undefined;
}

/** Includes the services that share the pod of another one. */
export function serviceNames(services: ReadonlyMap<string, LiveService>): readonly string[] {
  return [...services.values()].flatMap((each) => servingTemplate(each).spec?.containers ?? []).map(({ name }) => name);
}

export function servingTemplate({ serving, workload }: LiveService): PodTemplateSpec {
  return serving?.template ?? templateOf(workload);
}

/** Throws an error that lists the services if there is none with this name. */
export function resolveService(
  context: Pick<DeployContext, 'namespace' | 'stack'>,
  services: ReadonlyMap<string, LiveService>,
  name: string,
): ResolvedService {
  for (const live of services.values()) {
    const template = servingTemplate(live);
    const container = template.spec?.containers.find((each) => each.name === objectName(name));
    if (container === undefined) continue;
    const replicas = live.allPods.filter((pod) => runs(pod, container)).sort(byAddress);
    const serving = replicas.filter((pod) => live.serving?.pods.includes(pod));
    return { live, template, container, replicas, replica: serving.find(isPodReady) ?? serving[0] ?? replicas[0] };
  }
  throw missingService(context, serviceNames(services), name);
}

export function missingStack({ namespace, stack }: Pick<DeployContext, 'namespace' | 'stack'>): Error {
  return new Error(`there is no stack ${stack} in the namespace ${namespace}; \`berth stack ls\` lists the stacks`);
}

/** The error for a name that is not among those of the deployed services. */
export function missingService(
  { namespace, stack }: Pick<DeployContext, 'namespace' | 'stack'>,
  deployed: readonly string[],
  name: string | undefined,
): Error {
  if (deployed.length === 0) return missingStack({ namespace, stack });
  return new Error(
    `the stack ${stack} has no service ${name}; it has ${deployed.join(', ')}. A deploy starts a service with \`profiles\` only with --profile, and otherwise stores it for \`berth stack run\``,
  );
}

function runs({ metadata, status }: Pod, container: Container): boolean {
  const state = status?.containerStatuses?.find(({ name }) => name === container.name)?.state;
  return metadata.deletionTimestamp === undefined && state?.running !== undefined;
}

function byAddress(one: Pod, other: Pod): number {
  return (one.status?.podIP ?? '').localeCompare(other.status?.podIP ?? '', 'en', { numeric: true });
}

/** The database that the service runs on a volume or a path of its node. */
export function databaseOf(service: LiveService): StoredDatabase | undefined {
  return storedDatabase(servingTemplate(service), service.allPods.flatMap(runningDatabases));
}
