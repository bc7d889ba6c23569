import { hostnameLabel, zoneLabel } from '@berth/api';
import { deviceFit } from './rule/filter/device-fit.ts';
import { gangDomain } from './rule/filter/gang-domain.ts';
import { interPodAffinity } from './rule/filter/inter-pod-affinity.ts';
import { nodeAffinity } from './rule/filter/node-affinity.ts';
import { nodePorts } from './rule/filter/node-ports.ts';
import { nodeResourcesFit } from './rule/filter/node-resources-fit.ts';
import { nodeUnschedulable } from './rule/filter/node-unschedulable.ts';
import { nodeVolumeLimits } from './rule/filter/node-volume-limits.ts';
import { podTopologySpread } from './rule/filter/pod-topology-spread.ts';
import { taintToleration } from './rule/filter/taint-toleration.ts';
import { volumeBinding } from './rule/filter/volume-binding.ts';
import { volumeGroupFit } from './rule/filter/volume-group-fit.ts';
import type { DefaultSpread, Filter, RuleBook, Score } from './rule/rule.ts';
import { balance } from './rule/score/balance.ts';
import { interPodPreference } from './rule/score/inter-pod-preference.ts';
import { pack } from './rule/score/pack.ts';
import { preferredNodeAffinity } from './rule/score/preferred-node-affinity.ts';
import { recentFailures } from './rule/score/recent-failures.ts';
import { spread } from './rule/score/spread.ts';
import { stranding } from './rule/score/stranding.ts';
import { toleratedTaints } from './rule/score/tolerated-taints.ts';
import { topologyBalance } from './rule/score/topology-balance.ts';

/** The rules for the pods with one `schedulerName`. */
export interface Profile {
  readonly schedulerName: string;
  readonly rules: RuleBook;
  /** Spread of pods that have an owner and no constraints of their own. */
  readonly defaultSpread: readonly DefaultSpread[];
}

/** How to choose among nodes that satisfy a pod's own preferences equally well. */
export type Strategy = 'pack' | 'spread' | 'balanced' | 'stranding';

/** In the order of Kubernetes. The first filter that rejects a node determines the reason. */
export const standardFilters: readonly Filter[] = [
  nodeUnschedulable,
  taintToleration,
  nodeAffinity,
  nodePorts,
  nodeResourcesFit,
  deviceFit,
  nodeVolumeLimits,
  volumeBinding,
  volumeGroupFit,
  podTopologySpread,
  interPodAffinity,
  gangDomain,
];

const preferenceScores: readonly { readonly rule: Score; readonly weight: number }[] = [
  // It must outweigh the spread, which prefers the very node that has lost the pods.
  { rule: recentFailures, weight: 100 },
  { rule: toleratedTaints, weight: 3 },
  { rule: preferredNodeAffinity, weight: 2 },
  { rule: topologyBalance, weight: 2 },
  { rule: interPodPreference, weight: 2 },
];

const strategies: Readonly<Record<Strategy, readonly { readonly rule: Score; readonly weight: number }[]>> = {
  pack: [{ rule: pack, weight: 1 }],
  spread: [{ rule: spread, weight: 1 }],
  stranding: [{ rule: stranding, weight: 1 }],
  balanced: [
    { rule: balance, weight: 1 },
    { rule: spread, weight: 1 },
  ],
};

/** Spreads the pods of an owner evenly over zones and, as far as the zones allow, over hosts. */
const standardSpread: readonly DefaultSpread[] = [
  { topologyKey: zoneLabel, maxSkew: 1 },
  { topologyKey: hostnameLabel, maxSkew: 3 },
];

export function profile(schedulerName: string, strategy: Strategy): Profile {
  return {
    schedulerName,
    rules: { filters: standardFilters, scores: [...preferenceScores, ...strategies[strategy]] },
    defaultSpread: standardSpread,
  };
}
