import { namespaceSection } from '@berth/api/stack';
import { onSharedTick, RetryLoop } from '@berth/world';
import type { ProtectionContext } from './node-protection.ts';
import { removeExpiredHomes } from './volume/delivery-records.ts';
import { returnFiles } from './volume/file-delivery.ts';

const checkMs = 60_000;

/** Starts the work on project files that no start of a container causes. */
export function openProjectFiles({ log, work, world }: ProtectionContext): Disposable {
  const { config, containers, host, podManager, sections, storage } = work;
  const { directories } = host;
  const stack = new DisposableStack();
  let listed: readonly string[] = [];
  const expire = async (): Promise<void> => {
    // A cluster always has namespaces, so no server has sent them yet.
    if (listed.length === 0) return;
    // A pod can arrive before the section that lists its namespace.
    const namespaces = {
      has: (uid: string | undefined): boolean =>
        listed.includes(uid ?? '') || config.all('Namespace').some(({ metadata }) => metadata.uid === uid),
    };
    const { retentionMs } = storage.localVolumes;
    await removeExpiredHomes(directories, { namespaces, nowMs: world.clock.wallMs(), retentionMs });
  };
  const expiry = stack.use(new RetryLoop('projectFileExpiry', expire, { world, log }));
  const tools = { access: storage.access, config, directories };
  const returns = stack.use(
    new RetryLoop('projectFileReturns', () => returnFiles(tools, podManager.reported()), { world, log, defers: true }),
  );
  containers.subscribe({
    onChange(uid) {
      const pod = podManager.pods().find(({ metadata }) => metadata.uid === uid);
      if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) returns.request();
    },
    onHealth: () => undefined,
  });
  stack.use(podManager.onPodEnd(() => returns.request()));
  for (const loop of [expiry, returns]) stack.use(onSharedTick(world.timers, checkMs, () => loop.request()));
  stack.use(
    sections.subscribe(namespaceSection, (entries) => {
      listed = [...entries.keys()];
      expiry.request();
    }),
  );
  return stack;
}
