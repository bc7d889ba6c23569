import type { ChangeRecord, Pod, Stored } from '@berth/api';
import type { ReactElement } from 'react';
import { pathOfObject } from '../cluster/actions.ts';
import { type ObjectOf, pathOfKind } from '../cluster/kinds.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useObjectsAt, useViewing } from '../cluster/viewing.ts';
import type { CauseList } from '../model/change.ts';
import { podCondition } from '../model/health.ts';
import { awaitedScheduler, podProblemText } from '../model/pod-problem.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote } from '../shell/when-known.tsx';
import { ChangeSummary } from '../timeline/change-summary.tsx';
import { PlacementReasons } from './placement-reasons.tsx';
import '../style/why.css';

/** Explains the state of a pod: its problem, scheduling results, causes and events. */
export function PodReasons({ pod, routing }: { readonly pod: Stored<Pod>; readonly routing: Routing }): ReactElement {
  const { name, namespace = '' } = pod.metadata;
  const { moment } = useViewing();
  const condition = podCondition(pod);
  const isUnplaced = pod.spec.nodeName === undefined && awaitedScheduler(pod) === undefined;
  return (
    <article className="reasons" aria-label={`Pod ${name}`}>
      <header>
        <h2 className="name">{name}</h2>
        <a className="close" href={routing.href({ chosen: [] })} aria-label="Close">
          ×
        </a>
      </header>
      <ConditionText health={condition.health} label={condition.label} />
      <p>{podProblemText(pod) ?? 'No problem was reported.'}</p>
      <p>
        <a href={routing.href({ view: 'applications', chosen: ['pods', namespace, name] })}>Logs and other replicas</a>
      </p>
      {isUnplaced && moment.kind === 'now' ? <PlacementReasons pod={pod} /> : null}
      <Causes pod={pod} />
      <Events pod={pod} />
    </article>
  );
}

/** The chain of causes back to a user, a failure or a timer. */
function Causes({ pod }: { readonly pod: Stored<Pod> }): ReactElement | null {
  const { moment } = useViewing();
  const { name, namespace, resourceVersion } = pod.metadata;
  const until = moment.kind === 'now' ? '' : `&until=${encodeURIComponent(new Date(moment.atMs).toISOString())}`;
  const path = `${pathOfObject({ kind: 'pods', name, namespace })}?causes=true${until}`;
  const causes = useApiQuery<CauseList>(path, { of: resourceVersion });
  if (causes.state !== 'known') return <FailureNote data={causes} what="the chain of causes" />;
  const { items, origin } = causes.value;
  return (
    <section aria-labelledby="causes-title">
      <h3 id="causes-title">Chain of causes</h3>
      <ol className="causes">
        {withoutRepeats(items).map((change) => (
          <li key={`${change.revision} ${change.object.name}`}>
            <ChangeSummary change={change} />
          </li>
        ))}
      </ol>
      <p>{originTexts[origin.kind] ?? origin.message}</p>
    </section>
  );
}

/** Collapses consecutive changes by the same writer to the same object into the latest one. */
function withoutRepeats(items: readonly ChangeRecord[]): readonly ChangeRecord[] {
  const isSame = (one: ChangeRecord, other: ChangeRecord | undefined): boolean =>
    one.object.kind === other?.object.kind && one.object.name === other.object.name && one.by.name === other.by.name;
  return items.filter((change, place) => !isSame(change, items[place - 1]));
}

const originTexts: Readonly<Partial<Record<CauseList['origin']['kind'], string>>> = {
  forgotten: 'The earlier history is no longer kept.',
  person: 'This was caused by a user.',
  server: 'This was started by the cluster automatically.',
  timer: 'This was caused by a timer.',
};

function Events({ pod }: { readonly pod: Stored<Pod> }): ReactElement | null {
  const events = useObjectsAt<ObjectOf<'events'>>({
    path: pathOfKind('events', pod.metadata.namespace),
    fieldSelector: `involvedObject.uid=${pod.metadata.uid}`,
  });
  if (events.state !== 'known') return <FailureNote data={events} what="the events" />;
  const own = events.value.toSorted((left, right) =>
    (left.lastTimestamp ?? '') < (right.lastTimestamp ?? '') ? 1 : -1,
  );
  if (own.length === 0) return null;
  return (
    <section aria-labelledby="events-title">
      <h3 id="events-title">Events</h3>
      <ul className="sentences">
        {own.slice(0, 10).map(({ count = 1, message, metadata, reason }) => (
          <li key={metadata.uid}>
            <strong>{reason}</strong> {message} {count > 1 ? <small>{count} times</small> : null}
          </li>
        ))}
      </ul>
    </section>
  );
}
