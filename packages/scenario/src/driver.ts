import type { ApiObject, Stored } from '@berth/api';
import type { Action } from './scenario.ts';

/** The resources that checks and drains need. A driver reports their objects, and may report others. */
export const observedResources: readonly string[] = [
  'namespaces',
  'services',
  'nodes',
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'replicasets.apps',
  'replicationcontrollers',
  'pods',
  'endpointslices.discovery.k8s.io',
  'poddisruptionbudgets.policy',
  'nodemaintenances.berth.dev',
];

/** What a driver has seen. */
export type Observation =
  | { readonly kind: 'put' | 'deleted'; readonly resource: string; readonly object: Stored<ApiObject> }
  /** The driver has powered these nodes off or on. Their pods count as unavailable before the cluster notices. */
  | { readonly kind: 'power'; readonly nodes: readonly string[]; readonly isOn: boolean }
  /** The scenario deletes this namespace, pod or Service on purpose. */
  | { readonly kind: 'removing'; readonly resource: string; readonly namespace: string; readonly name: string }
  | { readonly kind: 'quorum'; readonly hasLeader: boolean };

/** One line of the report: something that a step did. */
export interface StepEffect {
  /** `rejected` fails the scenario. */
  readonly kind: 'created' | 'changed' | 'unchanged' | 'deleted' | 'fault' | 'healed' | 'rejected';
  /** Such as `deployment/shop/web` or `zone eu-2 lost`. */
  readonly subject: string;
  readonly detail: string;
}

export interface Performed {
  readonly effects: readonly StepEffect[];
  /** Ends a lasting fault. Called at most once. */
  heal?(): Promise<void>;
}

/** A cluster that scenarios run on: a fork, the local cluster or a real one. */
export interface Driver {
  /** The cluster has settled when it is healthy and no measured figure has changed for this long. */
  readonly quietMs: number;
  /** Why this cluster cannot perform such an action, or undefined if it can. Asked before the first step. */
  unsupported(kind: Action['kind']): string | undefined;
  /** Whether chaos may choose this node. Default: every node. */
  isEligible?(nodeName: string): boolean;
  /** Whether an earlier action, such as a drain, is still in progress. */
  isBusy?(): boolean;
  /** Monotonic. */
  nowMs(): number;
  /** Lets time pass, until `isDone` holds if it is given. Rejects with `ScenarioAborted` to abort the scenario. */
  wait(limitMs: number, isDone?: () => boolean): Promise<void>;
  /** Reports the existing objects before it resolves, in the order of `observedResources`, and then every change. */
  observe(listener: (observation: Observation) => void): Promise<Disposable>;
  /**
   * Rejects with a `ScenarioError` if the action names something that does not exist. `forMs` is the time after which
   * the scenario will heal the fault; without it, the fault lasts until the end.
   */
  perform(action: Action, forMs?: number): Promise<Performed>;
}

/** Stops a scenario. Its faults are healed, and its report has the grade F. */
export class ScenarioAborted extends Error {}
