import type { Reference } from '@berth/client';
import type { ReactElement } from 'react';
import { useApiKinds } from '../cluster/discovery.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { objectRoute } from '../model/api-kind.ts';
import type { Routing } from '../shell/routing.ts';

interface ObjectLinkProps {
  readonly to: Reference;
  /** The namespace of the referring object. */
  readonly from: string | undefined;
  readonly routing: Routing;
}

/** The name of an object. It is a link if the server has that kind and the user may read the object. */
export function ObjectLink({
  from,
  routing,
  to: { group, kind: kindName, name, namespace },
}: ObjectLinkProps): ReactElement {
  const kind = useApiKinds()?.find((each) => each.kind === kindName && each.group === (group ?? each.group));
  const place = kind?.isNamespaced === true ? namespace || from : undefined;
  const can = usePermissions(kind?.id === 'namespaces' ? name : place);
  if (kind === undefined || can?.({ verb: 'get', group: kind.group, resource: kind.resource, name }) !== true)
    return <span className="name">{name}</span>;
  return (
    <a className="name" href={routing.href({ view: 'resources', chosen: objectRoute(kind.id, place, name) })}>
      {name}
    </a>
  );
}
