import type { ReactElement } from 'react';
import type { Copy } from '../model/applications.ts';
import type { Rollout } from '../model/rollouts.ts';
import { Mark } from '../shell/mark.tsx';

/** Shows old and new replicas side by side while old ones remain. */
export function Sides({ rollout: { current, earlier, name, wanted } }: { readonly rollout: Rollout }): ReactElement {
  const old = earlier.filter(({ copies }) => copies.length > 0);
  const fresh = current?.copies ?? [];
  return (
    <div className="sides">
      {old.length === 0 ? null : (
        <Side
          title="Old"
          of={name}
          images={old.flatMap(({ images }) => images)}
          copies={old.flatMap(({ copies }) => copies)}
          missing={0}
        />
      )}
      <Side
        title="New"
        of={name}
        images={current?.images ?? []}
        copies={fresh}
        missing={Math.max(0, wanted - fresh.length)}
      />
    </div>
  );
}

interface SideProps {
  readonly title: string;
  /** Name of the application. */
  readonly of: string;
  readonly images: readonly string[];
  readonly copies: readonly Copy[];
  /** Desired replicas that have not been created yet. */
  readonly missing: number;
}

function Side({ copies, images, missing, of, title }: SideProps): ReactElement {
  const ready = copies.filter(({ isReady }) => isReady).length;
  return (
    <section aria-label={`${title} replicas of ${of}`}>
      <p>
        <strong>{title}</strong> <small>{copies.length === 0 ? 'none' : `${ready} of ${copies.length} ready`}</small>
      </p>
      <p className="images">{[...new Set(images)].join(', ')}</p>
      <span className="copies" aria-hidden="true">
        {copies.map((copy) => (
          <Mark key={copy.pod.metadata.uid} health={copy.health} />
        ))}
        {Array.from({ length: Math.min(missing, 100) }, (_, place) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: they are all alike.
          <i key={place} className="mark missing" />
        ))}
      </span>
    </section>
  );
}
