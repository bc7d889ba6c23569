import {
  type Release,
  rehearsalCell,
  releaseCells,
  releaseFailure,
  replacedRelease,
  rollbackTargets,
  servingRelease,
} from '@berth/stack';
import { type ReactElement, useState } from 'react';
import type { Known } from '../model/known.ts';
import { releaseChanges } from '../model/release-changes.ts';
import type { Stack } from '../model/stacks.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import { WhenKnown } from '../shell/when-known.tsx';
import type { ReleaseHistory } from './use-stack.ts';

const RollbackDialog = onDemand('the rollback', async () => (await import('./rollback-dialog.tsx')).RollbackDialog);

const resultHealths = { pending: 'waiting', served: 'good', failed: 'bad', superseded: 'ended' } as const;
const columns = ['Release', 'Result', 'Deployed', 'Commit', 'Changes'];

/** The releases of a stack, the newest first. */
export function ReleaseSection({
  history,
  stack,
}: {
  readonly history: Known<ReleaseHistory>;
  readonly stack: Stack;
}): ReactElement {
  const [chosen, setChosen] = useState<number>();
  return (
    <Part title="Releases">
      <WhenKnown data={history} what="the releases">
        {(value) => <Releases history={value} onRollBack={setChosen} />}
      </WhenKnown>
      {chosen !== undefined && (
        <RollbackDialog
          stack={stack.name}
          namespace={stack.namespace}
          number={chosen}
          onClose={() => setChosen(undefined)}
        />
      )}
    </Part>
  );
}

function Releases({
  history,
  onRollBack,
}: {
  readonly history: ReleaseHistory;
  onRollBack(number: number): void;
}): ReactElement {
  const { live, mayRollBack, operations, releases } = history;
  if (releases.length === 0) return <p>No release is recorded yet. The next deploy records one.</p>;
  const [serving, targets] = [servingRelease(releases, live), mayRollBack ? rollbackTargets(releases, live) : []];
  return (
    <DataTable label="Releases" columns={[...columns, 'Action']} items={releases.toReversed()}>
      {(each) => {
        const failure = releaseFailure(each, operations);
        return (
          <tr key={each.number}>
            <ReleaseCells release={each} isServing={each === serving} />
            <td className="long changes">
              {failure !== undefined && (
                <p>
                  <strong>{failure}</strong>
                </p>
              )}
              <Changes release={each} before={replacedRelease(releases.slice(0, releases.indexOf(each)))} />
            </td>
            <td>
              {targets.includes(each) && (
                <button
                  type="button"
                  className="quiet"
                  aria-label={`Roll back to release ${each.number}`}
                  onClick={() => onRollBack(each.number)}
                >
                  Roll back
                </button>
              )}
            </td>
          </tr>
        );
      }}
    </DataTable>
  );
}

function ReleaseCells({
  isServing,
  release,
}: {
  readonly release: Release;
  readonly isServing: boolean;
}): ReactElement {
  const cells = releaseCells(release);
  return (
    <>
      <td>
        {release.number} <small>{cells.release.slice(String(release.number).length).trim()}</small>
      </td>
      <td>
        <ConditionText health={resultHealths[release.result]} label={cells.result} />
        {isServing && <small>runs now</small>}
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

/** `before` is the release that it has replaced, which is not one that has failed. */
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
