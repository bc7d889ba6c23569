import { type ApiObject, type ImageNode, type InspectedImage, nodeImages } from '@berth/api';
import { ApiFailure, surplusText } from '@berth/client';
import {
  type CheckedPlan,
  checkStackName,
  contentKey,
  convertSingleFile,
  type DeployContext,
  type DeployingProgram,
  hasNamespace,
  isVersion,
  manifestOf,
  objectsIn,
  objectsWithRetries,
  type PlanOptions,
  type Problem,
  plannedRestarts,
  planStack,
  prepareInNamespace,
  problemText,
  type ReadStack,
  type SingleFile,
  stackSurplus,
} from '@berth/compose';
import { newStackOf, reviewNewStack, type StackReview, withOtherProfiles } from '@berth/compose/internal';
import { messageOf } from '../cluster/api-request.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { pause } from '../cluster/use-task.ts';
import { problemOf, type TextProblem } from '../model/text-problem.ts';
import { startRelease, type ValidPlan, validPlan } from './release-start.ts';
import type { AppliedStep, ObjectChange, ReadyReview, Review } from './review.ts';

/** A node pulls each new image before the deploy, to find its `VOLUME`s. After this time the deploy fails. */
const pullTimeoutMs = 300_000;

/** The problems and the variables of a Compose file, without asking the cluster. */
export function checkStack(file: SingleFile): {
  readonly problems: readonly TextProblem[];
  readonly variableNames: readonly string[];
} {
  const nameProblems: TextProblem[] = [];
  try {
    checkStackName(file.stack);
  } catch (error) {
    nameProblems.push({ severity: 'error', message: file.stack === '' ? 'enter a stack name' : messageOf(error) });
  }
  // A valid name lets the rest of the file be checked.
  const converted = convertSingleFile(
    nameProblems.length === 0 ? file : { ...file, stack: 'stack', namespace: 'stack' },
  );
  return { problems: [...nameProblems, ...problemsOf(converted)], variableNames: converted.variableNames };
}

function problemsOf({
  errors,
  warnings,
}: Readonly<Record<'errors' | 'warnings', readonly Problem[]>>): readonly TextProblem[] {
  return [
    ...errors.map((each) => problemOf('error', problemText(each))),
    ...warnings.map((each) => problemOf('warning', problemText(each))),
  ];
}

export function deployContext(
  { namespace, stack }: Pick<DeployContext, 'namespace' | 'stack'>,
  report: (step: AppliedStep) => void,
  signal?: AbortSignal,
): DeployContext {
  const warn = (text: string): void => report({ outcome: 'warning', text: text.replace(/^Warning: /, '') });
  return {
    client: jsonClient({ onWarning: warn, ...(signal && { signal }) }),
    terminal: { line: (text) => report({ outcome: 'applied', text }), error: warn },
    world: { clock: { wallMs: Date.now }, timers: { sleep: pause }, random: { uuid: () => crypto.randomUUID() } },
    stack,
    namespace,
  };
}

/** How the page asks nodes about images. They pull none in a dry run. */
export async function imageAccess(
  context: DeployContext,
  { dryRun }: { readonly dryRun: boolean },
): Promise<Pick<PlanOptions, 'nodes' | 'program' | 'pullTimeoutMs'>> {
  const path = `/apis/${nodeImages.group}/v1/namespaces/${encodeURIComponent(context.namespace)}/${nodeImages.plural}`;
  const { items: nodes } = await context.client
    .json<{ readonly items: readonly ImageNode[] }>({ path })
    .catch((error: unknown) => {
      if (error instanceof ApiFailure && error.code === 403) return { items: [] };
      throw error;
    });
  const program: DeployingProgram = {
    inspectImage: (node, body, timeoutMs) => {
      if (timeoutMs !== undefined) context.terminal.line(`pulling ${body.name} on ${node}`);
      const client = timeoutMs === undefined ? context.client : jsonClient({ signal: AbortSignal.timeout(timeoutMs) });
      return client.json<InspectedImage | undefined>({
        method: 'POST',
        path: `${path}/${encodeURIComponent(node)}/inspect`,
        body,
      });
    },
  };
  return { nodes, program, ...(!dryRun && { pullTimeoutMs }) };
}

/** One attempt to deploy a file, with the problems of its latest conversion. */
class StackRun {
  problems: readonly TextProblem[] = [];
  readonly context: DeployContext;
  readonly #file: SingleFile;

  constructor(file: SingleFile, report: (step: AppliedStep) => void, signal?: AbortSignal) {
    this.#file = file;
    this.context = deployContext(file, report, signal);
  }

  read(): ReadStack {
    const convert = (...cluster: Partial<Parameters<ReadStack['convertFor']>>) => {
      const converted = convertSingleFile(this.#file, ...cluster);
      // The review has the dangers.
      this.problems = problemsOf({ ...converted, warnings: converted.warnings.filter(({ isDanger }) => !isDanger) });
      return converted;
    };
    const { otherProfiles, stack } = convert();
    return { ...(stack ?? this.#fail()), otherProfiles, convertFor: (cluster) => convert(cluster).stack };
  }

  /** The plan and the review of `berth stack deploy`. Images are pulled only if it is not a dry run. */
  async prepare({ dryRun }: { readonly dryRun: boolean }): Promise<ValidPlan> {
    const { context } = this;
    const read = await withOtherProfiles(context, this.read());
    const reviewed = await prepareInNamespace(context, read, async () => {
      const plan = await planStack(context, read, { ...(await imageAccess(context, { dryRun })), registryAuth: true });
      return plan && (await validPlan(context, plan));
    });
    return reviewed ?? this.#fail();
  }

  #fail(): never {
    throw new Error(this.problems.find(({ severity }) => severity === 'error')?.message);
  }
}

/** What `berth stack deploy --no-wait` would do. */
export async function reviewStack(file: SingleFile, signal: AbortSignal): Promise<Review> {
  const hasErrors = (problems: readonly TextProblem[]): boolean =>
    problems.some(({ severity }) => severity === 'error');
  const { problems } = checkStack(file);
  if (hasErrors(problems)) return { kind: 'rejected', problems };
  const warnings = new Set<string>();
  const run = new StackRun(file, ({ text }) => warnings.add(text), signal);
  try {
    const reviewed = (await hasNamespace(run.context)) ? await run.prepare({ dryRun: true }) : undefined;
    const { changes, stack, steps } = reviewed
      ? { ...(await changesOfPlan(run.context, reviewed.checked)), stack: reviewed }
      : changesOfNewStack(run);
    for (const { message, position } of run.problems)
      warnings.add(position === undefined ? message : `Line ${position.line}: ${message}`);
    return {
      kind: 'ready',
      changes,
      stack,
      warnings: [...warnings],
      plan: { namespace: file.namespace, steps },
      apply: (report) => deployStack(file, stack, report),
    };
  } catch (error) {
    if (hasErrors(run.problems)) return { kind: 'rejected', problems: run.problems };
    throw error;
  }
}

function changeOf(object: ApiObject, rest: Pick<ObjectChange, 'outcome' | 'before' | 'after'>): ObjectChange {
  const { apiVersion, kind, metadata } = manifestOf(object);
  return { apiVersion, kind, name: metadata.name, namespace: metadata.namespace, warnings: [], ...rest };
}

function changesOfNewStack(run: StackRun) {
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: run.context.namespace } };
  const stack = newStackOf(run.read());
  const objects = objectsIn(stack);
  return {
    stack: reviewNewStack(stack, run.context),
    changes: [namespace, ...objects].map((after) => changeOf(after, { outcome: 'created', before: undefined, after })),
    steps: [{ apply: { objects: [namespace] } }, { apply: { mode: 'stack', objects } }],
  };
}

export async function changesOfPlan(
  context: DeployContext,
  { plan, results }: CheckedPlan,
): Promise<Pick<ReadyReview, 'changes'> & Pick<ReadyReview['plan'], 'steps'>> {
  const changes = objectsIn(plan).flatMap((object) => {
    const result = results.get(contentKey(object));
    return result === undefined || isVersion(object) ? [] : [changeOf(object, result)];
  });
  for (const line of plannedRestarts(context, plan).values()) context.terminal.error(line);
  const decided = await stackSurplus(context, plan);
  for (const each of decided) if (each.action !== 'prune') context.terminal.error(surplusText(each));
  const surplus = decided.flatMap(({ action, object }) => (action === 'prune' ? [object] : []));
  return {
    changes: [
      ...changes,
      ...surplus.map((before) => changeOf(before, { outcome: 'deleted', before, after: undefined })),
    ],
    steps: [
      { apply: { mode: 'stack', objects: objectsWithRetries(context, plan) } },
      ...surplus.map(({ kind, metadata }) => ({ delete: `${kind}/${context.namespace}/${metadata.name}` })),
    ],
  };
}

async function deployStack(
  file: SingleFile,
  shown: StackReview,
  report: (step: AppliedStep) => void,
): Promise<'finished' | 'outdated'> {
  const run = new StackRun(file, report);
  const { context } = run;
  return await startRelease(context, shown, async () => {
    const isNew = !(await hasNamespace(context));
    const reviewed = await run.prepare({ dryRun: false });
    if (isNew) context.terminal.line(`namespace/${context.namespace} created`);
    return reviewed;
  });
}
