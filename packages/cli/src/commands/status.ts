import { describeFileSystem, formatAge, formatDuration } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  dividedProblems,
  type HealthProblem,
  type HealthResponse,
  type HealthState,
  healthKinds,
  nodeLossConsequences,
  problemTexts,
  subjectText,
} from '@berth/api/health';
import type { ApiClient } from '../client/api-client.ts';
import { continuedText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { podClientNotes } from './network-settings.ts';
import { zoneMajorityNotes } from './zone-majority.ts';

export interface StatusOptions {
  readonly namespace?: string;
  readonly allNamespaces?: boolean;
  readonly output?: 'json' | 'wide';
}

/** Without `-o wide`, more rollouts, and more problems with the same code that need no action, are only counted. */
const listedMax = 5;

/** `berth status`: prints the server's health model. The exit code is 1 when there is a problem. */
export async function status(client: ApiClient, terminal: Terminal, options: StatusOptions = {}): Promise<number> {
  const health = await readHealth(client, options);
  if (options.output === 'json') terminal.line(JSON.stringify(health, undefined, 2));
  else {
    expectChecks(health, options.allNamespaces === true ? undefined : (options.namespace ?? client.namespace));
    const limit = options.output === 'wide' ? Number.POSITIVE_INFINITY : listedMax;
    printSummary(terminal, health, limit);
    for (const note of [...zoneMajorityNotes(health), ...(await podClientNotes(client, health))]) terminal.line(note);
    terminal.line();
    printProblems(terminal, health, limit);
  }
  return health.state === 'Healthy' ? 0 : 1;
}

/** A user who may see nothing, for example in a misspelled namespace, must not get a report without problems. */
function expectChecks({ controlPlane, hidden, problems }: HealthResponse, namespace: string | undefined): void {
  const isAllHidden = healthKinds.every(({ resource }) => hidden.includes(resource));
  if (!isAllHidden || controlPlane.servers.length > 0 || problems.length > 0) return;
  const scope = namespace === undefined ? 'all namespaces' : `the namespace ${namespace}`;
  throw new Error(`nothing was checked, because you may not list objects in ${scope}; pass your namespace with -n`);
}

async function readHealth(client: ApiClient, { allNamespaces, namespace }: StatusOptions): Promise<HealthResponse> {
  const read = (scope: string | undefined): Promise<HealthResponse> =>
    client.json({ path: '/berth/v1/health', query: scope === undefined ? {} : { namespace: scope } });
  const health = await read(namespace);
  // A user who may not list all pods sees the namespace of their context.
  const hasScope = namespace !== undefined || allNamespaces === true;
  return !hasScope && health.hidden.includes('pods') ? await read(client.namespace) : health;
}

function printSummary(terminal: Terminal, health: HealthResponse, limit: number): void {
  const { clusterId, controlPlane, hidden, nodes, pods, revision, servedBy, workloads, zones } = health;
  const table = (rows: readonly (readonly string[])[]): void => {
    if (rows.length === 1) return;
    for (const line of formatTable(rows)) terminal.line(line);
    terminal.line();
  };
  terminal.line(`Cluster ${clusterId}, revision ${revision}, reported by ${servedBy}`);
  terminal.line();
  table([
    ['SERVER', 'STATE', 'ROLE', 'ZONE', 'ADDRESS', 'VERSION'],
    ...controlPlane.servers.map(({ apiAddress, name, ready, role, version, zone }) => {
      const state = ready ? terminal.style('green', 'ready') : terminal.style('red', 'down');
      return [name, state, role, zone, apiAddress, version];
    }),
  ]);
  table([
    ['ZONE', 'HEALTH', 'NODES READY'],
    ...zones.map((zone) => [zone.name, stateText(terminal, zone.state), `${zone.readyNodes}/${zone.nodes}`]),
  ]);
  if (!hidden.includes('nodes'))
    terminal.line(`Nodes: ${nodes.filter(({ ready }) => ready).length} of ${nodes.length} ready`);
  const healthy = workloads.filter(
    ({ desired, ready, state }) => state === 'Healthy' && (ready > 0 || desired === 0),
  ).length;
  terminal.line(`Workloads: ${healthy} of ${workloads.length} healthy`);
  for (const [title, field] of [
    ['Sleeping', 'sleeping'],
    ['Stopped', 'stopped'],
  ] as const) {
    const names = workloads.filter((each) => each[field]).map(subjectText);
    const further = names.length > limit ? ` and ${names.length - limit} more` : '';
    if (names.length > 0) terminal.line(continuedText(`${title}: ${names.slice(0, limit).join(', ')}${further}`));
  }
  const counts = Object.entries(pods).map(([state, count]) => `${count} ${state}`);
  terminal.line(`Pods: ${counts.length === 0 ? 'none' : counts.join(', ')}`);
  printFileSystems(terminal, health, limit);
  printStandbys(terminal, health, limit);
  printProofs(terminal, health, limit);
  const rollouts = workloads.filter(({ rollout }) => rollout !== undefined);
  if (rollouts.length > 0) terminal.line('Rollouts:');
  for (const workload of rollouts.slice(0, limit))
    terminal.line(continuedText(`  ${subjectText(workload)} waits ${workload.rollout}`));
  if (rollouts.length > limit) terminal.line(`  ${rollouts.length - limit} more rollouts`);
  if (hidden.length > 0) terminal.line(`Not checked: ${hidden.join(', ')}`);
}

/** The nodes with the least space first. */
function printFileSystems(terminal: Terminal, { nodes }: HealthResponse, limit: number): void {
  const reported = nodes.flatMap(({ name, volumeFileSystem: found }) =>
    found === undefined ? [] : { name, ...found },
  );
  const spaceOf = ({ freeBytes, growableBytes = 0 }: (typeof reported)[number]): number => freeBytes + growableBytes;
  if (reported.length > 0) terminal.line('Volume file systems:');
  for (const each of reported.toSorted((a, b) => spaceOf(a) - spaceOf(b)).slice(0, limit))
    terminal.line(continuedText(`  ${each.name}: ${describeFileSystem(each)}`));
  if (reported.length > limit) terminal.line(`  ${reported.length - limit} more nodes`);
}

/** The stacks with the oldest proof first. */
function printProofs(terminal: Terminal, { checkedAt, proofs = [] }: HealthResponse, limit: number): void {
  if (proofs.length > 0) terminal.line('Started from a backup:');
  const sorted = proofs.toSorted((a, b) => (a.provenAt ?? '').localeCompare(b.provenAt ?? ''));
  for (const { backup = '', namespace, provenAt, stack } of sorted.slice(0, limit)) {
    const never = `never; "berth backup verify BACKUP -n ${namespace} --start" does it`;
    const text = provenAt && `${formatAge(provenAt, parseTime(checkedAt) ?? 0)} ago, from ${backup.replace(/@.*/, '')}`;
    terminal.line(continuedText(`  ${stack}${namespace === stack ? '' : ` in ${namespace}`}: ${text ?? never}`));
  }
  if (proofs.length > limit) terminal.line(`  ${proofs.length - limit} more stacks`);
}

/** The oldest copies first. */
function printStandbys(terminal: Terminal, { standbys = [] }: HealthResponse, limit: number): void {
  if (standbys.length > 0) terminal.line('Standby copies:');
  const sorted = standbys.toSorted((a, b) => (b.ageSeconds ?? Number.MAX_VALUE) - (a.ageSeconds ?? Number.MAX_VALUE));
  for (const { ageSeconds, name, namespace, volume } of sorted.slice(0, limit)) {
    const title = terminal.isInteractive && volume ? `volume ${volume} in ${namespace}` : `claim ${namespace}/${name}`;
    terminal.line(`  ${title}: ${ageSeconds === undefined ? 'none yet' : `${formatDuration(ageSeconds * 1_000)} old`}`);
  }
  if (standbys.length > limit) terminal.line(`  ${standbys.length - limit} more standby copies`);
}

function printProblems(
  terminal: Terminal,
  { checkedAt, hidden, problems, state }: HealthResponse,
  limit: number,
): void {
  const print = (problem: HealthProblem): void => {
    const { severity, since } = problem;
    const { action, message, subject } = terminal.isInteractive
      ? problemTexts(problem)
      : { ...problem, subject: subjectText(problem.subject) };
    const age = since === undefined ? '' : ` (for ${formatAge(since, parseTime(checkedAt) ?? 0)})`;
    terminal.line(
      `${terminal.style('red', '!')} ${stateText(terminal, severity)} ${continuedText(`${subject}: ${message}`)}${age}`,
    );
    terminal.line(`    ${continuedText(action)}`);
  };
  const { actions, others } = dividedProblems(problems);
  for (const problem of actions) print(problem);
  const lostNodes = actions.filter(({ code, severity }) => code === 'NodeNotReady' && severity === 'Critical');
  // Their remedies would compete with the failover.
  const { counted = [], listed = [] } = Object.groupBy(others, ({ code }) =>
    lostNodes.length > 0 && Number.isFinite(limit) && nodeLossConsequences.has(code) ? 'counted' : 'listed',
  );
  for (const [code, alike] of Map.groupBy(listed, (problem) => problem.code)) {
    for (const problem of alike.slice(0, limit)) print(problem);
    if (alike.length > limit)
      terminal.line(`! ${alike.length - limit} more problems of type ${code}; -o wide lists all`);
  }
  if (counted.length > 0)
    terminal.line(`! ${counted.length} more warnings may follow from the loss of a node; -o wide lists all`);
  for (const { action, subject } of problems.length > 1 ? lostNodes : [])
    terminal.line(continuedText(`Begin with node ${subject.name}. ${action}`));
  if (state !== 'Healthy') return;
  terminal.line(terminal.style('green', hidden.length === 0 ? 'The cluster is healthy.' : 'No problem was found.'));
}

function stateText(terminal: Terminal, state: HealthState): string {
  return terminal.style(({ Healthy: 'green', Warning: 'yellow', Critical: 'red' } as const)[state], state);
}
