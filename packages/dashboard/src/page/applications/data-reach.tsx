import { type PersistentVolumeClaim, volumeLabelOf } from '@berth/api';
import type { StoredBackup } from '@berth/api/backup';
import { type HealthResponse, problemTexts } from '@berth/api/health';
import type { StackCopy } from '@berth/api/stack';
import { counted } from '@berth/scenario';
import { stackCommandLine } from '@berth/stack';
import type { ReactElement, ReactNode } from 'react';
import { useTargetNames } from '../backups/use-target-names.ts';
import { storedBackupsPath } from '../cluster/backup-requests.ts';
import { useListable } from '../cluster/listable.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useClock, useObjectsIn } from '../cluster/viewing.ts';
import type { Health } from '../model/health.ts';
import { allKnown, type Known } from '../model/known.ts';
import { dayTimeText } from '../model/request-charts.ts';
import { isOfBackups } from '../model/stack-condition.ts';
import { type KeptSnapshot, restorableSets } from '../model/stack-snapshots.ts';
import type { Stack } from '../model/stacks.ts';
import { volumeBackup } from '../model/volume-backup.ts';
import { Part } from '../shell/data-table.tsx';
import { Mark } from '../shell/mark.tsx';
import { UnknownNote, WhenKnown } from '../shell/when-known.tsx';
import { EarlierMoments } from './earlier-moments.tsx';
import { ProofNote } from './proof-note.tsx';
import type { ReleaseHistory } from './use-stack.ts';

interface DataReachProps {
  readonly stack: Stack;
  readonly claimNames: readonly string[];
  readonly history: Known<ReleaseHistory>;
  readonly copies: Known<readonly StackCopy[]>;
  readonly report: Known<HealthResponse>;
}

const timeText = (time: string): string => dayTimeText(Date.parse(time));

/** The moments, the snapshots and the backups to which the stack's data can return. */
export function DataReach({ claimNames, copies, history, report, stack }: DataReachProps): ReactElement {
  const { namespace } = stack;
  const claims = useObjectsIn('persistentvolumeclaims', namespace);
  const snapshots = useListable<KeptSnapshot>('volumesnapshots.snapshot.storage.k8s.io', namespace);
  return (
    <Part title="How far back the data can go">
      {claimNames.length === 0 ? (
        <p>The stack has no volumes.</p>
      ) : (
        <>
          <EarlierMoments claims={claims.state === 'known' ? claims.value : []} stack={stack} />
          <WhenKnown data={allKnown({ history, snapshots })} what="the snapshots">
            {(value) => <Snapshots {...value} stack={stack} />}
          </WhenKnown>
          <WhenKnown data={claims} what="the backups">
            {(all) => (
              <Backups
                namespace={namespace}
                claims={all.filter(({ metadata }) => claimNames.includes(metadata.name))}
              />
            )}
          </WhenKnown>
          <Warnings report={report} />
          <WhenKnown data={copies} what="the proofs of its backups">
            {(all) => <ProofNote copies={all} namespace={namespace} />}
          </WhenKnown>
        </>
      )}
    </Part>
  );
}

function Fact({ children, health }: { readonly health: Health; readonly children: ReactNode }): ReactElement {
  return (
    <li>
      <Mark health={health} />
      <p>{children}</p>
    </li>
  );
}

/** Those that `berth status` prints, such as backups on the same disk as the data. */
function Warnings({ report }: Pick<DataReachProps, 'report'>): ReactElement {
  return (
    <WhenKnown data={report} what="the warnings about backups">
      {({ problems }) => (
        <ul className="stack-facts" aria-label="Warnings about the data">
          {problems.filter(isOfBackups).map((problem) => {
            const { message } = problemTexts(problem);
            return (
              <Fact
                key={`${problem.subject.name} ${message}`}
                health={problem.severity === 'Critical' ? 'bad' : 'waiting'}
              >
                {problem.volume === undefined ? message : `${problem.volume}: ${message}`}
              </Fact>
            );
          })}
        </ul>
      )}
    </WhenKnown>
  );
}

function Snapshots({
  history,
  snapshots,
  stack: { name, namespace },
}: {
  readonly history: ReleaseHistory;
  readonly snapshots: readonly KeptSnapshot[];
  readonly stack: Stack;
}): ReactElement {
  const sets = restorableSets(history.releases, snapshots);
  const command = stackCommandLine('rollback', { namespace, stack: name });
  return (
    <ul className="stack-facts" aria-label="Snapshots">
      {sets.length === 0 && <Fact health="ended">No release has a snapshot of the data.</Fact>}
      {sets.map(({ release: { number, time } }) => (
        <Fact key={number} health="good">
          Snapshot from before release {number}
          {time === undefined ? '' : `, ${timeText(time)}`}: <code>{`${command} --data --before ${number}`}</code>
        </Fact>
      ))}
    </ul>
  );
}

function Backups({
  claims,
  namespace,
}: {
  readonly claims: readonly PersistentVolumeClaim[];
  readonly namespace: string;
}): ReactElement {
  const nowMs = useClock();
  const volumes = claims.map((claim) => ({ name: volumeLabelOf(claim), ...volumeBackup(claim, nowMs) }));
  const lasts = volumes.flatMap(({ last }) => last?.time ?? []);
  const groups = Map.groupBy(volumes, ({ label }) => label);
  return (
    <>
      <ul className="stack-facts" aria-label="Backups">
        {[...groups].map(([label, same]) => (
          <Fact key={label} health={same[0]?.health ?? 'unknown'}>
            Last backup of {same.map(({ name }) => name).join(', ')}: <strong>{label}</strong>
          </Fact>
        ))}
      </ul>
      {lasts.length > 0 && <Targets namespace={namespace} lastTimes={lasts.join()} />}
    </>
  );
}

function Targets(props: Readonly<Record<'lastTimes' | 'namespace', string>>): ReactElement {
  return (
    <WhenKnown data={useTargetNames(props.namespace)} what="the backup targets">
      {(names) => names.map((name) => <TargetReach key={name} name={name} {...props} />)}
    </WhenKnown>
  );
}

/** Reading a target runs restic, so it is read again only after another backup. */
function TargetReach({
  lastTimes,
  name,
  namespace,
}: Readonly<Record<'lastTimes' | 'name' | 'namespace', string>>): ReactElement {
  const list = useApiQuery<{ readonly items: readonly StoredBackup[] }>(storedBackupsPath(namespace, name), {
    of: lastTimes,
  });
  if (list.state !== 'known') return <UnknownNote data={list} what={`the backups in the target ${name}`} />;
  const times = list.value.items.map(({ time }) => time).toSorted();
  const [oldest] = times;
  if (oldest === undefined) return <p>The target {name} has no backup of this namespace.</p>;
  return (
    <p>
      The target {name} has {counted(times.length, 'backup')} of this namespace, back to{' '}
      <strong>{timeText(oldest)}</strong>.
    </p>
  );
}
