import type { World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { ipv6Problem } from './ipv6/host-ipv6.ts';
import { DiskWatch } from './node/disk-watch.ts';
import { diskSpace, memoryAvailableBytes, pidsInUse } from './node/host-facts.ts';
import { NodeWatch, type NodeWatchOptions } from './node/node-watch.ts';
import type { NodeStorage } from './node-storage.ts';
import type { Host } from './open-host.ts';

/** Watches everything on this machine that the Node's conditions report. */
export function openNodeWatch(
  { host, options, world }: { readonly host: Host; readonly options: AgentOptions; readonly world: World },
  storage: NodeStorage,
  onChange: NodeWatchOptions['onChange'],
): NodeWatch {
  const { engine, engineInfo, directories, imageDirectory } = host;
  const { nodeIpv6 } = options;
  const disks = [
    { path: options.dataDir, holds: "the agent's data" },
    { path: directories.onDisk, holds: 'emptyDir volumes' },
    { path: directories.persistent, holds: 'persistent volumes' },
    { path: options.runtimeDir, holds: 'Secret volumes' },
    { path: engineInfo.rootDirectory, holds: 'containers and their logs' },
    ...(imageDirectory === engineInfo.rootDirectory ? [] : [{ path: imageDirectory, holds: 'images' }]),
  ];
  return new NodeWatch({
    engine,
    world,
    disks: new DiskWatch(disks, (path) => diskSpace(directories.own(path)), world.timers),
    memoryAvailableBytes,
    pidsFreeShare: async () => 1 - (await pidsInUse()) / host.pidsMax,
    volumeProblems: () => storage.disk.problems(),
    unresponsiveVolumes: () => storage.access.unresponsivePaths(),
    ipv6Address: async () => (nodeIpv6 && (await ipv6Problem(nodeIpv6)) === undefined ? nodeIpv6 : undefined),
    onChange,
  });
}
