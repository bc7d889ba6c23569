import { formatDuration, labelSelectorTerms, type NetworkPolicy, printLabelRequirements } from '@berth/api';
import { type PolicyStatusReport, policyNodeText, policyStatusPath } from '@berth/api/network-policy';
import { counted } from '@berth/scenario';
import type { ReactElement } from 'react';
import { useListable } from '../cluster/listable.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import { unlessStale } from '../model/known.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { StaleNote, UnknownNote, WhenKnown } from '../shell/when-known.tsx';

export const policyKindId = 'networkpolicies.networking.k8s.io';

/** The policies, whether the nodes have applied them, and the traffic that they denied. */
export function PolicyList({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace } = useViewing();
  const policies = useListable<NetworkPolicy>(policyKindId, namespace);
  if (policies.state !== 'known' || policies.value.length === 0)
    return (
      <Part title="Network policies">
        <WhenKnown data={policies} what="the policies">
          {() => (
            <p>
              {namespace === undefined
                ? 'There are no policies, so no policy denies a connection.'
                : `The namespace ${namespace} has no policies. Those of other namespaces can still deny connections to and from its pods.`}
            </p>
          )}
        </WhenKnown>
      </Part>
    );
  return (
    <Part title="Network policies">
      <StaleNote data={policies} what="the policies" />
      <DataTable label="Network policies" columns={['Policy', 'Pods', 'Ingress', 'Egress']} items={policies.value}>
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
  const report = unlessStale(useApiQuery<PolicyStatusReport>(`${policyStatusPath}${query}`, { everyMs }));
  if (report.state !== 'known') return <UnknownNote data={report} what="the state of the policies" />;
  const { denied, mode, nodes } = report.value;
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
