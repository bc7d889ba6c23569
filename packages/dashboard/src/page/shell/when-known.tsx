import type { ReactElement, ReactNode } from 'react';
import type { Known, Unknown, UnknownCause } from '../model/known.ts';
import { Empty, Loading } from './notice.tsx';

const openings: Record<UnknownCause, (what: string) => string> = {
  failed: (what) => `Could not load ${what}`,
  forbidden: (what) => `You may not see ${what}`,
  expired: (what) => `The history no longer has ${what} of this time`,
  unjudged: (what) => `Could not judge ${what}`,
  cancelled: (what) => `The check of ${what} was cancelled`,
};

/** Says what is missing and why. `what` is a noun phrase, such as "the releases". */
export function UnknownNote({ data, what }: { readonly data: Unknown; readonly what: string }): ReactElement {
  if (data.state === 'loading') return <Loading what={what} />;
  return (
    <p className="fault" data-unknown={data.cause} role="status">
      {`${openings[data.cause](what)}: ${data.message}`}
    </p>
  );
}

/** Like `UnknownNote`, in place of a whole view. The children are advice for a user who lacks a permission. */
export function UnknownView({
  children,
  data,
  what,
}: {
  readonly data: Unknown;
  readonly what: string;
  readonly children?: ReactNode;
}): ReactElement {
  if (data.state === 'loading') return <Loading what={what} />;
  return (
    <Empty title={openings[data.cause](what)}>
      <p data-unknown={data.cause} role="status">
        {data.message}
      </p>
      {data.cause === 'forbidden' && <p>{children ?? 'If you have access to a single namespace, enter it above.'}</p>}
    </Empty>
  );
}

/** Says that a value is no longer updated, if that is so. */
export function StaleNote({
  data,
  what,
}: {
  readonly data: Known<unknown>;
  readonly what: string;
}): ReactElement | null {
  if (data.state !== 'known' || data.staleBecause === undefined) return null;
  return (
    <p className="fault" data-unknown="stale" role="status">
      {`Could not update ${what}: ${data.staleBecause}`}
    </p>
  );
}

/** For data that a view shows in several places: says once why it is missing or old, and nothing while it loads. */
export function FailureNote({ data, what }: { readonly data: Known<unknown>; readonly what: string }): ReactElement {
  return data.state === 'unknown' ? <UnknownNote data={data} what={what} /> : <StaleNote data={data} what={what} />;
}

interface WhenKnownProps<T> {
  readonly data: Known<T>;
  readonly what: string;
  readonly children: (value: T) => ReactNode;
}

/** Shows its children if the data is known, and otherwise the reason. */
export function WhenKnown<T>({ children, data, what }: WhenKnownProps<T>): ReactNode {
  if (data.state !== 'known') return <UnknownNote data={data} what={what} />;
  return (
    <>
      <StaleNote data={data} what={what} />
      {children(data.value)}
    </>
  );
}
