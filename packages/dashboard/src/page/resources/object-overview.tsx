import { type ApiObject, formatDuration, repeatsSecret } from '@berth/api';
import { podOf, valuesAt } from '@berth/client';
import { type ReactElement, type ReactNode, useState } from 'react';
import { useClock } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import type { ApiKind } from '../model/api-kind.ts';
import { conditionHealth, factTables, plainFields, textAt } from '../model/object-facts.ts';
import { isSecret } from '../model/object-yaml.ts';
import { type Column, cellHealth, cellText, type Row } from '../model/resource-table.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { ContainerList } from './container-list.tsx';
import { Facts, PlainTable, Section } from './detail-parts.tsx';
import { EventList } from './event-list.tsx';
import { ObjectData } from './object-data.tsx';
import { ObjectGraphs } from './object-graphs.tsx';
import { ObjectLink } from './object-link.tsx';
import { RelatedObjects, SelectedPods } from './related-objects.tsx';

interface OverviewProps {
  readonly kind: ApiKind;
  /** With the whole object. */
  readonly row: Row;
  readonly columns: readonly Column[];
  readonly routing: Routing;
}

/** What `kubectl describe` shows, with links. */
export function ObjectOverview(props: OverviewProps): ReactElement {
  const { kind, routing, row } = props;
  const { object } = row;
  const { namespace, uid } = object.metadata;
  const pod = podOf(object);
  return (
    <>
      <div className="object-columns">
        <Summary {...props} />
        <div>
          <RelatedObjects object={object} routing={routing} />
          <Metadata object={object} />
        </div>
      </div>
      {kind.id === 'configmaps' || kind.id === 'secrets' ? <ObjectData object={object} /> : null}
      <Conditions object={object} />
      {factTables(object).map(({ columns, rows, title }) => (
        <Section key={title} title={title}>
          <PlainTable columns={columns} rows={rows} />
        </Section>
      ))}
      <SelectedPods object={object} routing={routing} />
      {pod === undefined ? null : <ContainerList pod={pod} routing={routing} />}
      {kind.resource === 'events' ? null : (
        <Section title="Events">
          <EventList namespace={namespace} uids={[uid]} />
        </Section>
      )}
      <ObjectGraphs kind={kind} object={object} />
    </>
  );
}

/** The server's columns, and the plain fields of `spec` and `status`. */
function Summary({ columns, routing, row }: OverviewProps): ReactElement {
  const nowMs = useClock();
  const { creationTimestamp, deletionTimestamp, finalizers, namespace, uid } = row.object.metadata;
  const cells = columns.flatMap((column, index): [string, ReactNode][] => {
    const text = cellText(row, columns, index, nowMs);
    if (column.format === 'name' || /^(?:Age|Created At)$/.test(column.name) || text === '<none>') return [];
    const health = cellHealth(row, column, text);
    return [[column.name, health === undefined ? text : <ConditionText key="" health={health} label={text} />]];
  });
  const age = formatDuration(Math.max(0, nowMs - Date.parse(creationTimestamp)));
  const fields = plainFields(row.object);
  return (
    <Section title="Summary">
      <Facts
        facts={[
          ...cells,
          [
            'Namespace',
            namespace && (
              <ObjectLink key="" to={{ kind: 'Namespace', name: namespace }} from={undefined} routing={routing} />
            ),
          ],
          ['Created', creationTimestamp ? `${new Date(creationTimestamp).toLocaleString()}, ${age} ago` : undefined],
          ['Deletion', deletionTimestamp && new Date(deletionTimestamp).toLocaleString()],
          ['Finalizers', finalizers?.join(', ')],
          ['UID', uid],
        ]}
      />
      {fields.length === 0 ? null : (
        <details open={columns.length <= 2}>
          <summary>Fields of spec and status</summary>
          <Facts facts={fields} />
        </details>
      )}
    </Section>
  );
}

function Metadata({ object }: { readonly object: ApiObject }): ReactElement {
  const { annotations = {}, labels = {} } = object.metadata;
  const list = (entries: Readonly<Record<string, string>>): ReactNode =>
    Object.keys(entries).length === 0 ? (
      'None'
    ) : (
      <ul className="object-labels">
        {Object.entries(entries).map(([name, value]) => (
          <Entry key={name} name={name} value={value} isHidden={isSecret(object) && repeatsSecret(name, value)} />
        ))}
      </ul>
    );
  return (
    <Section title="Labels and annotations">
      <Facts
        facts={[
          ['Labels', list(labels)],
          ['Annotations', list(annotations)],
        ]}
      />
    </Section>
  );
}

const inlineLengthMax = 100;

/** A long value, or one that repeats the values of a Secret, is rendered only on request. */
function Entry({
  isHidden,
  name,
  value,
}: {
  readonly name: string;
  readonly value: string;
  readonly isHidden: boolean;
}): ReactElement {
  const [isOpen, setOpen] = useState(false);
  if (!isHidden && value.length <= inlineLengthMax) return <li>{`${name}=${value}`}</li>;
  return (
    <li>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          {name} {isHidden ? <small>contains Secret values</small> : null}
        </summary>
        {isOpen ? value : null}
      </details>
    </li>
  );
}

function Conditions({ object }: { readonly object: ApiObject }): ReactElement | null {
  const nowMs = useClock();
  // A route has its conditions once for each Gateway.
  const conditions = [...valuesAt(object, 'status.conditions'), ...valuesAt(object, 'status.parents.conditions')];
  if (conditions.length === 0) return null;
  const rows = conditions.map((condition) => {
    const [type = '', status = '', reason, since, message] = [
      'type',
      'status',
      'reason',
      'lastTransitionTime',
      'message',
    ].map((field) => textAt(condition, field));
    const health = reason === 'PodCompleted' ? 'ended' : conditionHealth(type, status);
    const state = health === undefined ? status : <ConditionText key={type} health={health} label={status} />;
    return [type, state, reason, since && ageText(since, nowMs), message];
  });
  return (
    <Section title="Conditions">
      <PlainTable columns={['Type', 'Status', 'Reason', 'Age', 'Message']} rows={rows} />
    </Section>
  );
}
