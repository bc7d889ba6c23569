// `@berth/api/network-policy`: network policies.
export { enforcedPolicies, policyExcesses } from '../network-policy/policy-budget.ts';
export { type ConnectionEnd, type PolicyConnection, policyVerdict } from '../network-policy/policy-evaluator.ts';
export { type PolicyPod, policyPodOf, proxyPeer, proxyPodOf } from '../network-policy/policy-pod.ts';
export {
  type AttemptOutcome,
  canReachPath,
  type PolicyStatusReport,
  policyStatusPath,
  type ReachReport,
  type ReportedEnd,
  type ReportedNode,
  type ReportedVerdict,
} from '../network-policy/policy-reports.ts';
export { type PolicyCluster, PolicyResolver } from '../network-policy/policy-resolver.ts';
export {
  type DeniedFlow,
  type NodePolicyState,
  type PolicyDirection,
  type PolicyMode,
  type PolicyPodEntry,
  type PolicySection,
  type PolicySectionEntry,
  type PortRange,
  policyDirections,
  policySection,
  policySectionText,
  type ResolvedPeer,
} from '../network-policy/policy-section.ts';
export { type ProxyPeers, selectedProxies } from '../network-policy/proxy-port-rules.ts';
export {
  attemptTexts,
  isTargetDenied,
  isTargetHidden,
  policyNodeText,
  reachResultText,
  reportedEndText,
  verdictTexts,
} from '../network-policy/reach-text.ts';
