import { storageCommand } from '@berth/api';
import type { SetupResult } from '@berth/node-agent';
import type { CheckResult } from './preflight.ts';

/** The flags with which an installation chooses the volume file system of a new node. */
export interface VolumeFlags {
  /** True by default. */
  readonly loopFile?: boolean;
  readonly volumeDisk?: string;
}

/** The same flags for the installation on another machine. The default needs none. */
export function volumeArguments({ loopFile, volumeDisk }: VolumeFlags): readonly string[] {
  if (volumeDisk !== undefined) return ['--volume-disk', volumeDisk];
  return loopFile === false ? ['--no-loop-file'] : [];
}

/** The remedy for a node that keeps its volumes where they are. */
export function conversionCommand(nodeName: string, { volumeDisk }: VolumeFlags): string {
  return volumeDisk === undefined
    ? storageCommand(nodeName)
    : storageCommand(nodeName, 'UseDisk').replace('DEVICE', () => volumeDisk);
}

export function setupReport({ disk, outcome, text }: SetupResult, nodeName: string, flags: VolumeFlags): CheckResult {
  const title = 'volumes';
  const command = conversionCommand(nodeName, flags);
  if (outcome === 'created') return { title, state: 'passed', detail: `XFS with reflinks in ${text}` };
  if (outcome === 'present' && (flags.volumeDisk === undefined || disk === flags.volumeDisk))
    return { title, state: 'passed', detail: `${text} has reflinks` };
  if (outcome === 'unavailable')
    return {
      ...{ title, state: 'warning' },
      detail: `no loop file, because ${text}`,
      remedy: `without reflinks, backups and snapshots of large databases are slow. When the cause is removed, run: ${command}`,
    };
  return { title, state: 'warning', detail: `they stay on ${text}, because the node is not new`, remedy: command };
}
