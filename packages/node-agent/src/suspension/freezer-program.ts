import { messageOf, realWorld } from '@berth/world';
import { CgroupFreezer } from '../cgroup/cgroup-freezer.ts';
import type { FreezerOrder, FreezerReport } from './host-freezer.ts';
import { freezeFor } from './timed-freeze.ts';

// The process that freezes and thaws containers; see host-freezer.ts. It exits when its agent is gone and nothing is frozen.

let release = Promise.withResolvers<void>();

process.on('message', (order: FreezerOrder) => {
  if (order.kind === 'thaw') release.resolve();
  else void freeze(order).then(report, (error: unknown) => report({ kind: 'failed', message: messageOf(error) }));
});
process.on('disconnect', () => release.resolve());
// Without a report, the agent does not trust the pause.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'])
  process.on(signal, () => process.connected && process.disconnect?.());
report({ kind: 'ready' });

function report(message: FreezerReport): void {
  process.send?.(message, () => undefined);
}

async function freeze({ cgroups, limitMs }: Extract<FreezerOrder, { kind: 'freeze' }>): Promise<FreezerReport> {
  using files = new DisposableStack();
  const freezers = cgroups.map((cgroup) => files.use(new CgroupFreezer(cgroup ?? undefined)));
  release = Promise.withResolvers();
  const whileFrozen = (): Promise<void> => {
    report({ kind: 'frozen' });
    return release.promise;
  };
  return { kind: 'thawed', freeze: await freezeFor(freezers, { limitMs, whileFrozen }, realWorld) };
}
