// What a copy asks the nodes. The code is loaded with the first question.

import { resources } from '@berth/api';
import type { DataReport } from '@berth/api/databases';
import type { StackCopy } from '@berth/api/stack';
import type { BackupPlacement, CopyPorts, RefusalReport } from '@berth/stack';
import type { NodeReports } from '../sections/node-reports.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import { usageOfPod } from '../usage/usage-objects.ts';
import type { CopyDataRequest, DataPorts } from './data-requests.ts';

export interface CopyObservers {
  /** Why the nodes have no room for a copy with these claims of its source. Undefined if they have. */
  missingRoom(copy: StackCopy, claims: readonly string[]): Promise<string | undefined>;
  nodeFor(copy: StackCopy, placement: BackupPlacement): ReturnType<CopyPorts['nodeFor']>;
  refusals(namespace: string): Promise<RefusalReport>;
  usedCores(namespace: string): ReadonlyMap<string, number>;
  readData(request: CopyDataRequest): Promise<DataReport>;
}

export interface ObserverPorts extends DataPorts {
  readonly usage: UsageDirectory;
  /** Absent in a fork, which has no agents. */
  readonly reports: NodeReports | undefined;
}

export function copyObservers(ports: ObserverPorts): CopyObservers {
  return {
    missingRoom: async (copy, claims) => (await import('./copy-room.ts')).missingRoom(ports, copy, claims),
    nodeFor: async (copy, placement) => (await import('./copy-room.ts')).nodeForBackup(ports, copy, placement),
    refusals: async (namespace) => (await import('../policy/seal-refusals.ts')).refusedConnections(ports, namespace),
    usedCores(namespace) {
      const cores = new Map<string, number>();
      for (const pod of ports.cache.of(resources.pods).list(namespace)) {
        const { containers = [] } = usageOfPod(pod, ports.usage) ?? {};
        cores.set(pod.metadata.name, containers.reduce((sum, { cpuNanocores }) => sum + cpuNanocores, 0) / 1e9);
      }
      return cores;
    },
    readData: async (request) => (await import('./data-requests.ts')).readData(ports, request),
  };
}
