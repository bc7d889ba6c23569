import type { ApiObject, JsonClient } from '@berth/api';
import { isOmission, omissionText, type WorkloadMount, workloadMounts } from '@berth/api/backup';
import { stackLabel } from '@berth/api/stack';
import { localityTest } from '@berth/client';
import { messageOf } from '@berth/world';

export type OmittedMount = WorkloadMount;

interface Scope {
  /** Undefined for the whole cluster. */
  readonly namespace?: string | undefined;
  readonly stack?: string;
}

const workloadKinds = [
  ['/apis/apps/v1', 'Deployment'],
  ['/apis/apps/v1', 'StatefulSet'],
  ['/apis/apps/v1', 'DaemonSet'],
  ['/apis/batch/v1', 'CronJob'],
  ['/apis/batch/v1', 'Job'],
  ['/api/v1', 'Pod'],
] as const;

/** The writable mounts that will make backups partial. If they cannot be read, it warns and resolves with undefined. */
export function omittedMounts(
  client: JsonClient,
  scope: Scope,
  warn: (text: string) => void,
): Promise<readonly OmittedMount[] | undefined> {
  return readOmitted(client, scope).catch((error: unknown): undefined => {
    warn(`Warning: cannot check which mounts backups leave out: ${messageOf(error)}`);
  });
}

export function omissionLines(mounts: readonly OmittedMount[] = []): readonly string[] {
  return mounts.map((mount) => `Backups will be incomplete, because ${omissionText(mount)}.`);
}

async function readOmitted(client: JsonClient, { namespace, stack }: Scope): Promise<readonly OmittedMount[]> {
  const prefix = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  const list = async (api: string, kind: string, labelSelector?: string): Promise<readonly ApiObject[]> => {
    const request = { path: `${api}${prefix}/${kind.toLowerCase()}s`, query: { labelSelector } };
    return (await client.json<{ readonly items: readonly ApiObject[] }>(request)).items.map((each) => ({
      ...each,
      kind,
    }));
  };
  const [isLocal, ...objects] = await Promise.all([
    localityTest(client),
    list('/api/v1', 'PersistentVolumeClaim'),
    ...workloadKinds
      // A stack has no StatefulSet, whose claims only its pods show.
      .filter(([, kind]) => stack === undefined || kind !== 'Pod')
      .map(([api, kind]) => list(api, kind, stack && `${stackLabel}=${stack}`)),
  ]);
  return workloadMounts(objects.flat(), { isLocal }).filter(isOmission);
}
