import { badRequest, formatTime } from '@berth/api';
import { usageHistoryPath } from '@berth/api/health';
import { type ForkApi, openForkApi, type Planner } from '@berth/control-plane';
import { Field, ScenarioError } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';
import { machinesOf, setPower, zonesOf } from '../fork/machines.ts';
import { openModelledHistory } from '../model/modelled-history.ts';
import type { NodePower } from '../model/modelled-node.ts';
import { NetworkModel } from '../model/network-model.ts';

/** The response of `GET` and `POST /berth/v1/simulation`. */
export interface SimulationStatus {
  readonly kind: 'fork' | 'simulated';
  readonly name: string;
  /** The virtual time, in RFC 3339. */
  readonly time: string;
  readonly hosts: readonly {
    readonly name: string;
    readonly role: 'server' | 'node';
    readonly zone: string;
    readonly power: NodePower;
    /** Whether it reaches the leader. */
    readonly isConnected: boolean;
  }[];
  /** Pairs of zones. */
  readonly cuts: readonly (readonly string[])[];
}

export interface ForkServerOptions extends Pick<SimulationStatus, 'kind' | 'name'> {
  readonly port: number;
  readonly planner: Planner;
  /** Called when a client asks the server to stop. */
  onStop(): void;
}

/** Longer jumps would keep the server busy for minutes. */
const advanceMsMax = 7 * 86_400_000;

/** Serves a fork on loopback, paced in real time. Disposing closes the server and the fork. */
export async function serveFork(fork: Fork, options: ForkServerOptions): Promise<ForkApi> {
  const { core, servers, state, usage, world } = fork;
  await using parts = new AsyncDisposableStack();
  parts.use(fork);
  const jump = { endMs: 0 };
  const isInvented = options.kind === 'simulated';
  const usageHistory = parts.use(openModelledHistory({ core, usage, isInvented, jumpEndMs: () => jump.endMs }));
  let unfilledSlot = isInvented ? usageHistory.lastSlot : undefined;
  parts.use(world.pace());
  const { revision, schedulers, timings } = state.header;
  const describe = (): SimulationStatus => statusOf(fork, options);
  const api = parts.use(
    await openForkApi(core, {
      ...options,
      usage,
      usageHistory,
      network: new NetworkModel(fork.model, servers),
      schedulers,
      timings,
      ...(options.kind === 'fork'
        ? { warning: `this is a fork at revision ${revision}: nothing real is changed` }
        : {}),
      // Inventing the hour before the start takes seconds in a large cluster, so it waits until a client reads it.
      // It must also precede the first write, which would otherwise change the past.
      onRequest(method, url) {
        if (unfilledSlot === undefined || (method === 'GET' && !url.startsWith(usageHistoryPath))) return;
        usageHistory.fillPast(unfilledSlot);
        unfilledSlot = undefined;
      },
      isServerUp: (name) =>
        servers.servers.some(
          (server) => server.name === name && (servers.leader ? servers.isFollowing(server) : server.isUp),
        ),
      describe,
      async control(body) {
        try {
          await control(fork, new Field(body, ''), options, jump);
          return describe();
        } catch (error) {
          throw error instanceof ScenarioError ? badRequest(error.message) : error;
        }
      },
    }),
  );
  const open = parts.move();
  return { ...api, [Symbol.asyncDispose]: () => open.disposeAsync() };
}

/** One of `{power: {name, state}}`, `{link: {zones, cut}}`, `{advance: DURATION}` and `{stop: true}`. */
async function control(fork: Fork, body: Field, { onStop }: ForkServerOptions, jump: { endMs: number }): Promise<void> {
  const command = body.choice(['power', 'link', 'advance', 'stop']);
  const field = body.at(command);
  if (command === 'power') {
    field.keys(['name', 'state']);
    const name = field.at('name').text();
    const isServer = fork.servers.servers.some((server) => server.name === name);
    const kind = fork.model.nodes.has(name) ? 'node' : isServer ? 'server' : 'zone';
    if (kind === 'zone' && !zonesOf(fork).includes(name))
      throw new ScenarioError(`no node, server or zone is named "${name}"`);
    setPower(fork, machinesOf(fork, { kind, name }), field.at('state').oneOf(['on', 'silent', 'off']));
  } else if (command === 'link') {
    field.keys(['zones', 'cut']);
    const [from, to] = field
      .at('zones')
      .list(2)
      .map((zone) => zone.text());
    if (from === undefined || to === undefined || from === to) return field.at('zones').fail('two different zones');
    for (const name of [from, to]) machinesOf(fork, { kind: 'zone', name });
    fork.servers.setCut(from, to, field.at('cut').boolean());
  } else if (command === 'advance') {
    if (field.durationMs() > advanceMsMax) field.fail('at most 7d');
    jump.endMs = fork.world.clock.wallMs() + field.durationMs();
    await fork.world.runFor(field.durationMs());
  } else if (field.boolean()) onStop();
}

function statusOf({ model, servers, world }: Fork, { kind, name }: ForkServerOptions): SimulationStatus {
  const serverHosts = servers.servers.map((server): SimulationStatus['hosts'][number] => ({
    name: server.name,
    role: 'server',
    zone: server.zone,
    power: server.isUp ? 'on' : 'off',
    isConnected: servers.isFollowing(server),
  }));
  const nodeHosts = model.nodes
    .values()
    .map(({ isConnected, name, power, zone }) => ({ name, role: 'node', zone, power, isConnected }) as const);
  return {
    kind,
    name,
    time: formatTime(world.clock.wallMs()),
    hosts: [...serverHosts, ...nodeHosts],
    cuts: servers.cuts,
  };
}
