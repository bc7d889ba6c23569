import { type Kind, type Node, resources, storedKinds } from '@berth/api';
import {
  allControllers,
  type Controller,
  type ControllerSettings,
  type DemandReadings,
  type EventDraft,
  type Resource,
  type View,
} from '@berth/controllers';
import type { ObjectChange } from '@berth/registry';
import type { Fence } from '@berth/store';
import { StallDetector, type World } from '@berth/world';
import type { Logger } from 'pino';
import { catchUp } from './cache-barrier.ts';
import { clusterView } from './cluster-view.ts';
import { ControlLoop } from './control-loop.ts';
import type { CrashRecord } from './crash-record.ts';
import type { EventReport, RecordEvent } from './event-report.ts';
import type { Leadership } from './leadership.ts';
import { LoopDispatcher } from './loop-dispatcher.ts';
import type { LoopMetrics } from './loop-metrics.ts';
import type { ApiServers, LoopCache, LoopExtensions, LoopRegistry, NodeSessions, PodUsages } from './loop-ports.ts';
import { PlanGuard } from './plan-guard.ts';

export interface ControllersOptions {
  readonly registry: LoopRegistry;
  readonly cache: LoopCache;
  readonly sessions: NodeSessions;
  readonly apiServers: ApiServers;
  readonly serverNames?: View['serverNames'];
  readonly podUsage: PodUsages;
  readonly readings: View['metrics'];
  /** Default: no proxy reports. */
  readonly proxyDemand?: DemandReadings & { onHeld(listener: (serviceKey: string) => void): Disposable };
  /** Default: no extension API servers. */
  readonly extensionContent?: View['extensionContent'];
  readonly canaries?: Pick<View, 'hasModelledNodes' | 'hasReflinks' | 'revisionTraffic'>;
  /** Default: there are none. */
  readonly extensions?: LoopExtensions;
  /** The fence of the leadership term in which these loops run. Every write carries it. */
  readonly fence: Fence;
  readonly world: World;
  readonly log: Logger;
  readonly metrics: LoopMetrics;
  readonly recordEvent: RecordEvent;
  readonly settings: ControllerSettings;
  /**
   * The earliest time at which agents can be expected to have found this server, on the monotonic clock. Default:
   * immediately.
   */
  readonly agentsExpectedFromMs?: number;
  /** Absent where no process can die, as in a fork. */
  readonly crashes?: CrashRecord;
  /** Default: all of `@berth/controllers`. */
  readonly controllers?: readonly Controller[];
}

/** The API server shares this thread, so the loops yield after this time. */
const sliceMs = 5;

/**
 * Runs all control loops for one leadership term. They start once the cache contains every write acknowledged under
 * earlier leaders, and stop when the store reports another leader. Disposing waits for the writes in progress. Nothing
 * is written after that.
 */
export function startControllers(options: ControllersOptions): AsyncDisposable {
  const { cache, extensions, log, registry, sessions, world } = options;
  const stopping = new AbortController();
  const view = clusterView(options);
  const stallDetector = new StallDetector(world, options.agentsExpectedFromMs);
  const leadership: Leadership = {
    ...options,
    view,
    guard: new PlanGuard({
      clock: world.clock,
      crashes: options.crashes,
      podCount: () => cache.of(resources.pods).size ?? 0,
    }),
    extensions: undefined,
    stallDetector,
    signal: stopping.signal,
    emitEvent: (loop, event) => options.recordEvent(reportOf(loop, event)),
    catchUp: () => catchUp(options, stopping.signal),
    end() {
      if (stopping.signal.aborted) return;
      log.info('another server is the leader: stopping the control loops');
      stopping.abort(new Error('another server is the leader'));
    },
  };
  const loops: ControlLoop[] = [];
  const dispatcher = new LoopDispatcher(world, loops, leadership.guard);
  const listening = new DisposableStack();
  const running = run().catch((error: unknown) => {
    if (!stopping.signal.aborted) log.error({ err: error }, 'failed to start the control loops');
  });

  async function run(): Promise<void> {
    await leadership.catchUp();
    const withExtensions: Leadership = { ...leadership, extensions, view: extensions?.widen(view) ?? view };
    for (const controller of options.controllers ?? allControllers(options.settings)) {
      const loop = new ControlLoop(controller, controller.seesExtensions ? withExtensions : leadership, () =>
        dispatcher.wake(),
      );
      loops.push(loop);
      if (controller.seesExtensions && extensions !== undefined)
        listening.use(offerExtensions(withExtensions, extensions, loop));
    }
    listening.use(
      cache.onChange((change) => isReturnOfNode(change) && sessions.noteReady?.(change.key), {
        resources: [resources.nodes.resource],
      }),
    );
    for (const loop of loops) listening.use(loop.follow(cache));
    listening.use(
      sessions.onChange((nodeName) => {
        for (const loop of loops) loop.nodeSessionChanged(nodeName);
      }),
    );
    listening.use(
      options.proxyDemand?.onHeld((serviceKey) => {
        for (const loop of loops) loop.requestsHeld(serviceKey);
      }),
    );
    const offer = (kinds: readonly Kind[]): Promise<void> => offerObjects(leadership, resourcesOf(kinds), loops);
    // The stored objects of a newly served kind are also new to these loops.
    listening.use(
      registry.kinds.onChange((added) => {
        offer(added).catch((error: unknown) => {
          if (!stopping.signal.aborted) log.error({ err: error }, 'failed to enqueue the objects of a new kind');
        });
      }),
    );
    await offer(registry.kinds.all);
  }

  return {
    async [Symbol.asyncDispose]() {
      stopping.abort(new Error('the control loops are stopped'));
      await running;
      listening.dispose();
      dispatcher[Symbol.dispose]();
      await Promise.all(loops.map((loop) => loop[Symbol.asyncDispose]()));
      stallDetector[Symbol.dispose]();
    },
  };
}

function isReturnOfNode({ after, before }: ObjectChange): boolean {
  const [was, is] = [before, after].map(
    (node) => (node as Node | undefined)?.status?.conditions?.find(({ type }) => type === 'Ready')?.status,
  );
  return was === 'Unknown' && (is === 'True' || is === 'False');
}

function resourcesOf(kinds: readonly Kind[]): readonly Resource[] {
  return storedKinds(kinds).map(({ resource }) => resource);
}

/**
 * Once a kind is listed, any object may turn out to have lost an owner of that kind. One pass covers all kinds that
 * were listed during the previous pass.
 */
function offerExtensions(leadership: Leadership, extensions: LoopExtensions, loop: ControlLoop): Disposable {
  let passes = Promise.resolve();
  let isDue = false;
  const offerAll = (): void => {
    if (isDue) return;
    isDue = true;
    passes = passes
      .then(() => {
        isDue = false;
        return offerObjects(leadership, [...resourcesOf(leadership.view.kinds()), ...extensions.resources], [loop]);
      })
      .catch((error: unknown) => {
        if (!leadership.signal.aborted)
          leadership.log.error({ err: error }, 'failed to enqueue the dependents of a new kind');
      });
  };
  const listening = new DisposableStack();
  listening.use(extensions.onChange((change) => loop.offer(change)));
  listening.use(extensions.onListed(offerAll));
  if (extensions.resources.length > 0) offerAll();
  return listening;
}

/** Enqueues the existing objects. Works in time slices, because there may be a hundred thousand of them. */
async function offerObjects(
  { signal, view, world }: Leadership,
  offered: readonly Resource[],
  loops: readonly ControlLoop[],
): Promise<void> {
  let sliceEndsMs = world.clock.monotonicMs() + sliceMs;
  for (const resource of offered) {
    const watching = loops.filter((loop) => loop.watches(resource));
    for (const after of view.of(resource).list()) {
      for (const loop of watching) loop.offer({ resource, after });
      if (world.clock.monotonicMs() < sliceEndsMs) continue;
      await world.timers.sleep(0, signal);
      sliceEndsMs = world.clock.monotonicMs() + sliceMs;
    }
  }
}

function reportOf(loop: string, { about, type, reason, message }: EventDraft): EventReport {
  const { apiVersion, kind, metadata } = about;
  const { namespace, name, uid, resourceVersion } = metadata;
  return {
    about: { apiVersion, kind, ...(namespace === undefined ? {} : { namespace }), name, uid, resourceVersion },
    type,
    reason,
    message,
    component: `${loop}-controller`,
  };
}
