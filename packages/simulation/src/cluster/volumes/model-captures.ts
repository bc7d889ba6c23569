import { agentParts } from '@berth/node-agent';
import { recordDirectories } from './node-disk.ts';
import type { VolumeAgent, VolumeAgentPorts } from './volume-agent.ts';
import { type Content, copyDelay } from './volume-world.ts';

export interface ModelCapture extends agentParts.Capture {
  readonly contents: ReadonlyMap<string, Content | undefined>;
}

const watchdogRetryMs = 2_000;
const watchdogAttemptsMax = 60;

/** Runs the product's passes. Each pass copies one directory after the other, so only a pause makes them match. */
export async function takeCapture(
  { ports: { containers, disk, process }, space, suspension }: VolumeAgent,
  request: agentParts.CaptureRequest,
): Promise<ModelCapture> {
  const { directories } = request;
  const { world } = process;
  const contents = new Map<string, Content | undefined>();
  const hasClones = world.random.integer(2) === 0;
  const copy: Omit<agentParts.LocalCopy, 'remember' | typeof Symbol.asyncDispose> = {
    method: hasClones ? 'Reflink' : 'Staging',
    ...{ hasClones, lacksReflinks: !hasClones, lacksWatcher: false },
    failure: undefined,
    cloneEarly: async () => undefined,
    confirm: async () => true,
    sync: ({ signal }) => copyDelay(process, signal),
    async scan({ signal }) {
      await world.timers.sleep(50, signal);
      const isSame = directories.every((name) => contents.get(name) === disk.read(name));
      return { totalBytes: 1, staleBytes: isSame ? 0 : 1, state: isSame ? 'unchanged' : 'changed' };
    },
    async pass({ signal }) {
      for (const name of directories) {
        await copyDelay(process, signal);
        contents.set(name, disk.read(name));
      }
    },
  };
  const result = await new agentParts.CaptureRun({
    ...{ request, space, suspension, world },
    nodeName: 'node',
    copy: copy as agentParts.LocalCopy,
    async users() {
      const uids = disk.podsMounting(...directories);
      const members = uids.flatMap((uid) => containers.ofPod(uid).filter(agentParts.isMember));
      const isStarting = members.some(({ removed, state }) => !removed && state.kind === 'created');
      const states = members.map(({ id, state }) => id + JSON.stringify(state));
      return { uids, fingerprint: isStarting ? undefined : states.toSorted().join() };
    },
    discard: async () => contents.clear(),
  }).run();
  if (result.method === 'Live') for (const name of directories) contents.set(name, disk.read(name));
  return { ...result, contents, pathOf: (name) => name, [Symbol.asyncDispose]: async () => undefined };
}

/** Carries out its orders at their deadline, or when the agent dies. */
export function modelWatchdog({ disk, process }: VolumeAgentPorts): agentParts.Watchdog {
  const { kernel } = disk.engine;
  const engine = disk.engine.connect(kernel);
  const records = new agentParts.PostHookRecords(recordDirectories.hooks, disk.recordsOf(kernel));
  const waiting = new Map<string, { readonly order: agentParts.WatchdogOrder; readonly timer: Disposable }>();
  const life = new DisposableStack();
  const retry = async (action: () => Promise<unknown>): Promise<void> => {
    for (let attempt = 0; attempt < watchdogAttemptsMax && !life.disposed; attempt++) {
      const [outcome] = await Promise.allSettled([action()]);
      if (outcome.status === 'fulfilled') return;
      await kernel.world.timers.sleep(watchdogRetryMs);
    }
  };
  const carryOut = async (order: agentParts.WatchdogOrder): Promise<void> => {
    waiting.delete(order.kind);
    if (order.kind === 'hooks')
      return await retry(() => Promise.all(order.calls.map((call) => records.complete(engine, call))));
    const resume = () => retry(() => Promise.all(order.containerIds.map((id) => engine.setPaused(id, 'running'))));
    await resume();
    await kernel.later(watchdogRetryMs, resume);
  };
  const schedule = (order: agentParts.WatchdogOrder, afterMs: number): void => {
    waiting.get(order.kind)?.timer[Symbol.dispose]();
    waiting.set(order.kind, { order, timer: life.use(kernel.schedule(afterMs, () => void carryOut(order))) });
  };
  const agentDied = (): void => {
    for (const { order } of [...waiting.values()])
      if (order.kind === 'resume' || !order.isPreHookRunning) schedule(order, 0);
  };
  process.died.addEventListener('abort', agentDied);
  life.defer(() => process.died.removeEventListener('abort', agentDied));
  return {
    order: (order) => process.later(1, () => schedule(order, order.afterMs)),
    [Symbol.dispose]: () => life.dispose(),
  };
}
