import { type Endpoints, resources, type Stored } from '@berth/api';
import { type Core, openCore, placeholderSigner, startCoreLoops } from '@berth/control-plane';
import { backupControllers, type Controller, defaultTimings, reconcileWithoutMetrics } from '@berth/controllers';
import type { Assumption } from '@berth/scenario';
import { type MemberAddress, memoryStore, revision } from '@berth/store';
import { VirtualWorld } from '@berth/world';
import { constantUsage, ModelledUsage, type UsageModel } from '../model/modelled-usage.ts';
import { NodeModel } from '../model/node-model.ts';
import { LearnedTimes } from '../model/pod-times.ts';
import { ServerModel } from '../model/server-model.ts';
import type { ForkState } from '../state/fork-state.ts';

export interface ForkOptions {
  readonly seed: number;
  /** Default: a world with the seed, which starts at the time of the state. */
  readonly world?: VirtualWorld;
  readonly assume?: readonly Assumption[];
  /** Whether controllers write Events. A plan does not read them. Default: false. */
  readonly recordsEvents?: boolean;
  /** Default: the constant usage of the source. */
  readonly usage?: UsageModel;
  /** The names of the controllers that react to changes. Default: all. */
  readonly controllers?: readonly string[] | undefined;
}

/** A cluster in virtual time. Nothing happens unless its world runs. */
export interface Fork extends AsyncDisposable {
  readonly state: ForkState;
  readonly world: VirtualWorld;
  readonly core: Core;
  readonly model: NodeModel;
  readonly servers: ServerModel;
  readonly usage: ModelledUsage;
  readonly times: LearnedTimes;
  /** What the run would have involved but could not, with the number of occasions. */
  readonly skipped: Map<string, number>;
  /** How long a new leader waits for the nodes. A fork must run for longer before it shows that it is at rest. */
  readonly graceMs: number;
}

/** Writes take time, as in a real store. Instant commits would defeat the batching of controllers. */
const commitMs = 5;

/** Starts the real admission, controllers and scheduler on a state, with modelled nodes and servers. */
export async function openFork(state: ForkState, options: ForkOptions): Promise<Fork> {
  const { header, kvs, withheld } = state;
  const world = options.world ?? new VirtualWorld({ seed: options.seed, startWallMs: header.wallMs });
  const parts = new AsyncDisposableStack();
  const listed = header.servers.length > 0 ? header.servers : [{ name: 'fork', zone: '', role: 'voter' } as const];
  const members = listed.map(({ name, role }) => ({ ...addressOf(name), role }));
  const initial = { revision: revision(header.revision), kvs };
  const store = parts.use(memoryStore(world, { clusterId: world.random.uuid(), members, initial, commitMs }));
  const { electionMs = 1_000, newLeaderGraceMs = defaultTimings.newLeaderGraceMs } = header.timings;
  const servers = parts.use(new ServerModel({ servers: listed, store, timers: world.timers, electionMs }));
  const skipped = new Map<string, number>();
  const skip = (what: string): void => void skipped.set(what, (skipped.get(what) ?? 0) + 1);
  // The core acts as whichever server is the leader.
  const self = { ...addressOf(listed[0]?.name ?? '') };
  parts.use(servers.onChange(() => Object.assign(self, addressOf(servers.leader?.name ?? self.name))));
  const opened = parts.use(
    openCore(store, world, {
      self,
      settings: header.settings,
      signer: placeholderSigner(header.caBundle),
      onSkippedWebhook: ({ resource, webhook }) => skip(`webhook ${webhook} on ${resource}`),
    }),
  );
  const core =
    options.recordsEvents === true ? opened : { ...opened, events: { ...opened.events, record: () => undefined } };
  await world.run(core.cache.waitFor(initial.revision));
  const times = new LearnedTimes(state, options.assume ?? []);
  const model = parts.use(new NodeModel(core, servers, times, withheld));
  const usage = parts.use(new ModelledUsage(world, model, options.usage ?? constantUsage(state)));
  const hasUsage = options.usage !== undefined || Object.keys(header.usage).length > 0;
  const apiServers = apiServersOf(core.cache.of(resources.endpoints).get('default/kubernetes'));
  parts.use(
    startCoreLoops(core, {
      sessions: model.sessions,
      usage,
      schedulers: header.schedulers,
      timings: header.timings,
      apiServers: () => apiServers,
      hasModelledNodes: true,
      adapt: (controller) =>
        backupControllers.includes(controller) || options.controllers?.includes(controller.name) === false
          ? { ...controller, watches: [] }
          : withheld.guard(withoutUnknownMetrics(controller, hasUsage, skip), (resource) =>
              skip(`controller ${controller.name}, which needs the withheld ${resource}`),
            ),
    }),
  );
  return {
    ...{ state, world, core, model, servers, usage, times, skipped },
    graceMs: newLeaderGraceMs,
    [Symbol.asyncDispose]: () => world.run(parts.disposeAsync()),
  };
}

/** A fork has no real address of a server, so that no client is sent to one. */
function addressOf(name: string): MemberAddress {
  const address = `${name}.invalid:6443`;
  return { memberId: name, name, apiAddress: address, gatewayAddress: address, peerAddress: address };
}

function apiServersOf(
  endpoints: Stored<Endpoints> | undefined,
): readonly { readonly ip: string; readonly port: number }[] {
  return (endpoints?.subsets ?? []).flatMap(({ addresses = [], ports = [] }) =>
    addresses.map(({ ip }) => ({ ip, port: ports[0]?.port ?? 6443 })),
  );
}

/** An autoscaler whose metrics the fork does not have only enforces its minimum and maximum, and wakes a workload. */
function withoutUnknownMetrics(controller: Controller, hasUsage: boolean, skip: (what: string) => void): Controller {
  const { horizontalPodAutoscalers } = resources;
  if (controller.watches[0]?.resource !== horizontalPodAutoscalers.resource) return controller;
  return {
    ...controller,
    reconcile(view, key, now) {
      const metrics = view.of(horizontalPodAutoscalers).get(key)?.spec.metrics ?? [];
      if (metrics.every(({ type }) => hasUsage && type.endsWith('Resource')))
        return controller.reconcile(view, key, now);
      skip(`autoscaler ${key}, whose metrics the fork does not have`);
      return reconcileWithoutMetrics(view, key, now);
    },
  };
}
