import type { ReactElement } from 'react';
import { type Application, readyText } from '../model/applications.ts';
import type { Stack } from '../model/stacks.ts';
import { Mark } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

export function ApplicationList({
  applications,
  routing,
}: {
  readonly applications: readonly (Application | Stack)[];
  readonly routing: Routing;
}): ReactElement {
  return (
    <ul className="applications">
      {applications.map((application) => (
        <li key={`${application.kind}/${application.namespace}/${application.name}`}>
          <ApplicationRow application={application} routing={routing} />
        </li>
      ))}
    </ul>
  );
}

/** Replicas beyond this number are counted, not drawn. */
const marksMax = 60;

function ApplicationRow({
  application,
  routing,
}: {
  readonly application: Application | Stack;
  readonly routing: Routing;
}): ReactElement {
  const { replicas, images, kind, name, namespace, label } = application;
  return (
    <a className="application" href={routing.href({ chosen: [kind, namespace, name] })}>
      <span className="name">{name}</span>
      <small>{label}</small>
      <span className="copies" aria-hidden="true">
        {replicas.slice(0, marksMax).map((replica) => (
          <Mark key={replica.pod.metadata.uid} health={replica.health} />
        ))}
        {replicas.length > marksMax ? `+${replicas.length - marksMax}` : null}
      </span>
      <span className="figure">{readyText(application)}</span>
      <span className="images">{images.join(', ')}</span>
    </a>
  );
}
