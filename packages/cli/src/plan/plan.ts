import type { Access } from '@berth/api';
import { type ForkSource, runPlan } from '@berth/fork';
import {
  type Finding,
  type PlanRequest,
  type PlanResult,
  planExitCodes,
  secretNamespacesOf,
  withAccepted,
  withFindings,
} from '@berth/scenario';
import { messageOf } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { PlanContext } from './fork-source.ts';
import { clusterSource, snapshotSource } from './fork-source.ts';
import { askWebhooks, type PlanFlags, planRequestOf } from './plan-request.ts';
import { planLines } from './plan-text.ts';

/** `berth plan`. Sets the exit code, also when it cannot run. */
export async function plan(commands: PlanContext, flags: PlanFlags): Promise<void> {
  const { terminal, withClient } = commands;
  try {
    if (flags.snapshot === undefined) return await withClient((client) => planCluster(commands, client, flags));
    if (flags.askWebhooks === true) throw new Error('--ask-webhooks requires a cluster, not --snapshot');
    const source = snapshotSource(flags.snapshot, flags);
    const request = await planRequestOf({ ...commands, client: undefined }, flags);
    process.exitCode = print(terminal, await run(terminal, source, request, flags), flags.snapshot, flags);
  } catch (error) {
    terminal.error(error instanceof ApiFailure ? error.line : `berth: ${withFlagName(messageOf(error))}`);
    process.exitCode = planExitCodes.notRun;
  }
}

/** The user gave a flag, not a step: `steps[0]: addNodes is ...` becomes `--add-nodes is ...`. */
function withFlagName(message: string): string {
  return message
    .replace(/^steps\[\d+\]: (\w+)/, (_, kind: string) => `--${kind.replace('addNodes', 'add-nodes')}`)
    .replace(/^accept:/, '--accept:');
}

async function planCluster(commands: PlanContext, client: ApiClient, flags: PlanFlags): Promise<number> {
  const { terminal } = commands;
  const context = { ...commands, client };
  const written = await planRequestOf(context, flags);
  const { rejections, request } =
    flags.askWebhooks === true ? await askWebhooks(context, written) : { request: written, rejections: [] };
  terminal.status('exporting the cluster');
  const source = await clusterSource(client, flags, secretNamespacesOf(request));
  const result = await run(terminal, source, request, flags, (access) => mayWrite(client, access));
  return print(terminal, withRejections(result, rejections), client.server, flags);
}

function run(
  terminal: Terminal,
  source: ForkSource,
  request: PlanRequest,
  { cpuLimit, memoryLimit, timeLimit }: PlanFlags,
  review?: (access: Access) => Promise<boolean>,
): Promise<PlanResult> {
  if (memoryLimit !== undefined && memoryLimit < 64)
    throw new Error(`--memory-limit: expected at least 64 MiB, got ${memoryLimit}`);
  terminal.status('starting a fork');
  return runPlan(source, request, {
    limits: {
      ...(cpuLimit === undefined ? {} : { cpuMs: 1_000 * cpuLimit }),
      ...(timeLimit === undefined ? {} : { settleLimitMs: 1_000 * timeLimit }),
      ...(memoryLimit === undefined ? {} : { memoryMib: memoryLimit }),
    },
    ...(review === undefined ? {} : { mayWrite: review }),
    onRun: (done, total) => terminal.status(`simulating run ${done + 1} of ${total}`),
  });
}

async function mayWrite(client: ApiClient, { resource, verb }: Access): Promise<boolean> {
  const { plural, ...attributes } = resource ?? {};
  const apiVersion = 'authorization.k8s.io/v1';
  const { status } = await client.json<{ readonly status: { readonly allowed: boolean } }>({
    method: 'POST',
    path: `/apis/${apiVersion}/selfsubjectaccessreviews`,
    body: {
      apiVersion,
      kind: 'SelfSubjectAccessReview',
      spec: { resourceAttributes: { ...attributes, resource: plural, verb } },
    },
  });
  return status.allowed;
}

function withRejections(result: PlanResult, rejections: readonly string[]): PlanResult {
  if (rejections.length === 0) return result;
  const findings = rejections.map(
    (message): Finding => ({
      id: `webhook:${message.split(':')[0]}`,
      check: 'write',
      severity: 'failure',
      subject: '',
      message,
      lasting: 1,
    }),
  );
  const runs = result.runs.map((each) => ({ ...each, ...withFindings(each, [...findings, ...each.findings]) }));
  return { ...result, runs, verdict: 'failed' };
}

function print(
  terminal: Terminal,
  planned: PlanResult,
  sourceName: string,
  { accept = [], output, upgrade }: PlanFlags,
): number {
  const result = withAccepted(planned, accept);
  const [own, other] = [result.plannedBy, result.source.version];
  if (other !== '' && other !== own && upgrade !== true)
    terminal.error(`Warning: the cluster runs ${other}, but this plan used the controllers of ${own}`);
  if (output === 'json') terminal.line(JSON.stringify(result, undefined, 2));
  else for (const line of planLines(terminal, result, sourceName)) terminal.line(line);
  return planExitCodes[result.verdict];
}
