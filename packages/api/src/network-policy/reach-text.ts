import type { AttemptOutcome, ReachReport, ReportedEnd, ReportedNode, ReportedVerdict } from './policy-reports.ts';
import type { PolicyDirection } from './policy-section.ts';

// The sentences with which the command and the dashboard explain a `ReachReport`.

type Target = ReachReport['targets'][number];

const exemptions = {
  'same-pod': 'a pod can always reach itself',
  'own-node': 'a node can always reach its own pods',
  'node-dns': "a pod can always reach its node's DNS server",
} as const;

export const attemptTexts: Readonly<Record<AttemptOutcome, string>> = {
  connected: 'connected',
  answered: 'received a response',
  refused: 'refused: nothing listens on that port',
  unreachable: 'the address is unreachable',
  timeout: 'no response within 3 s',
};

const nodeStates: Readonly<Record<ReportedNode['state'], string>> = {
  applied: 'has applied the current policies',
  behind: 'has not applied the current policies yet',
  unreachable: 'did not respond',
};

export function policyNodeText({ name, state, problem }: ReportedNode): string {
  return `${name} ${nodeStates[state]}${problem === undefined ? '' : ` (${problem})`}`;
}

/** The verdict, and for a denial the rule that comes closest to allowing the connection. */
export function verdictTexts(direction: PolicyDirection, verdict: ReportedVerdict): readonly string[] {
  const end = direction === 'egress' ? 'source' : 'destination';
  switch (verdict.kind) {
    case 'hidden':
      return [`unknown: you may not read the ${end} or its policies`];
    case 'not-isolated':
      return [`allowed: no ${direction} policy selects the ${end}`];
    case 'exempt':
      return [`allowed: ${exemptions[verdict.reason]}`];
    case 'allowed':
      return [`allowed by ${verdict.policy}, spec.${direction}[${verdict.rule}]`];
    case 'denied': {
      const { nearest, policies } = verdict;
      const denial = `denied: the ${end} is isolated by ${policies.join(', ')}, and no rule matches`;
      if (nearest === undefined) return [denial];
      const limits = [
        ...(nearest.peers ? [`${direction === 'egress' ? 'to' : 'from'} ${nearest.peers.join(' or ')}`] : []),
        ...(nearest.ports ? [`on ${nearest.ports.join(', ')}`] : []),
      ];
      const rule = `${nearest.policy}, spec.${direction}[${nearest.rule}]`;
      return [denial, `the nearest rule (${rule}) allows only traffic ${limits.join(' ')}`];
    }
  }
}

export function reachResultText({ mode, targets }: ReachReport): string {
  if (targets.length === 0) return 'not reachable: the Service has no ready endpoint';
  const count = targets.filter(isTargetDenied).length;
  if (count === 0)
    return targets.some(isTargetHidden) ? 'unknown: it depends on policies that you may not read' : 'allowed';
  const text = count === targets.length ? 'denied' : `denied for ${count} of ${targets.length} endpoints`;
  return mode === 'audit' ? `${text}, but not dropped, because policies are in audit mode` : text;
}

export function reportedEndText({ address, name, nodeName }: ReportedEnd): string {
  if (name === undefined) return address;
  return `${name} (${address}${nodeName === undefined || name.startsWith('node ') ? '' : ` on ${nodeName}`})`;
}

export function isTargetDenied({ egress, ingress }: Target): boolean {
  return egress.kind === 'denied' || ingress.kind === 'denied';
}

export function isTargetHidden({ egress, ingress }: Target): boolean {
  return egress.kind === 'hidden' || ingress.kind === 'hidden';
}
