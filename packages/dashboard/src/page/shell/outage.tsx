import type { ReactElement } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';

interface ServerList {
  readonly items: readonly { readonly name: string; readonly apiAddress: string }[];
}

/** Warns that the data is stale and links to the other servers, whose list was fetched before the outage. */
export function Outage(): ReactElement | null {
  const { moment } = useViewing();
  const { state } = useObjects('namespaces');
  const { value } = useApiQuery<ServerList>('/berth/v1/servers');
  if (state !== 'stale' || moment.kind === 'past') return null;
  const others = (value?.items ?? []).filter(({ apiAddress }) => apiAddress !== location.host);
  return (
    <p className="outage" role="alert">
      The server is not responding. This is the last known state; the page reconnects automatically.
      {others.length === 0 ? null : (
        <>
          {' '}
          Try another server:{' '}
          {others.map(({ apiAddress, name }) => (
            <a key={name} href={`https://${apiAddress}/dashboard/`}>
              {name}
            </a>
          ))}
        </>
      )}
    </p>
  );
}
