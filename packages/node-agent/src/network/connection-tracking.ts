import type { agentV1 } from '@berth/wire';
import type { HostCommands } from '../host/host-commands.ts';
import type { Protocol, ServiceTarget } from './service-targets.ts';
import { serviceTargets } from './service-targets.ts';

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
  const listed = new Set(
    after.flatMap(({ ports }) =>
      ports.flatMap(({ protocol, endpoints }) =>
        endpoints.map(({ ip, port }) => `${protocol.toLowerCase()} ${ip} ${port}`),
      ),
    ),
  );
  const used = flowsOf(serviceTargets(after, []));
  return [...flowsOf(serviceTargets(before, [])).entries()]
    .filter(([key, { protocol }]) => (protocol === 'udp' ? !used.has(key) : !listed.has(key)))
    .map(([, flow]) => flow);
}

function flowsOf(targets: readonly ServiceTarget[]): ReadonlyMap<string, StaleFlow> {
  return new Map(
    targets.flatMap(({ protocol, endpoints }) =>
      endpoints.map(({ ip, port }): [string, StaleFlow] => [`${protocol} ${ip} ${port}`, { protocol, ip, port }]),
    ),
  );
}

export async function dropFlows(commands: HostCommands, flows: readonly StaleFlow[]): Promise<void> {
  for (const { protocol, ip, port } of flows) {
    const filter = ['--proto', protocol, '--reply-src', ip, '--reply-port-src', String(port), '--dst-nat'];
    // conntrack exits with 1 if there was nothing to delete.
    await commands.run('conntrack', ['-D', ...filter]).catch(() => undefined);
  }
}
