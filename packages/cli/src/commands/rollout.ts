import { canaryStepText, type RolloutStatus, revisionCells, revisionColumns } from '@berth/api/rollout';
import { actOnRollout, type DeploymentName, type RolloutAction, readRollout } from '@berth/client';
import type { World } from '@berth/world';
import { type ApiClient, isTransient } from '../client/api-client.ts';
import { exitCodes } from '../stack/rollout-report.ts';
import { printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface RolloutFlags {
  readonly namespace?: string;
  readonly revision?: number;
  readonly wait?: boolean;
  /** In seconds. */
  readonly timeout?: number;
  readonly output?: 'json';
  readonly all?: boolean;
}

interface Context {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

const pollIntervalMs = 500;
/** After this many reads of a change that the controller has not seen, a promotion or an abort fails. */
const pendingReadsMax = 10;

const codeOfPhase: Readonly<Record<RolloutStatus['phase'], number>> = {
  complete: exitCodes.ready,
  stalled: exitCodes.failed,
  rolledBack: exitCodes.rolledBack,
  pending: exitCodes.timedOut,
  progressing: exitCodes.timedOut,
  manual: exitCodes.manualStep,
};

/** Follows a rollout until it ends or waits for a user. It tolerates server restarts and leader changes. */
export async function status(context: Context, subject: string, flags: RolloutFlags): Promise<number> {
  const { client, terminal, world } = context;
  const deployment = deploymentOf(context, subject, flags);
  const endMs = world.clock.monotonicMs() + (flags.wait === false ? 0 : (flags.timeout ?? Infinity) * 1_000);
  let rollout = await readRollout(client, deployment);
  for (let shown = ''; ;) {
    expectRevision(deployment, rollout, flags);
    const summary = `deployment/${deployment.name}: ${summaryOf(rollout)}`;
    if (summary !== shown && flags.output === undefined) terminal.line(summary);
    shown = summary;
    if (codeOfPhase[rollout.phase] !== exitCodes.timedOut || world.clock.monotonicMs() >= endMs) break;
    await world.timers.sleep(pollIntervalMs);
    try {
      rollout = await readRollout(client, deployment);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
  }
  if (flags.output === 'json') printJson(terminal, documentOf(rollout));
  else for (const line of canaryLines(rollout)) terminal.line(line);
  return codeOfPhase[rollout.phase];
}

export function promote(context: Context, subject: string, flags: RolloutFlags): Promise<number> {
  return act(context, subject, flags.all === true ? 'promoteAll' : 'promote', flags);
}

export function abort(context: Context, subject: string, flags: RolloutFlags): Promise<number> {
  return act(context, subject, 'abort', flags);
}

async function act(context: Context, subject: string, action: RolloutAction, flags: RolloutFlags): Promise<number> {
  const { client, terminal, world } = context;
  const deployment = deploymentOf(context, subject, flags);
  let seen = await readRollout(client, deployment);
  for (let reads = 1; seen.phase === 'pending' && reads < pendingReadsMax; reads++) {
    await world.timers.sleep(pollIntervalMs);
    seen = await readRollout(client, deployment);
  }
  expectRevision(deployment, seen, flags);
  await actOnRollout(client, deployment, action, seen);
  const done = {
    promote: `promoted past step ${seen.canary?.state.step}`,
    promoteAll: 'promoted past all steps',
    abort: 'aborted',
  };
  terminal.line(`deployment/${deployment.name}: revision ${seen.revision} ${done[action]}`);
  return 0;
}

function deploymentOf({ client }: Context, subject: string, flags: RolloutFlags): DeploymentName {
  const [, name] = /^(?:deploy(?:ments?)?(?:\.apps)?\/)?([a-z0-9][a-z0-9.-]*)$/.exec(subject) ?? [];
  if (name === undefined)
    throw new Error(
      `expected deployment/NAME, got ${JSON.stringify(subject)}; use \`kubectl rollout\` for other kinds`,
    );
  return { name, namespace: flags.namespace ?? client.namespace };
}

/** A rollback can give the failed revision a new number. */
function expectRevision({ name }: DeploymentName, { phase, revision }: RolloutStatus, flags: RolloutFlags): void {
  if (flags.revision === undefined || phase === 'pending' || phase === 'rolledBack') return;
  if (revision !== String(flags.revision))
    throw new Error(`deployment/${name} is at revision ${revision}, but --revision is ${flags.revision}`);
}

function summaryOf({ message, phase, revision }: RolloutStatus): string {
  if (phase === 'pending') return 'waits for the controller to see the latest change';
  if (phase === 'complete') return `revision ${revision} is rolled out`;
  return phase === 'rolledBack' ? `rolled back: ${message}` : `revision ${revision} waits ${message ?? 'for its pods'}`;
}

function documentOf({ canary, domain, message, phase, revision }: RolloutStatus): object {
  const { revisions, shortage, state, steps } = canary ?? {};
  return { phase, revision, message, domain: domain?.domain, step: state?.step, steps, revisions, shortage };
}

function canaryLines({ canary }: RolloutStatus): readonly string[] {
  if (canary === undefined) return [];
  const { revisions, shortage, state, steps } = canary;
  const marked = steps
    .map(canaryStepText)
    .map((text, at) => (at + 1 === state.step && state.phase !== 'done' ? `[${text}]` : text));
  return [
    '',
    `Steps: ${marked.join(', ')}`,
    ...formatTable([revisionColumns.map((title) => title.toUpperCase()), ...revisions.map(revisionCells)]),
    ...(shortage === undefined || !canary.isInSteps ? [] : [`There is ${shortage}.`]),
  ];
}
