import { resources, type Service } from '@berth/api';
import type { RolloutResult } from './rollout.ts';
import { objectsOf, type StackObject, type StackPlace, selectorOf } from './stack-objects.ts';

export interface WaitOptions {
  readonly wait: boolean;
  /** For all services together. */
  readonly timeoutSeconds: number;
}

/** Told apart by whoever runs this in a pipeline. */
export const exitCodes = { ready: 0, failed: 1, undone: 3, late: 4 } as const;

/** Prints how a rollout has ended, and answers the exit code. */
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
    case 'undone':
      terminal.error('berth: the update failed and was rolled back');
      break;
    case 'late':
      terminal.error(`berth: not ready within ${options.timeoutSeconds} s; it goes on by itself, see \`${status}\``);
      break;
    case 'failed':
      terminal.error(`berth: the stack is not ready, see \`${status}\``);
      break;
  }
  return exitCodes[ending];
}

/** Tells where published ports answer. False when one of them is taken. */
async function showAddresses(place: StackPlace): Promise<boolean> {
  const services = await objectsOf<StackObject & Service>(place, resources.services, selectorOf(place.stack));
  let isOpen = true;
  for (const object of services) {
    const { metadata, spec, status } = object;
    const taken = status?.conditions?.find(({ reason }) => reason === 'PortInUse');
    if (taken !== undefined) {
      place.terminal.error(`berth: ${metadata.name}: ${taken.message ?? 'a port is taken'}`);
      isOpen = false;
    }
    const address = status?.loadBalancer?.ingress?.[0]?.ip;
    if (spec.type !== 'LoadBalancer' || address === undefined) continue;
    const ports = (spec.ports ?? []).map(({ port }) => `${address}:${port}`);
    place.terminal.line(`${metadata.name.replace(/-published$/, '')} answers at ${ports.join(', ')}`);
  }
  return isOpen;
}
