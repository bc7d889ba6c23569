import type { ApiObject } from '@berth/api';
import { type Deadlines, type HistoryClient, keptDeletionsInTime } from '@berth/client';
import { type Finding, finding } from './findings.ts';

interface SearchPlace {
  readonly client: HistoryClient;
  readonly namespace: string;
  readonly world: { readonly timers: Deadlines };
}

/** For the claims among the objects that a deploy creates. */
export async function deletedData(
  { client, namespace, world }: SearchPlace,
  created: readonly ApiObject[],
): Promise<readonly Finding[]> {
  const claims = created.flatMap(({ kind, metadata: { name } }) =>
    kind === 'PersistentVolumeClaim' && name ? { namespace, name } : [],
  );
  const found = await keptDeletionsInTime(client, world.timers, claims);
  return [...found].map(([name, kept]) =>
    kept === 'unknown'
      ? finding(
          'unchecked',
          name,
          `the search for deleted data of the new claim ${name} took too long`,
          `"berth volume list -n ${namespace}" shows whether a node has any`,
        )
      : finding(
          'deleted-data',
          name,
          `claim ${name} starts empty, but its node still has the data that was deleted at ${kept.deletedAt}`,
          `To bring it back, run "${kept.command}"`,
        ),
  );
}
