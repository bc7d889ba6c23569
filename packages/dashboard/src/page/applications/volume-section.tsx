import type { ReactElement } from 'react';
import { useClock, useObjectsIn } from '../cluster/viewing.ts';
import { objectRoute } from '../model/api-kind.ts';
import { standbyCopy, volumeBackup } from '../model/volume-backup.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

const listedMax = 20;

interface VolumeSectionProps {
  readonly namespace: string;
  readonly claimNames: readonly string[];
  readonly routing: Routing;
}

/** The claims of an application, each with its last backup and its standby copy. */
export function VolumeSection({ claimNames, namespace, routing }: VolumeSectionProps): ReactElement {
  const nowMs = useClock();
  const { items, state } = useObjectsIn('persistentvolumeclaims', namespace);
  return (
    <section aria-label="Volumes">
      <h2>Volumes</h2>
      <ul className="sentences">
        {claimNames.slice(0, listedMax).map((name) => {
          const claim = items.find(({ metadata }) => metadata.name === name);
          if (claim === undefined)
            return (
              <li key={name}>
                <span className="name">{name}</span>{' '}
                {state === 'current' ? <ConditionText health="bad" label="The claim does not exist" /> : null}
              </li>
            );
          const [backup, standby] = [volumeBackup(claim, nowMs), standbyCopy(claim, nowMs)];
          const size = claim.status?.capacity?.['storage'] ?? claim.spec?.resources?.requests?.['storage'];
          return (
            <li key={name}>
              <p>
                <a
                  className="name"
                  href={routing.href({
                    view: 'resources',
                    chosen: objectRoute('persistentvolumeclaims', namespace, name),
                  })}
                >
                  {name}
                </a>{' '}
                <small>{[size, claim.status?.phase].filter(Boolean).join(', ')}</small>
              </p>
              <p>
                <a href={routing.href({ view: 'backups', chosen: [] })}>Last backup</a>:{' '}
                <ConditionText health={backup.health} label={backup.label} /> <small>{backup.reason}</small>
              </p>
              {standby === undefined ? null : (
                <p>
                  Standby copy: <ConditionText health={standby.health} label={standby.label} />
                </p>
              )}
            </li>
          );
        })}
        {claimNames.length > listedMax ? <li>and {claimNames.length - listedMax} more</li> : null}
      </ul>
    </section>
  );
}
