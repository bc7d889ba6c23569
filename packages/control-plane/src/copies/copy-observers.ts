// What a rehearsal asks the nodes. The code is loaded with the first question.
import type { CountedDatabase, StackCopy } from '@berth/api/internal';
import type { RefusalReport } from '@berth/compose/internal';
import type { NodeReports } from '../sections/node-reports.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import type { CountPorts, CountRequest } from './table-counts.ts';

export interface CopyObservers {
  /** Why the nodes have no room for a copy with these claims of its source. Undefined if they have. */
  missingRoom(copy: StackCopy, claims: readonly string[]): Promise<string | undefined>;
  refusals(namespace: string): Promise<RefusalReport>;
  countTables(request: CountRequest): Promise<readonly CountedDatabase[]>;
}

export interface ObserverPorts extends CountPorts {
  readonly usage: UsageDirectory;
  /** Absent in a fork, which has no agents. */
  readonly reports: NodeReports | undefined;
}

export function copyObservers(ports: ObserverPorts): CopyObservers {
  return {
    missingRoom: async (copy, claims) => (await import('./copy-room.ts')).missingRoom(ports, copy, claims),
    refusals: async (namespace) => (await import('../policy/seal-refusals.ts')).refusedConnections(ports, namespace),
    countTables: async (request) => (await import('./table-counts.ts')).countTables(ports, request),
  };
}
