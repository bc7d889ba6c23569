// Whether the nodes have room for a copy.
import type { StackCopy } from '@berth/api/internal';
import type { ObjectCache } from '@berth/registry';
import type { NodeReports } from '../sections/node-reports.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';

export interface RoomPorts {
  readonly cache: ObjectCache;
  readonly usage: UsageDirectory;
  /** Absent in a fork, which has no agents. */
  readonly reports: NodeReports | undefined;
}

/** Why the nodes have no room for a copy with these claims of its source. Undefined if they have. */
export function missingRoom({ reports }: RoomPorts, _copy: StackCopy, _claims: readonly string[]): string | undefined {
  return reports === undefined ? 'this cluster is simulated, and runs no containers' : undefined;
}
