import type { agentV1 } from '@berth/wire';
import { messageOf, type RetryLoop } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { type Reach, reachableOrAll, splitEndpoints } from './endpoint-choice.ts';
import { perEntry } from './per-entry.ts';
import { concernsService, hasEndpointAt } from './service-reach.ts';
import { type Protocol, type ServiceTarget, targetsOf } from './service-targets.ts';

/** A conntrack entry that still translates to a removed endpoint. */
export interface StaleFlow {
  readonly protocol: Protocol;
  /** Address of the endpoint. */
  readonly ip: string;
  readonly port: number;
}

/**
 * The conntrack entries to delete after a change. For UDP, those of every endpoint that no longer takes new flows,
 * because an active client would never move. For TCP and SCTP, only those of removed endpoints, because a terminating
 * endpoint still serves its connections.
 */
export function staleFlows(
  before: readonly agentV1.ServiceEntry[],
  after: readonly agentV1.ServiceEntry[],
): readonly StaleFlow[] {
  const [earlier, later] = [new Set(before), new Set(after)];
  const changed = before.filter((service) => !later.has(service) || splitsUdp(service));
  const candidates = withoutUsed(
    [...flowsOf(changed.flatMap((service) => targetsOf(service)))],
    after.filter((service) => !earlier.has(service)),
  );
  // An unchanged Service may have the same endpoint.
  const ips = new Set(candidates.map(([, { ip }]) => ip));
  const sharing = after.filter((service) => hasEndpointAt(service, ips));
  return withoutUsed(candidates, sharing).map(([, flow]) => flow);
}

/** During a canary, a Service lists endpoints that take no new flows. */
const splitsUdp = perEntry(({ ports }: agentV1.ServiceEntry) =>
  ports.some(({ protocol, endpoints }) => protocol === 'UDP' && endpoints.some(({ share }) => share !== undefined)),
);

type KeyedFlows = readonly (readonly [key: string, flow: StaleFlow])[];

function withoutUsed(flows: KeyedFlows, services: readonly agentV1.ServiceEntry[]): KeyedFlows {
  if (flows.length === 0) return flows;
  const listed = new Set(
    services.flatMap(({ ports }) =>
      ports.flatMap(({ protocol, endpoints }) =>
        endpoints.map(({ ip, port }) => `${protocol.toLowerCase()} ${ip} ${port}`),
      ),
    ),
  );
  const used = flowsOf(
    services
      .flatMap((service) => targetsOf(service))
      .map((target) => ({ ...target, endpoints: splitEndpoints(target.endpoints).preferred })),
  );
  return flows.filter(([key, { protocol }]) => (protocol === 'udp' ? !used.has(key) : !listed.has(key)));
}

function flowsOf(targets: readonly ServiceTarget[]): ReadonlyMap<string, StaleFlow> {
  return new Map(
    targets.flatMap(({ protocol, endpoints }) =>
      endpoints.map(({ ip, port }): [string, StaleFlow] => [`${protocol} ${ip} ${port}`, { protocol, ip, port }]),
    ),
  );
}

/** The endpoints that the node avoids although the servers offer them, with one key for each Service port that does. */
export function avoidedFlows(services: readonly agentV1.ServiceEntry[], reach: Reach): ReadonlyMap<string, StaleFlow> {
  return new Map(services.flatMap((service) => avoidedFlowsOf(service, reach)));
}

const avoidedFlowsOf = perEntry(
  (service: agentV1.ServiceEntry, reach: Reach): KeyedFlows =>
    targetsOf(service).flatMap((target) => {
      const reachable = reachableOrAll(target, reach);
      if (reachable.length === target.endpoints.length) return [];
      const { name, protocol } = target;
      return [...new Set(target.endpoints).difference(new Set(reachable))].map(
        ({ ip, port }) => [`${name} ${protocol} ${ip} ${port}`, { protocol, ip, port }] as const,
      );
    }),
  (service, [before], [after]) => concernsService(service, before, after),
);

/**
 * Moves UDP flows and unanswered TCP handshakes to other endpoints. Established connections stay, because the endpoint
 * may return. A partition concerns many endpoints and few have flows, so the flows are listed first.
 */
export async function releaseFlows(commands: HostCommands, avoided: readonly StaleFlow[]): Promise<void> {
  for (const [protocol, state] of Object.entries({ tcp: ['--state', 'SYN_SENT'], udp: [] })) {
    const flows = avoided.filter((flow) => flow.protocol === protocol);
    if (flows.length === 0) continue;
    const listing = await commands.run('conntrack', ['-L', '--proto', protocol, ...state, '--dst-nat']);
    const sources = new Set(listing.match(/(?<=src=)\S+/g));
    await dropFlows(
      commands,
      flows.filter(({ ip }) => sources.has(ip)),
      state,
    );
  }
}

export async function dropFlows(
  commands: HostCommands,
  flows: readonly StaleFlow[],
  state: readonly string[] = [],
): Promise<void> {
  for (const { protocol, ip, port } of flows) {
    const filter = ['--proto', protocol, ...state, '--reply-src', ip, '--reply-port-src', String(port), '--dst-nat'];
    await deleteFlows(commands, filter);
  }
}

/** conntrack exits with 1 both after an error and if nothing matches, so only its message tells them apart. */
export async function deleteFlows(commands: HostCommands, filter: readonly string[]): Promise<void> {
  await commands.run('conntrack', ['-D', ...filter]).catch((error: unknown) => {
    if (!messageOf(error).includes(' 0 flow entries have been deleted')) throw error;
  });
}

/** Keeps the cleanup in step with the rules, unless it is failing: new rules must not wait for a broken conntrack. */
export async function runCleanup(loop: RetryLoop): Promise<void> {
  loop.request();
  if (loop.status.error === undefined) await loop.running;
}
