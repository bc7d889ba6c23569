import type { ReactElement } from 'react';
import { useDiscovery } from '../cluster/discovery.ts';
import { useListableKinds } from '../cluster/listable-kinds.ts';
import { useViewing } from '../cluster/viewing.ts';
import { type ApiKind, noNamespace } from '../model/api-kind.ts';
import { type KindGroup, kindTitle } from '../model/kind-groups.ts';
import { Empty, Loading } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownView } from '../shell/when-known.tsx';
import { KindPage } from './kind-page.tsx';
import { ObjectPage } from './object-page.tsx';
import '../style/resources.css';

/** Every kind that the server serves: an index, a table for each kind, and a page for each object. */
export function ResourcesView({ routing }: { readonly routing: Routing }): ReactElement {
  const [kindId, place, name, tab] = routing.route.chosen;
  const kinds = useDiscovery();
  const groups = useListableKinds();
  if (kinds.state !== 'known') return <UnknownView data={kinds} what="the kinds" />;
  if (groups === undefined) return <Loading what="the kinds" />;
  if (kindId === undefined) return <KindIndex groups={groups} routing={routing} />;
  const kind = kinds.value.find(({ id }) => id === kindId);
  if (kind === undefined)
    return (
      <>
        <h1>Unknown kind</h1>
        <Empty title={`The server does not serve ${kindId}`}>
          <p>
            Its definition may have been deleted. See <a href={routing.href({ chosen: [] })}>all resources</a>.
          </p>
        </Empty>
      </>
    );
  if (name !== undefined) {
    const address = { kind, name, namespace: place === noNamespace ? undefined : place };
    return <ObjectPage key={`${kindId}/${place}/${name}`} address={address} tab={tab} routing={routing} />;
  }
  return (
    <div className="resources">
      <KindPage key={kind.id} kind={kind} routing={routing} />
      <nav aria-label="Kinds">
        {groups.map(({ kinds: members, title }) => (
          <details key={title} open={members.some(({ id }) => id === kindId)}>
            <summary>{title}</summary>
            <KindLinks kinds={members} routing={routing} />
          </details>
        ))}
      </nav>
    </div>
  );
}

function KindIndex({
  groups,
  routing,
}: {
  readonly groups: readonly KindGroup[];
  readonly routing: Routing;
}): ReactElement {
  const { namespace } = useViewing();
  return (
    <>
      <header className="opening">
        <h1>
          Resources
          <small>The kinds that you may list{namespace === undefined ? '' : ` in ${namespace}`}</small>
        </h1>
      </header>
      {groups.length > 0 ? null : (
        <Empty title="You may not list any kind here">
          <p>If you have access to a single namespace, enter it above.</p>
        </Empty>
      )}
      <div className="kind-index">
        {groups.map(({ kinds, title }) => (
          <section key={title} aria-label={title}>
            <h2>{title}</h2>
            <KindLinks kinds={kinds} routing={routing} />
          </section>
        ))}
      </div>
    </>
  );
}

function KindLinks({
  kinds,
  routing,
}: {
  readonly kinds: readonly ApiKind[];
  readonly routing: Routing;
}): ReactElement {
  return (
    <ul className="kind-links">
      {kinds.map((kind) => (
        <li key={kind.id}>
          <a
            href={routing.href({ chosen: [kind.id] })}
            aria-current={kind.id === routing.route.chosen[0] ? 'page' : undefined}
          >
            {kindTitle(kind)}
          </a>
        </li>
      ))}
    </ul>
  );
}
