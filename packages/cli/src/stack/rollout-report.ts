import { resources, type Service } from '@berth/api';
import type { RolloutResult } from './rollout.ts';
import { objectsOf, type StackObject, type StackPlace, selectorOf } from './stack-objects.ts';

export interface WaitOptions {
  readonly wait: boolean;
  /** For all services together. */
  readonly timeoutSeconds: number;
}

/** Distinct exit codes, for use in CI pipelines. */
export const exitCodes = { ready: 0, failed: 1, rolledBack: 3, timedOut: 4 } as const;

/** Prints the outcome of a rollout and returns the exit code. */
export async function reportRollout(
  place: StackPlace,
  { ending, failures }: RolloutResult,
  options: WaitOptions,
): Promise<number> {
  const { terminal } = place;
  for (const { lastWords, service } of failures) for (const line of lastWords) terminal.error(`${service} | ${line}`);
  const status = `berth stack ps ${place.stack}${place.namespace === place.stack ? '' : ` -n ${place.namespace}`}`;
  switch (ending) {
    case 'ready':
      return (await showAddresses(place)) ? exitCodes.ready : exitCodes.failed;
    case 'rolledBack':
      terminal.error('berth: the update failed and was rolled back');
      break;
    case 'timedOut':
      terminal.error(`berth: not ready within ${options.timeoutSeconds} s; the rollout continues in the background, see \`${status}\``);
      break;
    case 'failed':
      terminal.error(`berth: the stack is not ready, see \`${status}\``);
      break;
  }
  return exitCodes[ending];
}

/** Prints the addresses of published ports. Returns false if a port is already in use. */
async function showAddresses(place: StackPlace): Promise<boolean> {
  const services = await objectsOf<StackObject & Service>(place, resources.services, selectorOf(place.stack));
  let isOpen = true;
  for (const object of services) {
    const { metadata, spec, status } = object;
    const taken = status?.conditions?.find(({ reason }) => reason === 'PortInUse');
    if (taken !== undefined) {
      place.terminal.error(`berth: ${metadata.name}: ${taken.message ?? 'a port is already in use'}`);
      isOpen = false;
    }
    const address = status?.loadBalancer?.ingress?.[0]?.ip;
    if (spec.type !== 'LoadBalancer' || address === undefined) continue;
    const ports = (spec.ports ?? []).map(({ port }) => `${address}:${port}`);
    place.terminal.line(`${metadata.name.replace(/-published$/, '')} is available at ${ports.join(', ')}`);
  }
  return isOpen;
}
