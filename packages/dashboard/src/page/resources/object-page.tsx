import type { ReactElement } from 'react';
import { ObjectActions } from '../actions/object-actions.tsx';
import { usePermissions } from '../cluster/permissions.ts';
import { type ResourceTable, useResourceTable } from '../cluster/resource-table.ts';
import { useViewing } from '../cluster/viewing.ts';
import { type ApiKind, collectionPath, objectPath, objectRoute } from '../model/api-kind.ts';
import { kindTitle } from '../model/kind-groups.ts';
import type { Routing } from '../shell/routing.ts';
import { StaleNote, UnknownView } from '../shell/when-known.tsx';
import { ObjectHistory } from './object-history.tsx';
import { ObjectOverview } from './object-overview.tsx';
import { YamlPanel } from './yaml-panel.tsx';

/** Names an object, which may not exist. */
export interface ObjectAddress {
  readonly kind: ApiKind;
  readonly namespace: string | undefined;
  readonly name: string;
}

interface ObjectPageProps {
  readonly address: ObjectAddress;
  /** The last part of the route. */
  readonly tab: string | undefined;
  readonly routing: Routing;
}

const tabs = [
  { title: 'Overview', route: [] },
  { title: 'YAML', route: ['yaml'] },
  { title: 'History', route: ['history'] },
] as const;

/** One object of any kind. An object that does not exist still has its history. */
export function ObjectPage({ address, routing, tab }: ObjectPageProps): ReactElement {
  const { kind, name, namespace } = address;
  const { moment } = useViewing();
  const table = useObjectRow(address);
  const row = table.state === 'known' ? table.value.rows[0] : undefined;
  const notice = table.state === 'known' ? undefined : <UnknownView data={table} what={`this ${kind.kind}`} />;
  const current = tabs.find(({ route }) => route[0] === tab)?.title ?? 'Overview';
  const history = <ObjectHistory address={address} object={row?.object} routing={routing} />;
  return (
    <article className="object-page">
      <header className="opening">
        <a className="back" href={routing.href({ chosen: [kind.id] })}>
          {kindTitle(kind)}
        </a>
        <h1>
          {name}
          <small>
            {kind.kind}
            {namespace === undefined ? '' : ` in ${namespace}`}
            {row?.object.metadata.deletionTimestamp === undefined ? '' : ', being deleted'}
          </small>
        </h1>
        {row === undefined ? null : <ObjectActions kind={kind} object={row.object} routing={routing} />}
        <StaleNote data={table} what={`this ${kind.kind}`} />
      </header>
      {notice ??
        (row === undefined ? (
          <p className="object-notice" role="status">
            This {kind.kind} {moment.kind === 'now' ? 'does not exist' : 'did not exist at this time'}.
          </p>
        ) : (
          <nav className="tabs" aria-label="Details">
            {tabs.map(({ route, title }) => (
              <a
                key={title}
                href={routing.href({ chosen: [...objectRoute(kind.id, namespace, name), ...route] })}
                aria-current={title === current ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </nav>
        ))}
      {notice === undefined && (row === undefined || current === 'History') ? history : null}
      {row !== undefined && current === 'YAML' ? <YamlPanel object={row.object} /> : null}
      {table.state === 'known' && row !== undefined && current === 'Overview' ? (
        <ObjectOverview
          key={row.object.metadata.uid}
          kind={kind}
          row={row}
          columns={table.value.columns}
          routing={routing}
        />
      ) : null}
    </article>
  );
}

/** A user who may only get the object cannot watch it, so the page then reads it periodically. */
function useObjectRow({ kind, name, namespace }: ObjectAddress): ResourceTable {
  const can = usePermissions(namespace);
  const { group, resource, verbs } = kind;
  const canWatch = ['list', 'watch'].every(
    (verb) => verbs.includes(verb) && can?.({ verb, group, resource, name }) === true,
  );
  const selection = canWatch
    ? { path: collectionPath(kind, namespace), fieldSelector: `metadata.name=${name.replaceAll(/[\\,=]/g, '\\$&')}` }
    : { path: objectPath(kind, namespace, name) };
  return useResourceTable(can === undefined ? undefined : { ...selection, detail: 'whole', canWatch });
}
