import type { ReactElement } from 'react';
import type { Replica } from '../model/applications.ts';
import type { Rollout } from '../model/rollouts.ts';
import { Mark } from '../shell/mark.tsx';
import '../style/rollout-detail.css';

/** Shows old and new replicas side by side while old ones remain. */
export function ReplicaComparison({
  rollout: { current, earlier, name, state, wanted },
}: {
  readonly rollout: Rollout;
}): ReactElement {
  const old = earlier.filter(({ replicas }) => replicas.length > 0);
  const fresh = current?.replicas ?? [];
  return (
    <div className="sides">
      {old.length === 0 ? null : (
        <Side
          title="Old"
          of={name}
          images={old.flatMap(({ images }) => images)}
          replicas={old.flatMap(({ replicas }) => replicas)}
          missing={0}
        />
      )}
      <Side
        title="New"
        of={name}
        images={current?.images ?? []}
        replicas={fresh}
        missing={state === 'aborted' || state === 'rolledBack' ? 0 : Math.max(0, wanted - fresh.length)}
      />
    </div>
  );
}

interface SideProps {
  readonly title: string;
  /** Name of the application. */
  readonly of: string;
  readonly images: readonly string[];
  readonly replicas: readonly Replica[];
  /** Desired replicas that have not been created yet. */
  readonly missing: number;
}

function Side({ replicas, images, missing, of, title }: SideProps): ReactElement {
  const ready = replicas.filter(({ isReady }) => isReady).length;
  return (
    <section aria-label={`${title} replicas of ${of}`}>
      <p>
        <strong>{title}</strong>{' '}
        <small>{replicas.length === 0 ? 'none' : `${ready} of ${replicas.length} ready`}</small>
      </p>
      <p className="images">{[...new Set(images)].join(', ')}</p>
      <span className="copies" aria-hidden="true">
        {replicas.map((replica) => (
          <Mark key={replica.pod.metadata.uid} health={replica.health} />
        ))}
        {Array.from({ length: Math.min(missing, 100) }, (_, place) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: they are all alike.
          <i key={place} className="mark missing" />
        ))}
      </span>
    </section>
  );
}
