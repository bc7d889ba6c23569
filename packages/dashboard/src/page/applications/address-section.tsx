import type { Service, Stored } from '@berth/api';
import type { ReactElement } from 'react';
import type { ApplicationUrl } from '../model/application-urls.ts';
import type { Known } from '../model/known.ts';
import type { NetworkRoute } from '../model/routes.ts';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownNote } from '../shell/when-known.tsx';

interface AddressSectionProps {
  readonly services: readonly Stored<Service>[];
  readonly routes: readonly NetworkRoute[];
  readonly routing: Routing;
}

/** The Services of an application, and the routes to them. */
export function AddressSection({ routes, routing, services }: AddressSectionProps): ReactElement {
  return (
    <section aria-label="Services and routes">
      <h2>Services and routes</h2>
      <ul className="sentences">
        {services.map(({ metadata, spec }) => (
          <li key={metadata.uid}>
            <p>
              Service <ObjectLink kindId="services" metadata={metadata} routing={routing} />{' '}
              <small>{spec.clusterIP === 'None' ? 'headless' : spec.clusterIP}</small>
            </p>
            <p className="name">
              {(spec.ports ?? []).map((port) => `${metadata.name}.${metadata.namespace}:${portText(port)}`).join(', ')}
            </p>
          </li>
        ))}
        {routes.map((route) => (
          <li key={`${route.kind} ${route.namespace} ${route.name}`}>
            <p>
              {route.kind} <ObjectLink kindId={route.kindId} metadata={route} routing={routing} />{' '}
              <ConditionText health={route.health} label={route.label} />
            </p>
            {route.problems.map((problem) => (
              <p key={problem}>{problem}</p>
            ))}
          </li>
        ))}
      </ul>
    </section>
  );
}

export function UrlList({ urls }: { readonly urls: Known<readonly ApplicationUrl[]> }): ReactElement | null {
  if (urls.state === 'loading') return null;
  if (urls.state === 'unknown') return <UnknownNote data={urls} what="the URLs" />;
  return (
    <>
      {urls.value.map(({ httpsFault, isLink, text }) => (
        <p className="name url" key={text}>
          {isLink ? (
            <a href={text} target="_blank" rel="noreferrer">
              {text}
            </a>
          ) : (
            text
          )}
          {httpsFault !== undefined && <small> ({httpsFault})</small>}
        </p>
      ))}
    </>
  );
}

type Port = NonNullable<Service['spec']['ports']>[number];

/** `80`, or with its node port: `80 (30080 on every node)`. */
function portText({ nodePort, port }: Port): string {
  return nodePort === undefined ? String(port) : `${port} (${nodePort} on every node)`;
}
