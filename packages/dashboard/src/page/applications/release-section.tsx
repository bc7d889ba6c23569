import { type Release, releaseCells, releaseSelector, stackReleases } from '@berth/compose';
import { rehearsalCell } from '@berth/compose/internal';
import { type ReactElement, useState } from 'react';
import { jsonClient } from '../cluster/json-client.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useTask } from '../cluster/use-task.ts';
import { useObjectsAt, useViewing } from '../cluster/viewing.ts';
import { releaseChanges } from '../model/release-changes.ts';
import type { Stack } from '../model/stacks.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { Loading } from '../shell/notice.tsx';
import { onDemand } from '../shell/on-demand.tsx';

const RollbackDialog = onDemand('the rollback', async () => (await import('./rollback-dialog.tsx')).RollbackDialog);

const resultHealths = { pending: 'waiting', served: 'good', failed: 'bad', superseded: 'ended' } as const;
const columns = ['Release', 'Result', 'Deployed', 'Commit', 'Changes'];

/** The releases of a stack. They are not shown for a past time, because their results follow the present state. */
export function ReleaseSection({ stack }: { readonly stack: Stack }): ReactElement | null {
  const { namespace } = stack;
  const allows = usePermissions(namespace);
  if (useViewing().moment.kind === 'past' || allows === undefined) return null;
  const may = (verb: string): boolean => allows({ verb, group: '', resource: 'secrets', namespace });
  return (
    <Part title="Releases">
      {may('list') ? (
        <Releases stack={stack} mayRollBack={may('create')} />
      ) : (
        <p>Releases are stored in Secrets, which you may not read in this namespace.</p>
      )}
    </Part>
  );
}

function Releases({ mayRollBack, stack }: { readonly stack: Stack; readonly mayRollBack: boolean }): ReactElement {
  const { name, namespace, services } = stack;
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/secrets`;
  const records = useObjectsAt({ path, labelSelector: releaseSelector(name) }).items;
  const versions = [...records, ...services.map(({ object }) => object)].map(
    ({ metadata }) => metadata.resourceVersion,
  );
  // The table stays while it is read again.
  const [releases, setReleases] = useState<readonly Release[]>();
  const task = useTask([stack.health, ...versions].join(), async (signal) => {
    const read = await stackReleases(
      { client: jsonClient({ signal }), namespace, stack: name },
      { dryRun: !mayRollBack },
    );
    if (!signal.aborted) setReleases(read.toReversed());
  });
  const [chosen, setChosen] = useState<number>();
  return (
    <>
      {task.kind === 'failed' && (
        <p className="fault" role="alert">
          The releases cannot be read: {task.message}
        </p>
      )}
      {task.kind === 'running' && releases === undefined && <Loading what="releases" />}
      {releases?.length === 0 && <p>No release is recorded yet. The next deploy records one.</p>}
      {releases !== undefined && releases.length > 0 && (
        <DataTable label="Releases" columns={[...columns, 'Action']} items={releases}>
          {(each) => (
            <tr key={each.number}>
              <ReleaseCells release={each} />
              <td className="long changes">
                <Changes release={each} before={releases[releases.indexOf(each) + 1]} />
              </td>
              <td>
                {mayRollBack && each.result === 'served' && each !== releases[0] && (
                  <button
                    type="button"
                    className="quiet"
                    aria-label={`Roll back to release ${each.number}`}
                    onClick={() => setChosen(each.number)}
                  >
                    Roll back
                  </button>
                )}
              </td>
            </tr>
          )}
        </DataTable>
      )}
      {chosen !== undefined && (
        <RollbackDialog stack={name} namespace={namespace} number={chosen} onClose={() => setChosen(undefined)} />
      )}
    </>
  );
}

function ReleaseCells({ release }: { readonly release: Release }): ReactElement {
  const cells = releaseCells(release);
  return (
    <>
      <td>
        {release.number} <small>{cells.release.slice(String(release.number).length).trim()}</small>
      </td>
      <td>
        <ConditionText health={resultHealths[release.result]} label={cells.result} />
        {release.rehearsal && <small className="long">Rehearsal {rehearsalCell(release)}</small>}
      </td>
      <td>
        {release.time === undefined ? cells.time : new Date(release.time).toLocaleString()}
        <small className="long">{release.user}</small>
      </td>
      <td className="name">{cells.commit}</td>
    </>
  );
}

/** `before` is the newest earlier release that is still stored. */
function Changes({
  before,
  release,
}: {
  readonly release: Release;
  readonly before: Release | undefined;
}): ReactElement {
  const changes = releaseChanges(release, before);
  if (changes === undefined) return <>Unknown, because a record cannot be read</>;
  if (before === undefined) {
    const services = changes.flatMap(({ service }) => service || []).join(', ');
    return <>{`${release.number === 1 ? 'First release' : 'Oldest stored release'}: ${services}`}</>;
  }
  return (
    <>
      {changes.length === 0 ? 'No change to the services' : null}
      {changes.map(({ reasons, service }) => (
        <div key={service}>
          {service === '' ? 'The stack' : <span className="name">{service}</span>}: {reasons.join(', ')}
        </div>
      ))}
      {before.number === release.number - 1 ? null : <small>since release {before.number}</small>}
    </>
  );
}
