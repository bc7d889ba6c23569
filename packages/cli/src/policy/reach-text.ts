import {
  attemptTexts,
  isTargetDenied,
  isTargetHidden,
  type PolicyDirection,
  policyNodeText,
  type ReachReport,
  type ReportedVerdict,
  reachResultText,
  reportedEndText,
  verdictTexts,
} from '@berth/api/network-policy';

/** Further endpoints of a Service are only counted. Denied ones come first. */
const targetsMax = 10;

/** A tried connection decides. UDP servers need not respond, so silence leaves the policies' verdict. */
export function isReachable({ attempt, protocol, targets }: ReachReport): boolean {
  if (attempt !== undefined && (protocol === 'TCP' || attempt.outcome !== 'timeout'))
    return attempt.outcome === 'connected' || attempt.outcome === 'answered';
  return targets.length > 0 && !targets.some(isTargetDenied) && !targets.some(isTargetHidden);
}

export function reachLines(report: ReachReport): readonly string[] {
  const { attempt, denied, nodes, protocol, service, source, targets } = report;
  const rows: (readonly [label: string, text: string])[] = [['Source', reportedEndText(source)]];
  if (service !== undefined) {
    const endpoints = `${targets.length} ready endpoint${targets.length === 1 ? '' : 's'}`;
    rows.push([
      'Service',
      `${service.name} (${service.address || 'headless'}), port ${service.port}/${protocol}, ${endpoints}`,
    ]);
  }
  const ordered = targets.toSorted((left, right) => Number(isTargetDenied(right)) - Number(isTargetDenied(left)));
  for (const { destination, egress, ingress, port } of ordered.slice(0, targetsMax)) {
    rows.push(['Destination', `${reportedEndText(destination)}, port ${port}/${protocol}`]);
    rows.push(...verdictRows('egress', egress), ...verdictRows('ingress', ingress));
    const [from, to] = [source.nodeName, destination.nodeName];
    if (from !== undefined && to !== undefined)
      rows.push(['  Path', from === to ? `within ${from}` : `from ${from} to ${to}`]);
  }
  if (targets.length > targetsMax)
    rows.push(['', `and ${targets.length - targetsMax} more endpoints; -o json lists all`]);
  for (const node of nodes) rows.push(['Node', policyNodeText(node)]);
  for (const { destination, direction, packets, secondsAgo } of denied.slice(0, targetsMax)) {
    const count = `${packets} packet${packets === 1 ? '' : 's'} to ${destination}`;
    rows.push([
      report.mode === 'audit' ? 'Counted' : 'Dropped',
      `${count} by ${direction} rules, the last ${secondsAgo} s ago`,
    ]);
  }
  if (attempt !== undefined)
    rows.push(['Tried', `${attempt.address}:${attempt.port}: ${attemptTexts[attempt.outcome]}`]);
  rows.push(['Result', reachResultText(report)]);
  return rows.map(([label, text]) => `${(label === '' ? '' : `${label}:`).padEnd(13)}${text}`);
}

function verdictRows(direction: PolicyDirection, verdict: ReportedVerdict): readonly (readonly [string, string])[] {
  const label = direction === 'egress' ? '  Egress' : '  Ingress';
  return verdictTexts(direction, verdict).map((text, index) => [index === 0 ? label : '', text]);
}
