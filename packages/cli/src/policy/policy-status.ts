import { type PolicyStatusReport, policyNodeText, policyStatusPath } from '@berth/api/network-policy';
import type { ApiClient } from '../client/api-client.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** `berth network policies`. */
export async function showPolicyStatus(
  client: ApiClient,
  terminal: Terminal,
  { namespace, output }: { readonly namespace?: string; readonly output?: string },
): Promise<number> {
  const report = await client.json<PolicyStatusReport>({ path: policyStatusPath, query: { namespace } });
  for (const line of output === 'json' ? [JSON.stringify(report, null, 2)] : statusLines(report)) terminal.line(line);
  return 0;
}

function statusLines({ denied, mode, nodes, overLimit = [], policyCount }: PolicyStatusReport): readonly string[] {
  const applied = nodes.filter(({ state }) => state === 'applied');
  const summary = [
    mode === 'enforce'
      ? 'Mode:      enforce'
      : 'Mode:      audit (denied traffic is counted but not dropped; to drop it: berth network set policies=enforce)',
    `Policies:  ${policyCount}, applied on ${applied.length} of ${nodes.length} nodes`,
    ...overLimit.map(({ message, policy }) => `Warning:   ${policy} isolates its pods and allows nothing: ${message}`),
    ...nodes
      .filter(({ problem, state }) => state !== 'applied' || problem)
      .map((node) => `Warning:   ${policyNodeText(node)}`),
    '',
  ];
  if (denied.length === 0) return [...summary, 'No traffic was denied in the last hour.'];
  const rows = denied.map((flow) => [
    flow.sourceName ?? flow.source,
    flow.destinationName ?? flow.destination,
    flow.port === 0 ? flow.protocol : `${flow.port}/${flow.protocol}`,
    flow.direction,
    String(flow.packets),
    `${flow.secondsAgo}s ago`,
  ]);
  return [...summary, ...formatTable([['SOURCE', 'DESTINATION', 'PORT', 'DENIED BY', 'PACKETS', 'LAST'], ...rows])];
}
