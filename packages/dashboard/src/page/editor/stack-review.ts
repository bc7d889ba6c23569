import {
  type ApiObject,
  type ImageNode,
  type InspectedImage,
  type IsLiteral,
  maskedPair,
  nodeImages,
} from '@berth/api';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import { type HistoryClient, surplusText } from '@berth/client';
import {
  type CheckedPlan,
  contentKey,
  convertSingleFile,
  type DeployContext,
  type DeployingProgram,
  deletedData,
  emptyVariables,
  type Finding,
  hasNamespace,
  isVersion,
  manifestOf,
  newStackOf,
  objectsIn,
  objectsWithRetries,
  type PlanOptions,
  plannedRestarts,
  planStack,
  prepareInNamespace,
  projectNameOf,
  type ReadStack,
  reviewNewStack,
  type SingleFile,
  selectorOf,
  stackSurplus,
  storedReleases,
  withOtherProfiles,
} from '@berth/stack';
import { jsonClient } from '../cluster/json-client.ts';
import { pathOfKind } from '../cluster/kinds.ts';
import { pause } from '../cluster/use-task.ts';
import type { ShownPlan } from '../model/reviewed-plan.ts';
import type { TextProblem } from '../model/text-problem.ts';
import { patientClient, startRelease, type ValidPlan, validPlan } from './release-start.ts';
import type { AppliedStep, ObjectChange, ReadyReview, Review } from './review.ts';
import { findPlace, problemsOf, readSource, type StackInput, type StackPlace } from './stack-source.ts';

/** A node pulls each new image before the deploy, to find its `VOLUME`s. After this time the deploy fails. */
const pullTimeoutMs = 300_000;

/** With a signal for a review, and without one for a release, which cannot be cancelled. */
export function deployContext(
  { namespace, stack }: Pick<DeployContext, 'namespace' | 'stack'>,
  report: (step: AppliedStep) => void,
  signal?: AbortSignal,
): DeployContext {
  const warn = (text: string): void => report({ outcome: 'warning', text: text.replace(/^Warning: /, '') });
  return {
    client: signal ? jsonClient({ onWarning: warn, signal }) : patientClient(jsonClient({ onWarning: warn })),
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
  isLiteral: IsLiteral | undefined;
  #findings: readonly Finding[] = [];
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
      this.problems = problemsOf({ ...converted, warnings: converted.warnings.filter(({ danger }) => !danger) });
      return converted;
    };
    const { isLiteral, otherProfiles, project, stack } = convert();
    const { settings, sources } = project;
    this.isLiteral = isLiteral;
    this.#findings = settings ? emptyVariables(this.context, settings, sources.unsetVariables) : [];
    const hasStoredSettings = settings !== undefined;
    return {
      ...(stack ?? this.#fail()),
      otherProfiles,
      hasStoredSettings,
      convertFor: (cluster) => convert(cluster).stack,
    };
  }

  /** The findings that need the stored settings or the history. */
  async factsFor(created: readonly ApiObject[]): Promise<{ readonly findings: readonly Finding[] }> {
    const { client, namespace } = this.context;
    const asOf = (at?: string): HistoryClient => ({
      asOf,
      json: (request) => client.json({ ...request, query: { ...request.query, at } }),
    });
    const after = (delayMs: number, action: () => void): Disposable => {
      const timer = setTimeout(action, delayMs);
      return { [Symbol.dispose]: () => clearTimeout(timer) };
    };
    const deleted = await deletedData({ client: asOf(), namespace, world: { timers: { after } } }, created);
    return { findings: [...this.#findings, ...deleted] };
  }

  /** The plan and the review of `berth stack deploy`. Images are pulled only if it is not a dry run. */
  async prepare({ dryRun }: { readonly dryRun: boolean }): Promise<ValidPlan> {
    const { context } = this;
    const read = await withOtherProfiles(context, this.read());
    const reviewed = await prepareInNamespace(context, read, async () => {
      const plan = await planStack(context, read, { ...(await imageAccess(context, { dryRun })), registryAuth: true });
      return plan && (await validPlan(context, plan, { factsFor: (_releases, created) => this.factsFor(created) }));
    });
    return reviewed ?? this.#fail();
  }

  #fail(): never {
    throw new Error(this.problems.find(({ severity }) => severity === 'error')?.message);
  }
}

/** Applying them has pulled their images, which may have changed the plan. The next review does that too. */
const pulledInputs = new WeakSet<StackInput>();

/** What `berth stack deploy --no-wait` would do. */
export async function reviewStack(input: StackInput, signal: AbortSignal): Promise<Review> {
  const hasErrors = (problems: readonly TextProblem[]): boolean =>
    problems.some(({ severity }) => severity === 'error');
  const { file, place, problems } = await readSource(input, findPlace);
  if (place === undefined || hasErrors(problems)) return { kind: 'rejected', problems };
  const warnings = new Set<string>();
  const run = new StackRun(file, ({ text }) => warnings.add(text), signal);
  const { context } = run;
  try {
    const reviewed = (await hasNamespace(context))
      ? await run.prepare({ dryRun: !pulledInputs.has(input) })
      : undefined;
    const { changes, stack, steps } = reviewed
      ? { ...(await changesOfPlan(context, reviewed.checked, run.isLiteral)), stack: reviewed }
      : await changesOfNewStack(run);
    for (const { message, position } of run.problems)
      warnings.add(position === undefined ? message : `Line ${position.line}: ${message}`);
    const isNew = (reviewed?.checked.plan.live.size ?? 0) === 0;
    const own = projectNameOf(file) ?? file.stack;
    if (own !== file.stack) warnings.add(`The file has the name ${own}, but it is deployed as ${file.stack}.`);
    for (const other of isNew ? await otherNamespaces(context) : [])
      warnings.add(`A stack ${file.stack} already runs in the namespace ${other}. To update it, enter that namespace.`);
    return {
      kind: 'ready',
      changes,
      stack,
      subject: { name: file.stack, namespace: file.namespace, summary: await summaryOf(context, place, { isNew }) },
      warnings: [...warnings],
      plan: { namespace: file.namespace, steps },
      apply(report) {
        pulledInputs.add(input);
        return deployStack(file, place, stack, report);
      },
    };
  } catch (error) {
    if (hasErrors(run.problems)) return { kind: 'rejected', problems: run.problems };
    throw error;
  }
}

async function summaryOf(
  context: DeployContext,
  { stored }: StackPlace,
  { isNew }: { readonly isNew: boolean },
): Promise<string> {
  const { number, user } = (isNew ? undefined : (await storedReleases(context)).at(-1)) ?? {};
  return [
    `This ${isNew ? 'creates' : 'updates'} the stack ${context.stack} in the namespace ${context.namespace}.`,
    number && `Its last release is ${number}${user ? `, by ${user}` : ''}.`,
    stored && `It uses version ${stored.version} of the stored settings.`,
    stored?.settings.rehearses && 'They require a rehearsal, so it is deployed only if that passes.',
  ]
    .filter(Boolean)
    .join(' ');
}

/** Where else a stack of this name runs, if the user may search the cluster. */
async function otherNamespaces({ client, namespace, stack }: DeployContext): Promise<ReadonlySet<string>> {
  const list = await client
    .json<{ readonly items: readonly ApiObject[] }>({
      path: pathOfKind('deployments', undefined),
      query: { labelSelector: selectorOf(stack) },
    })
    .then(({ items }) => items, noneIfForbidden);
  return new Set(list.flatMap(({ metadata }) => (metadata.namespace === namespace ? [] : (metadata.namespace ?? []))));
}

/** As in the command's diff, a value is shown only if it is written in the file. */
function changeOf(
  object: ApiObject,
  shown: Pick<ObjectChange, 'outcome' | 'before' | 'after'>,
  isLiteral?: IsLiteral,
): ObjectChange {
  const { apiVersion, kind, metadata } = manifestOf(object);
  const [before, after] = maskedPair(shown.before, shown.after, isLiteral);
  return {
    apiVersion,
    kind,
    name: metadata.name,
    namespace: metadata.namespace,
    warnings: [],
    outcome: shown.outcome,
    before,
    after,
  };
}

async function changesOfNewStack(run: StackRun) {
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: run.context.namespace } };
  const stack = newStackOf(run.read());
  const objects = objectsIn(stack);
  return {
    stack: reviewNewStack(stack, { ...run.context, ...(await run.factsFor(stack.shared)) }),
    changes: [namespace, ...objects].map((after) =>
      changeOf(after, { outcome: 'created', before: undefined, after }, run.isLiteral),
    ),
    steps: [{ apply: { objects: [namespace] } }, { apply: { mode: 'stack', objects } }],
  };
}

export async function changesOfPlan(
  context: DeployContext,
  { plan, results }: CheckedPlan,
  isLiteral?: IsLiteral,
): Promise<Pick<ReadyReview, 'changes'> & Pick<ReadyReview['plan'], 'steps'>> {
  const changes = objectsIn(plan).flatMap((object) => {
    const result = results.get(contentKey(object));
    return result === undefined || isVersion(object) ? [] : [changeOf(object, result, isLiteral)];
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
  { stored }: StackPlace,
  shown: ShownPlan,
  report: (step: AppliedStep) => void,
): Promise<'finished' | 'outdated'> {
  const run = new StackRun(file, report);
  const { context } = run;
  return await startRelease(context, { shown, stored }, async () => {
    const isNew = !(await hasNamespace(context));
    const reviewed = await run.prepare({ dryRun: false });
    if (isNew) context.terminal.line(`namespace/${context.namespace} created`);
    return reviewed;
  });
}
