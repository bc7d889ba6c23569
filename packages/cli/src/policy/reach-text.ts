import type {
  AttemptOutcome,
  PolicyDirection,
  ReachReport,
  ReportedEnd,
  ReportedNode,
  ReportedVerdict,
} from '@berth/api';

type Target = ReachReport['targets'][number];

/** Further endpoints of a Service are only counted. Denied ones come first. */
const targetsMax = 10;

const exemptions = {
  'same-pod': 'a pod can always reach itself',
  'own-node': 'a node can always reach its own pods',
  'node-dns': "a pod can always reach its node's DNS server",
} as const;

const outcomes: Readonly<Record<AttemptOutcome, string>> = {
  connected: 'connected',
  answered: 'received a response',
  refused: 'refused: nothing listens on that port',
  unreachable: 'the address is unreachable',
  timeout: 'no response within 3 s',
};

const nodeStates: Readonly<Record<ReportedNode['state'], string>> = {
  applied: 'has applied the current policies',
  behind: 'has not applied the current policies yet',
  outdated: 'does not enforce policies: upgrade its agent',
  unreachable: 'did not respond',
};

export function nodeText({ name, state, problem }: ReportedNode): string {
  return `${name} ${nodeStates[state]}${problem === undefined ? '' : ` (${problem})`}`;
}

/** A tried connection decides. UDP servers need not respond, so silence leaves the policies' verdict. */
export function isReachable({ attempt, protocol, targets }: ReachReport): boolean {
  if (attempt !== undefined && (protocol === 'TCP' || attempt.outcome !== 'timeout'))
    return attempt.outcome === 'connected' || attempt.outcome === 'answered';
  return targets.length > 0 && !targets.some(isDenied) && !targets.some(isHidden);
}

export function reachLines(report: ReachReport): readonly string[] {
  const { attempt, denied, nodes, protocol, service, source, targets } = report;
  const rows: (readonly [label: string, text: string])[] = [['Source', endText(source)]];
  if (service !== undefined) {
    const endpoints = `${targets.length} ready endpoint${targets.length === 1 ? '' : 's'}`;
    rows.push([
      'Service',
      `${service.name} (${service.address || 'headless'}), port ${service.port}/${protocol}, ${endpoints}`,
    ]);
  }
  const ordered = targets.toSorted((left, right) => Number(isDenied(right)) - Number(isDenied(left)));
  for (const { destination, egress, ingress, port } of ordered.slice(0, targetsMax)) {
    rows.push(['Destination', `${endText(destination)}, port ${port}/${protocol}`]);
    rows.push(...verdictRows('egress', egress), ...verdictRows('ingress', ingress));
    const [from, to] = [source.nodeName, destination.nodeName];
    if (from !== undefined && to !== undefined)
      rows.push(['  Path', from === to ? `within ${from}` : `from ${from} to ${to}`]);
  }
  if (targets.length > targetsMax)
    rows.push(['', `and ${targets.length - targetsMax} more endpoints; -o json lists all`]);
  for (const node of nodes) rows.push(['Node', nodeText(node)]);
  for (const { destination, direction, packets, secondsAgo } of denied.slice(0, targetsMax)) {
    const count = `${packets} packet${packets === 1 ? '' : 's'} to ${destination}`;
    rows.push([
      report.mode === 'audit' ? 'Counted' : 'Dropped',
      `${count} by ${direction} rules, the last ${secondsAgo} s ago`,
    ]);
  }
  if (attempt !== undefined) rows.push(['Tried', `${attempt.address}:${attempt.port}: ${outcomes[attempt.outcome]}`]);
  rows.push(['Result', resultText(report)]);
  return rows.map(([label, text]) => `${(label === '' ? '' : `${label}:`).padEnd(13)}${text}`);
}

function resultText({ mode, targets }: ReachReport): string {
  if (targets.length === 0) return 'not reachable: the Service has no ready endpoint';
  const count = targets.filter(isDenied).length;
  if (count === 0) return targets.some(isHidden) ? 'unknown: it depends on policies that you may not read' : 'allowed';
  const text = count === targets.length ? 'denied' : `denied for ${count} of ${targets.length} endpoints`;
  return mode === 'audit' ? `${text}, but not dropped, because policies are in audit mode` : text;
}

function verdictRows(direction: PolicyDirection, verdict: ReportedVerdict): readonly (readonly [string, string])[] {
  const [label, end] = direction === 'egress' ? ['  Egress', 'source'] : ['  Ingress', 'destination'];
  switch (verdict.kind) {
    case 'hidden':
      return [[label, `unknown: you may not read the ${end} or its policies`]];
    case 'not-isolated':
      return [[label, `allowed: no ${direction} policy selects the ${end}`]];
    case 'exempt':
      return [[label, `allowed: ${exemptions[verdict.reason]}`]];
    case 'allowed':
      return [[label, `allowed by ${verdict.policy}, spec.${direction}[${verdict.rule}]`]];
    case 'denied': {
      const { nearest, policies } = verdict;
      const denial = [label, `denied: the ${end} is isolated by ${policies.join(', ')}, and no rule matches`] as const;
      if (nearest === undefined) return [denial];
      const limits = [
        ...(nearest.peers ? [`${direction === 'egress' ? 'to' : 'from'} ${nearest.peers.join(' or ')}`] : []),
        ...(nearest.ports ? [`on ${nearest.ports.join(', ')}`] : []),
      ];
      const rule = `${nearest.policy}, spec.${direction}[${nearest.rule}]`;
      return [denial, ['', `the nearest rule (${rule}) allows only traffic ${limits.join(' ')}`]];
    }
  }
}

function endText({ address, name, nodeName }: ReportedEnd): string {
  if (name === undefined) return address;
  return `${name} (${address}${nodeName === undefined || name.startsWith('node ') ? '' : ` on ${nodeName}`})`;
}

function isDenied({ egress, ingress }: Target): boolean {
  return egress.kind === 'denied' || ingress.kind === 'denied';
}

function isHidden({ egress, ingress }: Target): boolean {
  return egress.kind === 'hidden' || ingress.kind === 'hidden';
}
