import type { Pod } from './v1/pod.ts';

/** What a node cannot read from a pod itself. */
export interface PodOrigin {
  readonly namespaceUid: string;
  /** The pod's controller and then the controller of that, as `Kind/name`. */
  readonly owners: readonly string[];
}

/** A pod as its node receives it. Servers before 0.3.0 send no origin. */
export type AssignedPod = Pod & { readonly origin?: PodOrigin | undefined };

/** A run of a container that has ended, and whose log a node still has. */
export interface EndedRun {
  /** The value of the parameter `run` of `pods/log`. */
  readonly id: string;
  readonly pod: string;
  readonly podUid: string;
  /** The labels of the pod, which include its revision. */
  readonly labels: Readonly<Record<string, string>>;
  readonly container: string;
  /** Whether it is the pod's default container. */
  readonly isDefault: boolean;
  readonly restartCount: number;
  /** Milliseconds since the Unix epoch. */
  readonly endedAtMs: number;
}

export interface EndedRunList {
  /** Oldest first. */
  readonly items: readonly EndedRun[];
  /** The number of older runs beyond the limit. */
  readonly omitted: number;
  /** The nodes whose runs are missing. */
  readonly unreachable: readonly { readonly node: string; readonly reason: string }[];
}

/** The container named by the default-container annotation, or else the first container. */
export function defaultContainerName({ metadata, spec }: Pod): string | undefined {
  const preferred = metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  return (spec.containers.find(({ name }) => name === preferred) ?? spec.containers[0])?.name;
}

/** The command that prints all output of a workload's pods, including those that are gone. */
export function logsCommand(
  kind: string,
  { name, namespace }: { readonly name?: string; readonly namespace?: string },
  selector?: string,
): string {
  const chosen = selector === undefined ? '' : ` -l ${selector}`;
  return `berth logs ${kind.toLowerCase()}/${name} -n ${namespace}${chosen} --all-pods --all-containers`;
}
