import type { PolicyVerdict } from './policy-evaluator.ts';
import type { DeniedFlow, PolicyMode } from './policy-section.ts';

export const canReachPath = '/berth/v1/network/can-reach';
export const policyStatusPath = '/berth/v1/network/policies';

/** An end of a connection. An address that belongs to an object that the user may not read has no name. */
export interface ReportedEnd {
  readonly address: string;
  /** For example `pod shop/web-0` or `node node-1`. */
  readonly name?: string;
  readonly nodeName?: string;
}

/** `hidden`: the user may not read the pod or the policies of its namespace. */
export type ReportedVerdict = PolicyVerdict | { readonly kind: 'hidden' };

export interface ReportedNode {
  readonly name: string;
  readonly state: 'applied' | 'behind' | 'unreachable';
  readonly problem?: string;
}

export type AttemptOutcome = 'connected' | 'answered' | 'refused' | 'unreachable' | 'timeout';

/** The response of `canReachPath`. */
export interface ReachReport {
  readonly mode: PolicyMode;
  readonly protocol: string;
  readonly source: ReportedEnd;
  /** The address is empty for a headless Service. */
  readonly service?: { readonly name: string; readonly address: string; readonly port: number };
  /** The destination, or the ready endpoints of the Service. */
  readonly targets: readonly {
    readonly destination: ReportedEnd;
    readonly port: number;
    readonly egress: ReportedVerdict;
    readonly ingress: ReportedVerdict;
  }[];
  readonly nodes: readonly ReportedNode[];
  readonly denied: readonly DeniedFlow[];
  /** Only in the response to a POST, which connects from the source pod. */
  readonly attempt?: { readonly address: string; readonly port: number; readonly outcome: AttemptOutcome };
}

/** The response of `policyStatusPath`. It covers the namespaces in which the user may list pods and policies. */
export interface PolicyStatusReport {
  readonly mode: PolicyMode;
  readonly policyCount: number;
  /** The policies, as `namespace/name`, that allow nothing because they are over a limit. Absent if there are none. */
  readonly overLimit?: readonly { readonly policy: string; readonly message: string }[];
  /** The nodes that run pods of namespaces with policies. */
  readonly nodes: readonly ReportedNode[];
  readonly denied: readonly (DeniedFlow & { readonly sourceName?: string; readonly destinationName?: string })[];
}
