import type { ReactElement } from 'react';
import { objectRoute } from '../model/api-kind.ts';
import type { Routing } from './routing.ts';

interface ObjectLinkProps {
  readonly kindId: string;
  readonly metadata: { readonly name: string; readonly namespace?: string | undefined };
  readonly routing: Routing;
  /** Shown in place of the object's name. */
  readonly label?: string | undefined;
}

/** A link to an object's detail page. It names the namespace unless the page shows only that one. */
export function ObjectLink({ kindId, label, metadata: { name, namespace }, routing }: ObjectLinkProps): ReactElement {
  const qualified = label === undefined ? `${namespace}/${name}` : `${label} in ${namespace}`;
  return (
    <a className="name" href={routing.href({ view: 'resources', chosen: objectRoute(kindId, namespace, name) })}>
      {namespace === undefined || namespace === routing.route.namespace ? (label ?? name) : qualified}
    </a>
  );
}
