import { formatDuration, labelSelectorTerms, type NetworkPolicy, printLabelRequirements } from '@berth/api';
import { type PolicyStatusReport, policyNodeText, policyStatusPath } from '@berth/api/network-policy';
import { counted } from '@berth/scenario';
import type { ReactElement } from 'react';
import { emptyText, useListable } from '../cluster/listable.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';

export const policyKindId = 'networkpolicies.networking.k8s.io';

/** The policies, whether the nodes have applied them, and the traffic that they denied. */
export function PolicyList({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace } = useViewing();
  const policies = useListable<NetworkPolicy>(policyKindId, namespace);
  if (policies.items.length === 0)
    return (
      <Part title="Network policies">
        <p>{emptyText(policies, 'There are no policies, so every pod accepts and opens all connections.')}</p>
      </Part>
    );
  return (
    <Part title="Network policies">
      <DataTable label="Network policies" columns={['Policy', 'Pods', 'Ingress', 'Egress']} items={policies.items}>
        {({ metadata, spec }) => {
          const rulesText = (type: string, { length }: readonly unknown[] = []): string => {
            if (spec?.policyTypes?.includes(type) !== true) return 'not restricted';
            return length === 0 ? 'allows nothing' : counted(length, 'rule');
          };
          return (
            <tr key={metadata.uid}>
              <td>
                <ObjectLink kindId={policyKindId} metadata={metadata} routing={routing} />
              </td>
              <td className="name">
                {printLabelRequirements(labelSelectorTerms(spec?.podSelector ?? {})) || 'all pods'}
              </td>
              <td>{rulesText('Ingress', spec?.ingress)}</td>
              <td>{rulesText('Egress', spec?.egress)}</td>
            </tr>
          );
        }}
      </DataTable>
      {moment.kind === 'now' ? <Enforcement namespace={namespace} /> : null}
    </Part>
  );
}

/** The server asks every node that runs a pod of these namespaces, so the interval is long. */
const everyMs = 30_000;

function Enforcement({ namespace }: { readonly namespace: string | undefined }): ReactElement {
  const query = namespace === undefined ? '' : `?namespace=${encodeURIComponent(namespace)}`;
  const { problem, value } = useApiQuery<PolicyStatusReport>(`${policyStatusPath}${query}`, { everyMs });
  if (problem !== undefined) return <p role="alert">The state of the policies could not be read: {problem}</p>;
  if (value === undefined) return <p>Asking the nodes…</p>;
  const { denied, mode, nodes } = value;
  const behind = nodes.filter(({ state }) => state !== 'applied');
  const label = mode === 'audit' ? 'Audit mode' : 'Enforced';
  const flows = denied.map((flow, index) => ({ ...flow, index }));
  return (
    <>
      <p>
        <ConditionText health={mode === 'audit' || behind.length > 0 ? 'waiting' : 'good'} label={label} />
        {`: applied on ${nodes.length - behind.length} of ${counted(nodes.length, 'node')}. `}
        {mode === 'audit' ? 'Denied traffic is counted and delivered. ' : ''}
        {behind.slice(0, 3).map((node) => `${policyNodeText(node)}. `)}
        {denied.length === 0 ? 'No traffic was denied in the last hour.' : ''}
      </p>
      {denied.length === 0 ? null : (
        <>
          <h3>Denied in the last hour</h3>
          <DataTable
            label="Denied traffic"
            columns={['Source', 'Destination', 'Port', 'Denied by', 'Packets', 'Last']}
            items={flows}
            firstRows={10}
          >
            {(flow) => (
              <tr key={flow.index}>
                <td className="name">{flow.sourceName ?? flow.source}</td>
                <td className="name">{flow.destinationName ?? flow.destination}</td>
                <td>{`${flow.port}/${flow.protocol}`}</td>
                <td>{flow.direction}</td>
                <td>{flow.packets}</td>
                <td>{formatDuration(flow.secondsAgo * 1_000)} ago</td>
              </tr>
            )}
          </DataTable>
        </>
      )}
    </>
  );
}
