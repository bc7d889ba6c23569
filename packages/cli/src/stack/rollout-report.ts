import { resources, type Service } from '@berth/api';
import { objectsOf, type StackObject, selectorOf } from '@berth/stack';
import { showHosts } from './host-report.ts';
import type { RolloutResult } from './rollout.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';

export interface WaitOptions {
  readonly wait: boolean;
  /** For all services together. */
  readonly timeoutSeconds: number;
  /** A summary of the plan stands for the lines about objects. */
  readonly isBrief?: boolean;
}

/** Distinct exit codes, for use in CI pipelines. */
export const exitCodes = { ready: 0, failed: 1, rolledBack: 3, timedOut: 4, manualStep: 5, notRehearsed: 6 } as const;

/** Prints the outcome of a rollout and returns the exit code. */
export async function reportRollout(
  context: StackContext,
  result: RolloutResult,
  { failure = 'the stack is not ready', timeoutSeconds }: WaitOptions & { readonly failure?: string | undefined },
): Promise<number> {
  const { namespace, stack, terminal } = context;
  const status = `berth stack ps ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
  const promotion = `SERVICE -n ${namespace}`;
  reportOutcome(terminal, result, { timeoutSeconds, status, promotion, failure });
  if (result.outcome === 'rolledBack' && terminal.isInteractive)
    terminal.error(`Correct the cause, and deploy again. "${stackCommandLine('logs', context)}" has the whole output.`);
  return result.outcome === 'ready' && !(await showAddresses(context)) ? exitCodes.failed : exitCodes[result.outcome];
}

/** `status` is the command that shows more, and `promotion` the arguments of `berth rollout promote`. */
export function reportOutcome(
  terminal: StackContext['terminal'],
  { outcome, failures }: RolloutResult,
  words: { readonly timeoutSeconds: number } & Readonly<Record<'status' | 'promotion' | 'failure', string>>,
): void {
  const { failure, promotion, status, timeoutSeconds } = words;
  for (const { logTail, service } of failures) for (const line of logTail) terminal.error(`${service} | ${line}`);
  const messages = {
    rolledBack: 'the update failed and was rolled back',
    manualStep: `the update waits at a manual step; continue with \`berth rollout promote ${promotion}\`, or \`abort\``,
    timedOut: `not ready within ${timeoutSeconds} s; the rollout continues in the background, see \`${status}\``,
    failed: `${failure}, see \`${status}\``,
  };
  if (outcome !== 'ready') terminal.error(`berth: ${messages[outcome]}`);
}

/** Prints the addresses of published ports. Returns false if a port is in use or needs a grant. */
async function showAddresses(context: StackContext): Promise<boolean> {
  const read = () => objectsOf<StackObject & Service>(context, resources.services, selectorOf(context.stack));
  const portsError = ({ status }: Service) => status?.conditions?.find(({ type }) => type === 'LoadBalancerPortsError');
  let services = await read();
  // The port of a Service that was just pruned is assigned again a moment later. After 3 s, it counts as taken.
  for (let attempt = 0; attempt < 12 && services.some(portsError); attempt++) {
    await context.world.timers.sleep(250);
    services = await read();
  }
  let isOpen = true;
  for (const object of services) {
    const { metadata, spec, status } = object;
    const taken = portsError(object);
    if (taken !== undefined) {
      context.terminal.error(`berth: ${metadata.name}: ${taken.message ?? 'a port is not available'}`);
      if (taken.reason === 'PortInUse')
        context.terminal.error('Publish another port. Web sites share the ports 80 and 443 with x-berth-host.');
      isOpen = false;
    }
    const unplaced = status?.conditions?.find(({ type }) => type === 'LoadBalancerPoolError');
    if (unplaced !== undefined) context.terminal.error(`berth: warning: ${metadata.name}: ${unplaced.message}`);
    const address = status?.loadBalancer?.ingress?.[0]?.ip;
    if (spec.type !== 'LoadBalancer' || address === undefined) continue;
    const failed = new Set(
      status?.loadBalancer?.ingress?.[0]?.ports?.flatMap(({ error, port }) => (error ? port : [])),
    );
    const open = (spec.ports ?? []).map(({ port }) => port).filter((port) => !failed.has(port));
    const ports = portRanges(open).map((range) => `${address}:${range}`);
    context.terminal.line(
      `${metadata.name.replace(/-published(?:-[a-z]+-\d+)?$/, '')} is available at ${ports.join(', ')}`,
    );
  }
  if (services.some(({ metadata }) => /-ingress(?:-\d+)?$/.test(metadata.name))) await showHosts(context);
  return isOpen;
}

/** Writes ten or more consecutive ports as `FIRST-LAST`. */
export function portRanges(ports: readonly number[]): readonly (number | string)[] {
  const runs: number[][] = [];
  for (const [at, port] of ports.entries()) {
    if (ports[at - 1] !== port - 1) runs.push([]);
    runs.at(-1)?.push(port);
  }
  return runs.flatMap<number | string>((run) => (run.length < 10 ? run : `${run[0]}-${run.at(-1)}`));
}
