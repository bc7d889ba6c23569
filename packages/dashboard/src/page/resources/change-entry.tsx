import type { ApiObject, ChangeRecord } from '@berth/api';
import { type ReactElement, type ReactNode, useMemo, useState } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import type { CauseList } from '../model/change.ts';
import { allKnown, known, mapKnown } from '../model/known.ts';
import { comparedYaml } from '../model/object-yaml.ts';
import { FailureNote, UnknownNote } from '../shell/when-known.tsx';
import { ChangeSummary } from '../timeline/change-summary.tsx';
import { TextDiff } from './text-diff.tsx';

interface ChangeProps {
  readonly change: ChangeRecord;
  /** The API path of the object. */
  readonly path: string;
  readonly showSecrets: boolean;
}

/** One change of an object: who made it, and on request its diff and its cause. The children are further controls. */
export function ChangeEntry({
  children,
  startsOpen,
  ...props
}: ChangeProps & { readonly startsOpen: boolean; readonly children?: ReactNode }): ReactElement {
  const { change } = props;
  const [isOpen, setOpen] = useState(startsOpen);
  const hasValues = change.valuesDropped !== true;
  return (
    <li>
      <ChangeSummary change={change} />
      <div className="tools">
        <small>
          {new Date(change.time).toLocaleDateString()}, revision {change.revision}
        </small>
        {hasValues ? (
          <button type="button" className="quiet" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? 'Hide diff' : 'Show diff'}
          </button>
        ) : null}
        {hasValues ? children : null}
      </div>
      {isOpen && hasValues ? <ChangeDiff {...props} /> : null}
      {isOpen && hasValues && change.by.kind !== 'user' ? <Cause {...props} /> : null}
    </li>
  );
}

function ChangeDiff({ change: { revision, type }, path, showSecrets }: ChangeProps): ReactElement {
  const before = useApiQuery<ApiObject>(type === 'created' ? undefined : `${path}?at=${revision - 1}`);
  const after = useApiQuery<ApiObject>(type === 'deleted' ? undefined : `${path}?at=${revision}`);
  const diff = useMemo(() => {
    const absent = known(undefined);
    const versions = allKnown<Record<'old' | 'next', ApiObject | undefined>>({
      old: type === 'created' ? absent : before,
      next: type === 'deleted' ? absent : after,
    });
    return mapKnown(versions, ({ next, old }) => ({
      texts: comparedYaml(old, next, { showSecrets }),
      causes: [old, next].map((version) => version?.metadata.annotations?.['kubernetes.io/change-cause']),
    }));
  }, [type, before, after, showSecrets]);
  if (diff.state !== 'known') return <UnknownNote data={diff} what="the diff" />;
  const {
    causes: [oldCause, cause],
    texts,
  } = diff.value;
  return (
    <>
      {cause === undefined || cause === oldCause ? null : <p>Reason: {cause}</p>}
      <TextDiff {...texts} label={`Diff of revision ${revision}`} />
    </>
  );
}

const originTexts = {
  forgotten: 'The cause is older than the retained history.',
  server: 'Cause: the cluster itself.',
  timer: 'Cause: a timer.',
  person: 'Cause: a change by a user.',
} as const;

/** The origin of a change that no user made, as `berth why` finds it. */
function Cause({ change, path }: ChangeProps): ReactElement | null {
  const causes = useApiQuery<CauseList>(`${path}?causes=true&until=${change.revision}`);
  if (causes.state !== 'known') return <FailureNote data={causes} what="the cause" />;
  const { items, origin } = causes.value;
  const first = items.length > 1 ? items.at(-1) : undefined;
  return (
    <div className="followed">
      <p>{origin.kind === 'fault' ? `Cause: ${origin.message ?? 'a failure'}` : originTexts[origin.kind]}</p>
      {first === undefined ? null : <ChangeSummary change={first} />}
    </div>
  );
}
