import type { ApiObject, Stored } from '@berth/api';
import { podSelection, type Reference, referenceOf, referencesOf } from '@berth/client';
import { type ReactElement, useState } from 'react';
import { useApiKinds } from '../cluster/discovery.ts';
import { printMoment } from '../cluster/moment.ts';
import { useCan } from '../cluster/permissions.ts';
import { useResourceTable } from '../cluster/resource-table.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import { collectionPath } from '../model/api-kind.ts';
import type { Order } from '../model/resource-table.ts';
import type { FoundObjects } from '../model/search.ts';
import type { Routing } from '../shell/routing.ts';
import { WhenKnown } from '../shell/when-known.tsx';
import { Facts, Section } from './detail-parts.tsx';
import { ObjectLink } from './object-link.tsx';
import { ObjectTable } from './object-table.tsx';

interface RelatedProps {
  readonly object: Stored<ApiObject>;
  readonly routing: Routing;
}

const linksMax = 50;
const dependentsEveryMs = 10_000;

/** The owners and dependents of an object, and the objects that it names. */
export function RelatedObjects({ object, routing }: RelatedProps): ReactElement {
  const { moment } = useViewing();
  const { namespace, ownerReferences = [], uid } = object.metadata;
  const query = new URLSearchParams({
    owner: uid,
    namespace: namespace ?? '',
    limit: String(linksMax),
    at: printMoment(moment) ?? '',
  });
  // The server does not search the whole past cluster for the dependents of a cluster-scoped object.
  const isSearched = uid !== undefined && (moment.kind === 'now' || namespace !== undefined);
  const found = useApiQuery<FoundObjects>(isSearched ? `/berth/v1/search?${query}` : undefined, {
    of: object.metadata.resourceVersion,
    ...(moment.kind === 'now' ? { everyMs: dependentsEveryMs } : {}),
  });
  const list = (references: readonly Reference[], total = references.length): ReactElement | undefined =>
    total === 0 ? undefined : (
      <ul>
        {references.slice(0, linksMax).map((to) => (
          <li key={`${to.kind}/${to.namespace}/${to.name}`}>
            <small>{to.kind}</small> <ObjectLink to={to} from={namespace} routing={routing} />
          </li>
        ))}
        {total > linksMax ? <li>and {total - linksMax} more</li> : null}
      </ul>
    );
  const dependents = (
    <WhenKnown key="" data={found} what="the dependents">
      {({ items, total }) =>
        list(
          items.map((item) => ({ ...item, group: item.resource.replace(/^[^.]*\.?/, '') })),
          total,
        ) ?? 'None'
      }
    </WhenKnown>
  );
  return (
    <Section title="Related objects">
      <Facts
        facts={[
          ['Owners', list(ownerReferences.map((owner) => referenceOf(owner))) ?? 'None'],
          ['Dependents', isSearched ? dependents : 'Shown only for the present'],
          ['Refers to', list(referencesOf(object))],
        ]}
      />
    </Section>
  );
}

/** The pods on a node, or those that a workload, Service or policy selects. */
export function SelectedPods({ object, routing }: RelatedProps): ReactElement | null {
  const { namespace } = object.metadata;
  const kind = useApiKinds()?.find(({ id }) => id === 'pods');
  const mayList = useCan({ verb: 'list', group: '', resource: 'pods', namespace });
  const selection = mayList ? podSelection(object) : undefined;
  const [order, setOrder] = useState<Order>();
  const table = useResourceTable(
    kind && selection && { ...selection, path: collectionPath(kind, namespace), canWatch: true },
  );
  if (kind === undefined || selection === undefined) return null;
  return (
    <Section title="Pods">
      <WhenKnown data={table} what="the pods">
        {({ columns, rows }) =>
          rows.length === 0 ? (
            <p className="hint">No pods.</p>
          ) : (
            <ObjectTable
              kind={kind}
              columns={columns}
              rows={rows}
              isWide={false}
              showsNamespace={namespace === undefined}
              order={order}
              onOrder={setOrder}
              routing={routing}
            />
          )
        }
      </WhenKnown>
    </Section>
  );
}
