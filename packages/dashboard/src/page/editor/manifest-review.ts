import type { JsonClient } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import {
  type Applied,
  applyOne,
  definedResources,
  discoverKindOf,
  inApplyOrder,
  type Manifest,
  type ResourceInfo,
  serves,
  targetOf,
} from '@berth/client';
import { discover } from '@berth/client/basics';
import { messageOf } from '../cluster/api-request.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { pause } from '../cluster/use-task.ts';
import { confirmedWrite, isUnanswered } from '../cluster/write-result.ts';
import { fieldProblem, rejectionProblems, type TextProblem } from '../model/text-problem.ts';
import { readManifests } from './manifest-check.ts';
import {
  type AppliedStep,
  changeWarnings,
  type NamedObject,
  type ObjectChange,
  type Review,
  titleOf,
} from './review.ts';

interface Run {
  readonly client: JsonClient;
  readonly manifests: readonly Manifest[];
  /** For objects that name none. */
  readonly namespace: string;
}

/** Tries every object of a text as `berth apply --dry-run` does. If one is rejected, none can be applied. */
export async function reviewManifests(text: string, namespace: string, signal: AbortSignal): Promise<Review> {
  const read = readManifests(text);
  if (read.manifests.length === 0)
    return {
      kind: 'rejected',
      problems: read.problems.length > 0 ? read.problems : [{ severity: 'error', message: 'the text has no object' }],
    };
  const manifests = inApplyOrder(read.manifests);
  const warnings = new Set<string>();
  const run = { client: jsonClient({ signal, onWarning: (message) => warnings.add(message) }), manifests, namespace };
  const known = await discover(run.client);
  const changes: ObjectChange[] = [];
  const problems: TextProblem[] = [];
  for (const manifest of manifests) {
    const named = namedObject(manifest, [...known, ...definedResources(manifests)], namespace);
    if (changes.some((each) => each.apiVersion === named.apiVersion && titleOf(each) === titleOf(named)))
      problems.push(fieldProblem(manifest, 'metadata.name', `${titleOf(named)} is in the text twice`));
    else
      await tryManifest(run, manifest, known, changes).then(
        (change) => changes.push(change),
        (error: Error) => problems.push(...rejectionProblems(manifest, error)),
      );
    signal.throwIfAborted();
  }
  if (problems.length > 0) return { kind: 'rejected', problems };
  const objects = manifests.map(({ object }, index) => ({
    ...object,
    metadata: { ...object.metadata, namespace: changes[index]?.namespace },
  }));
  return {
    kind: 'ready',
    changes,
    warnings: [...warnings],
    plan: {
      namespace: changes.find((each) => each.namespace !== undefined)?.namespace ?? namespace,
      steps: [{ apply: { objects } }],
    },
    apply: (report) => applyManifests({ ...run, client: jsonClient() }, report),
  };
}

function resourceOf({ object }: Manifest, known: readonly ResourceInfo[]): ResourceInfo | undefined {
  return known.find(({ groupVersion, kind }) => kind === object.kind && groupVersion === object.apiVersion);
}

function namedObject(manifest: Manifest, known: readonly ResourceInfo[], usual: string): NamedObject {
  const { apiVersion, kind, metadata } = manifest.object;
  const namespace = resourceOf(manifest, known)?.namespaced === false ? undefined : (metadata.namespace ?? usual);
  return { apiVersion, kind, name: metadata.name, namespace };
}

function write(
  { client, namespace }: Run,
  { object }: Manifest,
  known: readonly ResourceInfo[],
  options: { readonly dryRun: boolean; readonly notes?: string[] },
): Promise<Applied> {
  const terminal = { error: (text: string) => options.notes?.push(text.replace(/^Warning: /, '')) };
  const target = targetOf(known, object, { asked: undefined, usual: namespace });
  return applyOne({ client, terminal, options }, { timers: { sleep: pause } }, object, target);
}

/** An object that needs another new object of the text cannot be tried before that one exists. */
async function tryManifest(
  run: Run,
  manifest: Manifest,
  known: readonly ResourceInfo[],
  earlier: readonly ObjectChange[],
): Promise<ObjectChange> {
  const named = namedObject(manifest, [...known, ...definedResources(run.manifests)], run.namespace);
  const untried = (needed: string): ObjectChange => ({
    ...named,
    outcome: 'created',
    before: undefined,
    after: manifest.object,
    warnings: [`The server validates this object only when it is applied, because ${needed} does not exist yet.`],
  });
  if (!serves(known, manifest.object) && serves(definedResources(run.manifests), manifest.object))
    return untried('its definition');
  try {
    const notes: string[] = [];
    const { after, before, outcome } = await write(run, manifest, known, { dryRun: true, notes });
    const change = { ...named, before, after };
    const warnings = outcome === 'configured' ? await changeWarnings(run.client, change, 'berth-apply') : [];
    return { ...change, outcome, warnings: [...notes, ...warnings] };
  } catch (error) {
    const needed = earlier.find(
      ({ name, outcome }) => outcome === 'created' && messageOf(error).includes(`"${name}" not found`),
    );
    if (error instanceof ApiFailure && needed !== undefined) return untried(titleOf(needed));
    throw error;
  }
}

/** As with `berth apply`, a rejected object does not stop the others. */
async function applyManifests(run: Run, report: (step: AppliedStep) => void): Promise<'finished'> {
  let known = await discover(run.client);
  for (const manifest of run.manifests) {
    try {
      if (!serves(known, manifest.object)) known = await discoverKindOf(run.client, manifest.object, { sleep: pause });
      const outcome = await confirmedWrite<string>(
        async () => (await write(run, manifest, known, { dryRun: false })).outcome,
        async () => (await write(run, manifest, known, { dryRun: true })).outcome === 'unchanged' && 'is stored',
      );
      report({ outcome: 'applied', text: `${titleOf(namedObject(manifest, known, run.namespace))} ${outcome}` });
    } catch (error) {
      const object = namedObject(manifest, known, run.namespace);
      report({
        outcome: 'failed',
        object,
        text: `${titleOf(object)}${isUnanswered(error) ? '' : ' failed'}: ${messageOf(error)}`,
        problems: isUnanswered(error) ? [] : rejectionProblems(manifest, error as Error),
      });
    }
  }
  return 'finished';
}
