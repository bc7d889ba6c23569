import type { Pod, Stored } from '@berth/api';
import { allControllers, type Controller, type ControllerSettings, defaultTimings } from '@berth/controllers';
import type { Fence, Retention } from '@berth/store';
import { ExtensionObjects } from '../aggregation/extension-objects.ts';
import { NamespaceSweeps } from '../aggregation/namespace-sweeps.ts';
import { ChangeRecorder } from '../audit/change-recorder.ts';
import { apiServerAddresses, serverList } from '../cluster/server-list.ts';
import { catchUp } from '../loops/cache-barrier.ts';
import type { CrashRecord } from '../loops/crash-record.ts';
import type { EventReport } from '../loops/event-recorder.ts';
import type { ApiServers, NodeSessions } from '../loops/loop-ports.ts';
import { startControllers } from '../loops/start-controllers.ts';
import { whileLeader } from '../loops/while-leader.ts';
import { type SchedulerConfig, standardSchedulers } from '../scheduling/placement-engine.ts';
import { type SchedulingEvent, startScheduling } from '../scheduling/scheduling-loop.ts';
import type { ServerTimings } from '../server-options.ts';
import { TimelineRecorder, type TimelineRecorderOptions } from '../timeline/timeline-recorder.ts';
import { AdapterMetrics } from '../usage/adapter-metrics.ts';
import { CustomMetrics } from '../usage/custom-metrics.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import { usageOfPod } from '../usage/usage-objects.ts';
import { kubernetesServiceIp } from './cluster-directory.ts';
import type { Core } from './core.ts';
import { acrossTrial } from './trial-hold.ts';

export interface CoreLoopPorts {
  readonly sessions: NodeSessions;
  readonly usage: UsageDirectory;
  /** Default: the standard profiles. */
  readonly schedulers?: readonly SchedulerConfig[];
  readonly crashes?: CrashRecord;
  readonly timings?: ServerTimings;
  readonly retention?: Retention | undefined;
  /** Where the scheduler runs. Default: `in-process`. */
  readonly engine?: 'on-demand' | 'in-process';
  /** The earliest time at which agents can have found this server, on the monotonic clock. Default: immediately. */
  readonly agentsExpectedFromMs?: number;
  /** The endpoints of the Service `kubernetes`. Default: the members of the store. */
  readonly apiServers?: ApiServers;
  readonly hasModelledNodes?: boolean;
  readonly server?: TimelineRecorderOptions['server'];
  /** Default: no node has reported its file system. */
  hasReflinks?(nodeName: string): boolean | undefined;
  /** Replaces the controllers, for tests of the simulation. */
  readonly controllers?: readonly Controller[];
  /** Changes each controller, for a fork that lacks some objects. */
  adapt?(controller: Controller): Controller;
}

/** The controllers that a trial restore does not run. */
const schedules: ReadonlySet<string> = new Set(['backup-schedule', 'cron-job', 'scheduled-proof']);

/**
 * Runs the controllers and the scheduler on the leader, with every write fenced by the leadership term. Forks run this
 * too, so nothing here may use the network or the disk.
 */
export function startCoreLoops(core: Core, ports: CoreLoopPorts): AsyncDisposable {
  const { cache, events, extensions, log, loopMetrics, metrics, registry, self, store, world } = core;
  const { apiServers = apiServerAddresses(store, self), engine = 'in-process', usage } = ports;
  const { schedulers = standardSchedulers } = ports;
  const settings: ControllerSettings = {
    ...defaultTimings,
    ...ports.timings,
    rootCaPem: core.signer.trusted(),
    kubernetesServiceIp: kubernetesServiceIp(core.settings),
    serviceCidr: core.settings.serviceCidr,
  };
  const start = (fence: Fence, { isTrial }: { readonly isTrial: boolean }): AsyncDisposable => {
    const loops = new AsyncDisposableStack();
    const common = { registry, cache, fence, world, log };
    const recordEvent = events.record;
    const own = new CustomMetrics(cache, usage);
    const readings = loops.use(new AdapterMetrics({ extensions, kinds: registry.kinds, world, own }));
    const revisions = usage.traffic.openRevisionLog();
    const sweeps = loops.use(new NamespaceSweeps({ extensions, cache, registry, world }));
    const objects = loops.use(new ExtensionObjects({ apis: extensions, cache, registry, world, log }));
    loops.use(
      startControllers({
        ...ports,
        controllers: (ports.controllers ?? allControllers(settings))
          .filter(({ name }) => !(isTrial && schedules.has(name)))
          .map((each) => ports.adapt?.(each) ?? each),
        ...common,
        metrics: loopMetrics,
        recordEvent,
        apiServers,
        serverNames: () =>
          serverList(store, self).flatMap(({ apiAddress, name }) => [name, apiAddress.replace(/:\d+$/, '')]),
        podUsage: (pod) => usageOfPod(pod, usage),
        readings,
        proxyDemand: loops.use(usage.traffic.openDemand()),
        canaries: {
          hasModelledNodes: ports.hasModelledNodes === true,
          revisionTraffic: (replicaSet) => revisions.of(replicaSet),
          hasReflinks: (nodeName) => ports.hasReflinks?.(nodeName),
        },
        extensionContent: (namespace) => sweeps.contentOf(namespace),
        extensions: objects,
        settings,
      }),
    );
    if (!isTrial)
      loops.use(
        startScheduling({
          ...common,
          metrics,
          schedulers,
          podFailures: core.podFailures,
          catchUp: (signal) => catchUp(common, signal),
          engine,
          recordEvent: (event) => recordEvent(schedulingReport(event)),
        }),
      );
    loops.use(new TimelineRecorder({ ...common, server: ports.server }));
    loops.use(new ChangeRecorder({ store, fence, world, log, retention: ports.retention }));
    return loops;
  };
  return whileLeader(store, (fence) => acrossTrial(cache, (state) => start(fence, state)));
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
