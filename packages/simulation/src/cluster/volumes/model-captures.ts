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
  const copy: Omit<agentParts.LocalCopy, 'isCloned' | 'remember' | typeof Symbol.asyncDispose> = {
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

/** Runs the product's freeze outside of the agent's process. It ends early when the agent dies. */
export function modelFreezer({ disk: { engine }, process }: VolumeAgentPorts): agentParts.NodeFreezer {
  const freeze = (ids: readonly string[], limitMs: number, work: () => Promise<unknown>) =>
    new Promise<Awaited<ReturnType<typeof agentParts.freezeFor>>>((resolve) => {
      const release = Promise.withResolvers<unknown>();
      process.died.addEventListener('abort', release.resolve);
      const whileFrozen = (): Promise<unknown> => {
        process.deliver(() => void Promise.allSettled([work()]).then(release.resolve));
        return release.promise;
      };
      const freezers = ids.map((id) => engine.freezerOf(id));
      void agentParts.freezeFor(freezers, { limitMs, whileFrozen }, engine.kernel.world).then((result) => {
        process.died.removeEventListener('abort', release.resolve);
        process.deliver(() => resolve(result));
      });
    });
  return {
    start: () => process.later(50, () => ({ freeze, [Symbol.dispose]: () => undefined })),
    stateOf: async (id) => engine.freezerOf(id).state(),
    thaw: async (id) => await engine.freezerOf(id).set('thawed'),
  };
}

/** Runs the post hooks at their deadline, or when the agent dies. */
export function modelWatchdog({ disk, process }: VolumeAgentPorts): agentParts.Watchdog {
  const { kernel } = disk.engine;
  const engine = disk.engine.connect(kernel);
  const records = new agentParts.PostHookRecords(recordDirectories.hooks, disk.recordsOf(kernel));
  let waiting: { readonly order: agentParts.WatchdogOrder; readonly timer: Disposable } | undefined;
  const life = new DisposableStack();
  const retry = async (action: () => Promise<unknown>): Promise<void> => {
    for (let attempt = 0; attempt < watchdogAttemptsMax && !life.disposed; attempt++) {
      const [outcome] = await Promise.allSettled([action()]);
      if (outcome.status === 'fulfilled') return;
      await kernel.world.timers.sleep(watchdogRetryMs);
    }
  };
  const carryOut = async (order: agentParts.WatchdogOrder): Promise<void> => {
    waiting = undefined;
    await retry(() => Promise.all(order.calls.map((call) => records.complete(engine, call))));
  };
  const schedule = (order: agentParts.WatchdogOrder, afterMs: number): void => {
    waiting?.timer[Symbol.dispose]();
    waiting = { order, timer: life.use(kernel.schedule(afterMs, () => void carryOut(order))) };
  };
  const agentDied = (): void => {
    if (waiting?.order.isPreHookRunning === false) schedule(waiting.order, 0);
  };
  process.died.addEventListener('abort', agentDied);
  life.defer(() => process.died.removeEventListener('abort', agentDied));
  return {
    order: (order) => process.later(1, () => schedule(order, order.afterMs)),
    [Symbol.dispose]: () => life.dispose(),
  };
}
