import { holdsData, type NamedVolume, namedVolumes, type PersistentVolumeClaim } from '@berth/api';
import { hostDirectoriesOf } from '@berth/api/backup';
import type { ReactElement } from 'react';
import { useClock, useObjectsIn } from '../cluster/viewing.ts';
import { objectRoute } from '../model/api-kind.ts';
import { standbyCopy, volumeBackup } from '../model/volume-backup.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { WhenKnown } from '../shell/when-known.tsx';

const columns = ['Volume', 'Size', 'Last backup', 'Standby copy'];

interface VolumeSectionProps {
  readonly namespace: string;
  readonly claimNames: readonly string[];
  readonly routing: Routing;
}

/** The volumes of an application, each with its last backup and its standby copy. */
export function VolumeSection({ namespace, ...rest }: VolumeSectionProps): ReactElement {
  return (
    <Part title="Volumes">
      <WhenKnown data={useObjectsIn('persistentvolumeclaims', namespace)} what="the volumes">
        {(items) => <VolumeTable items={items} {...rest} />}
      </WhenKnown>
    </Part>
  );
}

function VolumeTable({
  claimNames,
  items,
  routing,
}: Omit<VolumeSectionProps, 'namespace'> & { readonly items: readonly PersistentVolumeClaim[] }): ReactElement {
  const own = items.filter(({ metadata }) => claimNames.includes(metadata.name ?? ''));
  const paths = own.flatMap(hostDirectoriesOf);
  // A claim that only keeps a service on its node is shown as its directories, if backups include any.
  const volumes = namedVolumes(items).filter((volume) =>
    volume.isDirectory
      ? paths.includes(volume.storedName)
      : own.includes(volume.claim) && (holdsData(volume) || hostDirectoriesOf(volume.claim).length === 0),
  );
  const missing = claimNames.filter((name) => !own.some(({ metadata }) => metadata.name === name));
  return (
    <DataTable label="Volumes" columns={columns} items={[...volumes, ...missing]} firstRows={20}>
      {(row) =>
        typeof row === 'string' ? (
          <tr key={row}>
            <td className="name long">{row}</td>
            <td colSpan={columns.length - 1}>
              <ConditionText health="bad" label="The volume does not exist" />
            </td>
          </tr>
        ) : (
          <VolumeRow key={row.storedName} volume={row} routing={routing} />
        )
      }
    </DataTable>
  );
}

function VolumeRow({ routing, volume }: { readonly volume: NamedVolume; readonly routing: Routing }): ReactElement {
  const nowMs = useClock();
  const { claim, isDirectory, shownName, storedName } = volume;
  const { name = '', namespace } = claim.metadata;
  const [backup, standby] = [volumeBackup(claim, nowMs), isDirectory ? undefined : standbyCopy(claim, nowMs)];
  const size = claim.status?.capacity?.['storage'] ?? claim.spec?.resources?.requests?.['storage'];
  const { phase = 'Bound' } = claim.status ?? {};
  const href = routing.href({ view: 'resources', chosen: objectRoute('persistentvolumeclaims', namespace, name) });
  return (
    <tr>
      <td className="long">
        <a className="name" href={href}>
          {shownName}
        </a>
        {isDirectory ? <small>{`${storedName} on its node`}</small> : null}
        {phase === 'Bound' ? null : <small>{phase}</small>}
      </td>
      <td>{isDirectory || !holdsData(volume) ? '' : size}</td>
      <td className="prose">
        <a href={routing.href({ view: 'backups', chosen: [] })}>
          <ConditionText health={backup.health} label={backup.label} />
        </a>
        <small>{backup.reason}</small>
      </td>
      <td>{standby === undefined ? 'none' : <ConditionText health={standby.health} label={standby.label} />}</td>
    </tr>
  );
}
