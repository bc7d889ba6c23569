import { isNodeReady, resources, startDependencies } from '@berth/api';
import { type LossOutcome, type StackSurvival, survivalOutcomes } from '@berth/api/health';
import { proxyNodes } from '@berth/api/ingress';
import { stackLabel } from '@berth/api/stack';
import type { View } from '../controller.ts';
import { compareText } from '../object-key.ts';
import { fencedAfterSeconds } from '../volume-copy/standby-group.ts';
import { dataFindings, type Finding } from './data-survival.ts';
import { type Loss, losesQuorum, nodeOfServer, type SurvivalServer } from './lost-machines.ts';
import { replicaFinding, servingPods, wakingNodes } from './replica-survival.ts';
import type { StackParts } from './stack-parts.ts';

export interface SurvivalFacts {
  readonly view: Pick<View, 'of'>;
  /** Empty if they are not known. */
  readonly servers: readonly SurvivalServer[];
  readonly nowMs: number;
}

/** The nodes whose loss can affect the stack. Those with its data come first. */
export function affectingNodes(parts: StackParts, facts: SurvivalFacts): readonly string[] {
  const { services } = parts;
  const view = facts.view as View;
  const only = (names: readonly string[]): readonly string[] => (names.length === 1 ? names : []);
  const names = [
    ...services.flatMap(({ volumes }) => volumes.map(({ location }) => location.nodeName)),
    ...facts.servers
      .flatMap((server) => nodeOfServer(server, view) ?? [])
      .filter((name) => losesQuorum({ nodes: [name] }, facts.servers, view)),
    ...only(proxiesOf(parts, view)),
    ...services.flatMap((service) => only(wakingNodes(service, view))),
    ...services
      .toSorted((a, b) => a.pods.length - b.pods.length)
      .flatMap(({ pods }) => pods.flatMap(({ spec }) => spec.nodeName ?? [])),
  ];
  return [...new Set(names)];
}

/**
 * States for each loss the worst outcome of the stack's services. It has no model of its own: the scheduler has placed
 * the replacements, and the rules of failovers, images and dependencies are those that the controllers apply.
 */
export function stackSurvival(parts: StackParts, losses: readonly Loss[], facts: SurvivalFacts): StackSurvival {
  const { namespace, services, stack } = parts;
  const view = facts.view as View;
  const down = services.filter((each) => each.wanted > 0 && servingPods(each, view).length === 0);
  const notes = [
    ...down.map(({ name }) => `${name} has no ready replica now`),
    ...(facts.servers.length === 0 ? ['it is not known whether the cluster keeps its quorum'] : []),
  ];
  return { stack, namespace, losses: losses.map((loss) => outcomeOf(parts, loss, view, facts)), notes };
}

/** The ready nodes that accept the requests for the stack's host names. */
function proxiesOf({ namespace, stack }: StackParts, view: View): readonly string[] {
  if (view.of(resources.ingresses).labelled(namespace, { [stackLabel]: stack }).length === 0) return [];
  return proxyNodes(view.of(resources.nodes).list())
    .filter(isNodeReady)
    .map(({ metadata }) => metadata.name);
}

function outcomeOf(parts: StackParts, loss: Loss, view: View, { nowMs, servers }: SurvivalFacts): LossOutcome {
  const { services } = parts;
  const proxies = proxiesOf(parts, view);
  const findings: readonly Finding[] = [
    ...services.flatMap((service) => dataFindings(service, loss, view, nowMs)),
    ...services.flatMap((service) => replicaFinding(service, services, loss, view) ?? []),
    ...(proxies.length > 0 && proxies.every((name) => loss.nodes.includes(name))
      ? [{ outcome: 'StaysDown', reason: 'no other server accepts the requests for its host names' } as const]
      : []),
  ];
  const isStopped = losesQuorum(loss, servers, view);
  const ranked = (isStopped ? withoutQuorum(parts, findings, servers) : findings).toSorted(worstFirst);
  const [first = { outcome: 'Serves' }] = ranked;
  // What is not known must not hide a failover that is certainly needed.
  const failover = first.outcome === 'Unknown' ? ranked.find(({ outcome }) => outcome === 'NeedsFailover') : undefined;
  const worst = withLargestLoss({ ...failover, ...first }, ranked);
  const textOf = (each: Finding) => each.reason && `${subjectOf(each, parts)}${each.reason}`;
  const reason = failover
    ? `${textOf(first)}. It needs a failover in any case, for ${textOf(failover)}`
    : textOf(first);
  return { nodes: loss.nodes, ...worst, ...(reason && { reason }), losesQuorum: isStopped };
}

/** Nothing starts without a leader, and a node with automatic failover stops the pods that it still has. */
function withoutQuorum(
  { services }: StackParts,
  findings: readonly Finding[],
  servers: readonly SurvivalServer[],
): readonly Finding[] {
  const cause = servers.length === 1 ? 'the cluster has no other server' : 'the cluster loses its quorum';
  const down = (service: string | undefined, effect: string): Finding => ({
    outcome: 'StaysDown',
    ...(service && { service }),
    reason: `${cause}, so ${effect}`,
  });
  return [
    ...findings.map((each) =>
      each.outcome === 'NeedsBackup' ? each : down(each.service, 'nothing is replaced and no failover can run'),
    ),
    ...services.flatMap(({ name, sleeper, volumes }) => {
      if (sleeper !== undefined) return down(name, 'nothing wakes it');
      return fencedAfterSeconds(volumes) > 0 ? down(name, 'automatic failover stops it') : [];
    }),
  ];
}

/** Among equal outcomes, the larger loss decides. A missing backup sorts before the oldest one. */
function worstFirst(a: Finding, b: Finding): number {
  return (
    survivalOutcomes.indexOf(b.outcome) - survivalOutcomes.indexOf(a.outcome) ||
    compareText(a.backupTime ?? '', b.backupTime ?? '') ||
    largestLossFirst(a, b)
  );
}

function largestLossFirst(a: Finding, b: Finding): number {
  return (
    Number(b.isLossGrowing ?? false) - Number(a.isLossGrowing ?? false) || (b.lossSeconds ?? 0) - (a.lossSeconds ?? 0)
  );
}

/** An automatic failover may lose more than the one that needs a command. */
function withLargestLoss(worst: Finding, all: readonly Finding[]): Finding {
  if (worst.lossSeconds === undefined) return worst;
  const lossSeconds = Math.max(...all.map((each) => each.lossSeconds ?? 0));
  return { ...worst, lossSeconds, ...(all.some((each) => each.isLossGrowing) && { isLossGrowing: true }) };
}

/** Such as `db (needed by web): `. */
function subjectOf({ service }: Finding, { services }: StackParts): string {
  const own = services.find(({ name }) => name === service)?.workload;
  if (own === undefined) return '';
  const dependents = services.filter(({ pods: [pod = {}] }) =>
    startDependencies(pod).some(({ kind, name }) => kind === own.kind && name === own.metadata.name),
  );
  return `${service}${dependents.length === 0 ? '' : ` (needed by ${dependents.map(({ name }) => name).join(', ')})`}: `;
}
