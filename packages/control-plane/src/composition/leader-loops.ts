import type { Pod, Stored } from '@berth/api';
import { type ControllerSettings, defaultTimings } from '@berth/controllers';
import type { Fence } from '@berth/store';
import type { ExtensionApis } from '../aggregation/extension-apis.ts';
import { ExtensionObjects } from '../aggregation/extension-objects.ts';
import { NamespaceSweeps } from '../aggregation/namespace-sweeps.ts';
import { ChangeRecorder } from '../audit/change-recorder.ts';
import { apiServerAddresses } from '../cluster/server-list.ts';
import type { EventReport } from '../loops/event-recorder.ts';
import { startControllers } from '../loops/start-controllers.ts';
import { whileLeader } from '../loops/while-leader.ts';
import { type SchedulingEvent, startScheduling } from '../scheduling/scheduling-loop.ts';
import { AdapterMetrics } from '../usage/adapter-metrics.ts';
import { CustomMetrics } from '../usage/custom-metrics.ts';
import { usageOfPod } from '../usage/usage-objects.ts';
import { kubernetesServiceIp } from './cluster-directory.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

/**
 * After an outage of all servers, such as a reboot of the only one, the first leader extends its grace period by this
 * factor. Disconnected agents try each server for up to 8 s and then back off for up to 4 s.
 */
const outageGraceFactor = 3;

/**
 * Runs the controllers and the scheduler on the leader, with every write fenced by the leadership term. They restart
 * when the CA bundle changes, because it is published in every namespace.
 */
export function startLeaderLoops(
  context: ServerContext,
  state: ServerState,
  nodes: ServerNodes,
  extensions: ExtensionApis,
): AsyncDisposable {
  const { trust, world } = context;
  const startedMs = world.clock.monotonicMs();
  const start = (): AsyncDisposable => startLoops(context, state, nodes, extensions, startedMs);
  let loops = start();
  let last = trust.trusted;
  const following = trust.onChange(async () => {
    if (trust.trusted === last) return;
    last = trust.trusted;
    await loops[Symbol.asyncDispose]();
    loops = start();
  });
  return {
    async [Symbol.asyncDispose]() {
      following[Symbol.dispose]();
      await loops[Symbol.asyncDispose]();
    },
  };
}

function startLoops(
  context: ServerContext,
  state: ServerState,
  nodes: ServerNodes,
  extensions: ExtensionApis,
  startedMs: number,
): AsyncDisposable {
  const { log, loopMetrics, metrics, options, world } = context;
  const { schedulers } = options;
  const { cache, events, registry, self, store } = state;
  const apiServers = apiServerAddresses(store, self);
  const settings = controllerSettings(context);
  return whileLeader(store, (fence: Fence) => {
    const loops = new AsyncDisposableStack();
    const common = { registry, cache, fence, world, log };
    const recordEvent = events.record;
    const own = new CustomMetrics(cache, nodes.usage);
    const readings = loops.use(new AdapterMetrics({ extensions, kinds: registry.kinds, world, own }));
    const sweeps = loops.use(new NamespaceSweeps({ extensions, cache, registry, world }));
    const objects = loops.use(new ExtensionObjects({ apis: extensions, cache, registry, world, log }));
    loops.use(
      startControllers({
        ...common,
        metrics: loopMetrics,
        recordEvent,
        sessions: nodes.directory,
        apiServers,
        podUsage: (pod) => usageOfPod(pod, nodes.usage),
        readings,
        extensionContent: (namespace) => sweeps.contentOf(namespace),
        extensions: objects,
        settings,
        agentsExpectedFromMs: startedMs + (outageGraceFactor - 1) * settings.newLeaderGraceMs,
      }),
    );
    loops.use(
      startScheduling({
        ...common,
        metrics,
        schedulers,
        recordEvent: (event) => recordEvent(schedulingReport(event)),
      }),
    );
    loops.use(new ChangeRecorder({ store, fence, world, log }));
    return loops;
  });
}

function schedulingReport({ about, message, reason, type }: SchedulingEvent): EventReport {
  const { name, namespace, resourceVersion, uid } = about.metadata as Stored<Pod>['metadata'];
  return {
    about: {
      kind: 'Pod',
      apiVersion: 'v1',
      name,
      uid,
      resourceVersion,
      ...(namespace === undefined ? {} : { namespace }),
    },
    type,
    reason,
    message,
    component: about.spec.schedulerName ?? 'default-scheduler',
  };
}

function controllerSettings({ dataDirectory, options, trust }: ServerContext): ControllerSettings {
  return {
    ...defaultTimings,
    ...options.timings,
    rootCaPem: trust.trusted,
    kubernetesServiceIp: kubernetesServiceIp(dataDirectory.settings),
    serviceCidr: dataDirectory.settings.serviceCidr,
  };
}
