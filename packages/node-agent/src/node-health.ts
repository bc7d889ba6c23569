import { describeFileSystem } from '@berth/api';
import type { NodeContext } from './host-pod-ports.ts';
import { ipv6Problem } from './ipv6/host-ipv6.ts';
import { DiskWatch } from './node/disk-watch.ts';
import { diskSpace, memoryAvailableBytes, pidsInUse } from './node/host-facts.ts';
import { NodeWatch, type NodeWatchOptions } from './node/node-watch.ts';
import { refreshFacts } from './node-facts.ts';
import type { NodeStorage } from './node-storage.ts';
import type { RetainedLogs } from './retained-logs/retained-logs.ts';
import { SteadyFacts } from './volume/file-system/file-system-facts.ts';

interface WatchContext extends Pick<NodeContext, 'facts' | 'host' | 'options' | 'world'> {
  readonly retainedLogs?: Pick<RetainedLogs, 'measure'>;
}

/** Watches everything on this machine that the Node's conditions report. */
export function openNodeWatch(
  { facts, host, options, retainedLogs, world }: WatchContext,
  storage: NodeStorage,
  networkApplied: Promise<unknown>,
  onChange: NodeWatchOptions['onChange'],
): NodeWatch {
  const { engine, engineFacts, directories } = host;
  const { imageDirectory, rootDirectory, unenforced } = engineFacts.fixed;
  const { nodeIpv6 } = options;
  const disks = [
    { path: options.dataDir, holds: "the agent's data" },
    { path: directories.onDisk, holds: 'emptyDir volumes' },
    { path: directories.persistent, holds: 'persistent volumes' },
    { path: options.runtimeDir, holds: 'Secret volumes' },
    { path: rootDirectory, holds: 'containers and their logs' },
    ...(imageDirectory === rootDirectory ? [] : [{ path: imageDirectory, holds: 'images' }]),
  ];
  const measure = (path: string) => retainedLogs?.measure(path) ?? diskSpace(path);
  // Each change is a write to the store, so the figures change only by a fifth.
  const described = new SteadyFacts(0.2);
  return new NodeWatch({
    engine,
    world,
    disks: new DiskWatch(disks, (path) => measure(directories.own(path)), world.timers),
    memoryAvailableBytes,
    pidsFreeShare: async () => 1 - (await pidsInUse()) / host.pidsMax,
    volumeProblems: () => storage.disk.problems(),
    fileSystem() {
      const steady = described.update(host.fileSystem.facts);
      return steady && describeFileSystem(steady);
    },
    unresponsiveVolumes: () => storage.access.unresponsivePaths(),
    ipv6Address: async () => (nodeIpv6 && (await ipv6Problem(nodeIpv6)) === undefined ? nodeIpv6 : undefined),
    readFacts: () => refreshFacts(options, host, facts),
    unenforced,
    networkApplied,
    onChange,
  });
}
