// Why a release stops before its first change, and what the user can do, in the words of a Compose file.
import { spaceRefusalText } from '@berth/api';
import { backupPauseAnnotation } from '@berth/api/backup';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { DataMount } from './stack-data.ts';

const causes: Partial<Record<NonNullable<DataMount['reason']>, string>> = {
  NotLocal: 'is not on the disk of a node',
  Unpinned: 'belongs to a service that is not kept on one node',
  SystemPath: 'is a path of the system',
};

function failure(cause: string, remedies: readonly string[], [mount]: readonly DataMount[]): Error {
  const disposable = `If the data is disposable, add "x-berth-backup: {${JSON.stringify(mount?.mountPath)}: false}" to the service ${mount?.container}.`;
  const last =
    'To release without snapshots from now on, add "x-berth-snapshots: false" at the top of the Compose file, and deploy.';
  const lines = [...remedies, disposable, last].map((line) => `  ${line}`);
  return new Error([`nothing was changed: this release can change data, and ${cause}`, ...lines].join('\n'));
}

/** For mounts that no snapshot can have. */
export function unsavedFailure(mounts: readonly DataMount[]): Error {
  const texts = mounts.map(
    ({ container, reason = 'BindMount', source }) =>
      `${source} (service ${container}) ${causes[reason] ?? 'needs newer servers'}`,
  );
  const cause = `no snapshot can save all of it: ${[...new Set(texts)].slice(0, 5).join('; ')}.`;
  return failure(cause, ['Keep the data in a named volume without `driver_opts`.'], mounts);
}

interface FailedSnapshot {
  readonly subject: string;
  /** As the VolumeSnapshot reports it. */
  readonly error: string;
  readonly users: readonly DataMount[];
  /** The snapshots of an earlier release that take space. */
  readonly others?: readonly string[];
}

export function snapshotFailure(
  { namespace }: DeployContext,
  { error, others = [], subject, users }: FailedSnapshot,
): Error {
  const services = [...new Set(users.map(({ container }) => container))].join(', ');
  const cause = error
    .replace(/^folder\.berth\.dev: |\. To try again, create a new snapshot$/g, '')
    .replace(`${backupPauseAnnotation} on the pod`, 'the limit of the pause');
  const names = others.map((name) => `volumesnapshot/${name}`).join(' ');
  const remedies = error.includes(spaceRefusalText)
    ? [
        'Free some space on that node, and repeat the command.',
        ...(names
          ? [`If the present data is good, delete the last earlier snapshots: "berth delete ${names} -n ${namespace}".`]
          : []),
      ]
    : [
        'Remove that cause, or wait until the node is less busy, and repeat the command.',
        `If the pause was too short, add 'annotations: {${backupPauseAnnotation}: "30"}' to ${services}, and deploy.`,
      ];
  return failure(`the snapshot of ${subject} has failed: ${cause}.`, remedies, users);
}
