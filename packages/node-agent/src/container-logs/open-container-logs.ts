import { messageOf } from '../engine/engine-error.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { ContainerLogs, type ContainerLogsOptions } from './container-logs.ts';
import { LogDirectory } from './log-directory.ts';
import { LogRecords } from './log-records.ts';

export interface NodeLogsOptions extends Pick<ContainerLogsOptions, 'log' | 'onGap' | 'world'> {
  readonly host: { readonly engine: ContainerLogsOptions['engine']; readonly directories: PodDirectories };
  readonly dataDir: string;
  readonly containerLogDir?: string | undefined;
}

/** Undefined when log files are switched off; those of an earlier agent are then removed. Never rejects. */
export async function openContainerLogs(options: NodeLogsOptions): Promise<ContainerLogs | undefined> {
  const { containerLogDir, dataDir, log, host, onGap, world } = options;
  const records = new LogRecords(host.directories, dataDir);
  if (containerLogDir === undefined) {
    await records
      .removeAll()
      .catch((error: unknown) => log.warn({ error: messageOf(error) }, 'cannot remove earlier container log files'));
    return undefined;
  }
  const directory = new LogDirectory(containerLogDir, host.directories.root);
  return await ContainerLogs.open({ engine: host.engine, directory, records, onGap, world, log });
}
