// The database servers that an agent has found in the containers of a stack's pod, as conditions of that pod.
import type { Pod } from '../core/v1/pod.ts';
import type { PodCondition } from '../core/v1/pod-status.ts';
import type { DatabaseKind } from './database-kind.ts';
import { databaseKinds } from './database-table.ts';

export interface RunningDatabase {
  readonly container: string;
  readonly kind: DatabaseKind;
  /** The data directory, as a path in the container without symbolic links. */
  readonly directory: string;
}

function typePrefixOf({ name }: DatabaseKind): string {
  return `${name}.database.berth.dev/`;
}

/** The type names the kind and the container, and the message is the directory. */
export function databaseCondition({ container, directory, kind }: RunningDatabase): PodCondition & { status: 'True' } {
  return { type: typePrefixOf(kind) + container, status: 'True', reason: 'ServerFound', message: directory };
}

/**
 * An entry stays while its container is stopped or restarts. A server is missing for its first seconds, and on the
 * nodes of releases up to 0.6.0.
 */
export function runningDatabases({ status }: Pick<Pod, 'status'>): readonly RunningDatabase[] {
  return (status?.conditions ?? []).flatMap(({ message: directory = '', status: state, type }) => {
    const kind = databaseKinds.find((each) => type.startsWith(typePrefixOf(each)));
    if (kind === undefined || state !== 'True') return [];
    return [{ container: type.slice(typePrefixOf(kind).length), kind, directory }];
  });
}
