// The user of a stack has no pod template to correct, so its problems name the stack's own commands.

import type { ApiObject } from '../kind/api-object.ts';
import type { Kind } from '../kind/kind.ts';
import * as resources from '../resources.ts';
import { type StackServiceName, stackLabel, stackServiceOf } from '../stack/stack-names.ts';
import { type HealthProblem, healthProblem, type ListObjects, type ProblemCode } from './health-problem.ts';

const kinds: readonly Kind[] = [resources.daemonSets, resources.deployments, resources.ingresses];

function standbyRemedyOf(code: ProblemCode, stack: string, namespace?: string): string | undefined {
  const protect = (flags = ''): string =>
    `"berth stack protect ${stack}${namespace === stack ? '' : ` -n ${namespace}`}${flags}"`;
  const remedies: Partial<Record<ProblemCode, string>> = {
    StandbyStale: `Repair the cause in the message. If refreshes take too long for an interval that you have set, run ${protect(' --interval auto')}, and remove any berth.dev/standby-interval from the volume's labels.`,
    StandbyInconsistent: `Repair the cause in the message. If the pause is too short, run ${protect(' --pause 30s')}, and remove any berth.dev/standby-pause from the volume's labels.`,
    StandbyIncomplete: `Run ${protect()}, which gives every volume a standby copy and names what prevents one.`,
  };
  return remedies[code];
}

export function stackRemedyOf(
  code: ProblemCode,
  { service, stack }: StackServiceName,
  namespace?: string,
): string | undefined {
  const command = (words: string): string => `"berth stack ${words}${namespace === stack ? '' : ` -n ${namespace}`}"`;
  const look = `${command(`logs ${stack} ${service}`)} and ${command(`ps ${stack}`)}`;
  const cause = `Remove the cause in the message. ${look} show the service.`;
  const correction = `Deploy a correction, or run ${command(`rollback ${stack}`)}.`;
  const remedies: Partial<Record<ProblemCode, string>> = {
    WorkloadUnavailable: cause,
    WakeFailed: cause,
    RouteDegraded: cause,
    ContainerFailing: `Run ${look}.`,
    ContainerKilled: `Remove the cause in the message, with the help of ${command(`logs ${stack} ${service}`)}. With "x-berth-restart-unhealthy: false", a failing health check restarts nothing.`,
    ContainerUnhealthy: `Run ${command(`logs ${stack} ${service}`)}. If the service is only slow, raise healthcheck.timeout. If it hangs, run ${command(`restart ${stack} ${service}`)}.`,
    PodNotReady: `Run ${look}.`,
    PodNodeLost: `Bring the node back. If it does not return, ${command(`ps ${stack}`)} shows what the stack needs, such as a failover.`,
    RequestsFailing: `Run ${command(`requests ${stack} --status 5xx`)} and ${command(`logs ${stack} ${service}`)}, and check the services that it depends on.`,
    RolloutStalled: correction,
    RolledBack: correction,
  };
  return remedies[code];
}

/** Replaces the general action of each problem of a stack's service. The hints that precede it stay. */
export function withStackRemedies(problems: readonly HealthProblem[], list: ListObjects): readonly HealthProblem[] {
  if (problems.length === 0) return problems;
  const objects = kinds.flatMap((kind) => list(kind).map((object: ApiObject) => ({ kind: kind.kind, object })));
  const services = new Map(
    objects.map(({ kind, object: { metadata } }) => [
      `${kind} ${metadata.namespace}/${metadata.name}`,
      stackServiceOf(metadata.labels),
    ]),
  );
  const stacks = new Map(
    list(resources.persistentVolumeClaims).map(({ metadata }) => [
      `PersistentVolumeClaim ${metadata.namespace}/${metadata.name}`,
      metadata.labels?.[stackLabel],
    ]),
  );
  return problems.map((problem) => {
    const { action, pod, source, subject } = problem;
    const code = problem.code as ProblemCode;
    const key = `${subject.kind} ${subject.namespace}/${subject.name}`;
    const [service, stack] = [services.get(key), stacks.get(key)];
    const remedy = service
      ? stackRemedyOf(code, service, subject.namespace)
      : stack && standbyRemedyOf(code, stack, subject.namespace);
    if (!remedy || source !== undefined) return problem;
    const general = healthProblem(code, subject, '').action.replaceAll('NAME', () => `${pod} -n ${subject.namespace}`);
    return action.endsWith(general) ? { ...problem, action: action.slice(0, -general.length) + remedy } : problem;
  });
}
