import { type ReactElement, useSyncExternalStore } from 'react';
import { useDiscovery } from '../cluster/discovery.ts';
import { useCan } from '../cluster/permissions.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';
import type { Known } from '../model/known.ts';
import type { SignedInAccess } from './use-access.ts';
import { UnknownNote } from './when-known.tsx';

interface ServerList {
  readonly leader: string;
  readonly items: readonly { readonly name: string; readonly apiAddress: string }[];
}

const path = '/berth/v1/servers';
const everyMs = 5_000;

/** Warns of what affects every view: a server that does not respond, a lost quorum, and data that all views need. */
export function Outage({ access: { outage, sessionUser } }: { readonly access: SignedInAccess }): ReactElement {
  const { cluster, namespace } = useViewing();
  const servers = useApiQuery<ServerList>(useCan({ verb: 'get', path }) ? path : undefined, { everyMs });
  const { read, subscribe } = cluster.rules(namespace);
  const shared: Readonly<Record<string, Known<unknown>>> = {
    'your permissions': useSyncExternalStore(subscribe, read),
    'the kinds of objects': useDiscovery(),
    'the namespaces': useObjects('namespaces'),
    'the state of the servers': servers,
  };
  if (outage !== undefined) {
    // This list was fetched before the outage.
    const others =
      servers.state === 'known' ? servers.value.items.filter(({ name }) => name !== sessionUser.servedBy) : [];
    return (
      <p className="outage" role="alert">
        No connection: {outage}. This is the last known state; the page reconnects automatically.
        {others.length > 0 && ' Try another server: '}
        {others.map(({ apiAddress, name }) => (
          <a key={name} href={`https://${apiAddress}/dashboard/`}>
            {name}
          </a>
        ))}
      </p>
    );
  }
  return (
    <>
      {servers.state === 'known' && servers.value.leader === '' && (
        <p className="outage" role="alert">
          The servers have no quorum, so the cluster rejects changes and replaces no pod. This is its last known state.
        </p>
      )}
      {Object.entries(shared).map(
        ([what, data]) =>
          data.state === 'unknown' &&
          data.cause === 'failed' && (
            <div key={what} className="outage">
              <UnknownNote data={data} what={what} />
            </div>
          ),
      )}
    </>
  );
}
