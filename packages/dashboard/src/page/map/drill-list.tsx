import type { Stored } from '@berth/api';
import type { Drill } from '@berth/api/drill';
import type { ReactElement } from 'react';
import { useCan } from '../cluster/permissions.ts';
import { useClock, useObjectsAt } from '../cluster/viewing.ts';
import { objectRoute } from '../model/api-kind.ts';
import type { Health } from '../model/health.ts';
import { agoText } from '../model/volume-backup.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote, StaleNote } from '../shell/when-known.tsx';

const gradeHealth: Readonly<Record<string, Health>> = { A: 'good', B: 'waiting', C: 'bad', F: 'bad' };

/** The drills that have run on this cluster, the newest first. */
export function DrillList({ routing }: { readonly routing: Routing }): ReactElement | null {
  const mayList = useCan({ verb: 'list', group: 'berth.dev', resource: 'drills' });
  const drills = useObjectsAt<Stored<Drill>>(mayList ? '/apis/berth.dev/v1/drills' : undefined);
  const nowMs = useClock();
  if (!mayList) return null;
  if (drills.state !== 'known') return <FailureNote data={drills} what="the drills" />;
  const items = drills.value;
  const startOf = ({ metadata, status }: Drill): string => status?.startedAt ?? metadata.creationTimestamp ?? '';
  return (
    <Part title="Drills">
      <StaleNote data={drills} what="the drills" />
      {items.length === 0 ? (
        <p>
          No drill has run on this cluster. A drill causes real faults and grades the recovery:{' '}
          <code>berth drill FILE --on cluster</code>
        </p>
      ) : (
        <DataTable
          label="Drills"
          columns={['Drill', 'Grade', 'Phase', 'Started', 'Message']}
          items={items.toSorted((a, b) => startOf(b).localeCompare(startOf(a)))}
          firstRows={10}
        >
          {(drill) => {
            const { grade, message, phase = 'Waiting' } = drill.status ?? {};
            const chosen = objectRoute('drills.berth.dev', undefined, drill.metadata.name);
            return (
              <tr key={drill.metadata.uid}>
                <td className="name">
                  <a href={routing.href({ view: 'resources', chosen })}>{drill.metadata.name}</a>
                </td>
                <td>
                  {grade === undefined ? (
                    'none'
                  ) : (
                    <ConditionText health={gradeHealth[grade] ?? 'unknown'} label={grade} />
                  )}
                </td>
                <td>{phase}</td>
                <td>{agoText(startOf(drill), nowMs)}</td>
                <td className="prose">{message}</td>
              </tr>
            );
          }}
        </DataTable>
      )}
    </Part>
  );
}
