import type { ContainerLogs } from './container-logs/container-logs.ts';
import type { NodeContext } from './host-pod-ports.ts';
import { diskSpace } from './node/host-facts.ts';
import type { ContainerTable } from './pod-model/container-table.ts';
import { RequestLog, requestLogPath } from './request-log/request-log.ts';
import { logRetentionDefault } from './retained-logs/log-retention.ts';
import { RetainedLogs } from './retained-logs/retained-logs.ts';

/** The node's retained logs, and the step that secures a container's log for them and for shippers before its removal. */
export function openLogRetention(
  { host: { directories, engine }, log, options, world }: NodeContext,
  containers: ContainerTable,
  shipped: ContainerLogs | undefined,
): { readonly retainedLogs: RetainedLogs; holdLog(containerId: string): Promise<void> } {
  const retainedLogs = new RetainedLogs({
    ...(options.logRetention ?? logRetentionDefault),
    path: directories.own(directories.retainedLogs),
    engine,
    containers: () => containers.existing(),
    diskSpace,
    world,
    log,
  });
  return {
    retainedLogs,
    async holdLog(containerId) {
      await Promise.all([shipped?.hold(containerId), retainedLogs.keep(containerId)]);
    },
  };
}

export function openRequestLog({
  host: { commands, directories },
  log,
  options,
  world,
}: Pick<NodeContext, 'host' | 'log' | 'options' | 'world'>): RequestLog {
  const path = directories.own(requestLogPath(options.dataDir));
  return new RequestLog({ path, bytesMax: options.requestLogBytes, commands, world, log });
}
