import { fileSystemSection } from '@berth/api';
import { onSharedTick, type World } from '@berth/world';
import type { Log } from './logging/log.ts';
import type { NodeWork } from './node-work.ts';
import { ConversionRunner } from './volume/file-system/conversion-runner.ts';
import { SteadyFacts } from './volume/file-system/file-system-facts.ts';
import { VolumeUsers } from './volume/file-system/volume-users.ts';

const reportMs = 2_000;
/** A change of the free space is reported from this share on. */
const reportedShare = 0.01;

type NodeConversions = Pick<ConversionRunner, 'around' | 'assign'> & Disposable;

/** Reports the volume file system, and runs this node's part of a StorageConversion. */
export function openConversions(work: NodeWork, world: World, log: Log): NodeConversions {
  const { config, host, podManager, sections, storage } = work;
  const { directories, fileSystem } = host;
  const stack = new DisposableStack();
  const runner = stack.use(
    new ConversionRunner({
      ...{ world, log },
      machine: fileSystem,
      users: new VolumeUsers({ pods: podManager, config, path: directories.persistent }),
      gate: storage.gate,
      disk: storage.disk,
    }),
  );
  const reported = new SteadyFacts(reportedShare);
  const report = (): void => {
    const before = reported.value;
    const facts = reported.update(fileSystem.facts);
    if (facts !== before) sections.report(fileSystemSection, facts ?? ({} as never));
  };
  stack.use(sections.subscribe(fileSystemSection, report));
  stack.use(onSharedTick(world.timers, reportMs, report));
  return {
    around: (others) => runner.around(others),
    assign: (tasks) => runner.assign(tasks),
    [Symbol.dispose]: () => stack.dispose(),
  };
}
