// Serves 0.6.0, which wrote all values into pod templates and all files into ConfigMaps. Readers see these in a stack's
// earlier revisions too, and a rollback would show them again.

import {
  type ApiObject,
  type ConfigMap,
  type Container,
  type ControllerRevision,
  type Job,
  type PodTemplateSpec,
  type ReplicaSet,
  resources,
  type Secret,
  type Volume,
} from '@berth/api';
import { hasParts, privateFilesName, withCommands, withParts } from '@berth/api/stack';
import { pathOf } from '@berth/client/basics';
import {
  maskedLabel,
  type PublicTexts,
  serviceLabel,
  stackLabel,
  templateOf,
  valueMark,
  type Workload,
  withPodAnnotations,
  withPrivateValues,
  withTemplate,
} from '@berth/compose';
import { variablesOf } from '../cluster/container-variables.ts';
import { type Content, contentKey, contentsOf, withContentVersions } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { forgetReads } from '../cluster/shared-reads.ts';
import {
  applyObject,
  beginRemoval,
  manifestOf,
  objectsOf,
  resourceOf,
  type StackObject,
} from '../cluster/stack-objects.ts';
import { isRun, selectorOf } from '../cluster/stack-scope.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { isWorkload, objectsOfContent, releaseContent } from '../records/release-content.ts';
import { encodeText, replaceContent, storedReleases } from '../records/release-records.ts';

interface Deploy {
  readonly services: readonly { readonly workload: Workload }[];
  readonly shared: readonly ApiObject[];
  readonly live: ReadonlyMap<string, LiveService>;
}

const pollMs = 100;
/** After this time, the old revisions of a DaemonSet stay until later ones displace them. */
const pruningLimitMs = 10_000;

/** The workloads of the plan that keep something private which their deployed templates show. */
export function convertedWorkloads({ live, services, shared }: Deploy): readonly Workload[] {
  return services.flatMap(({ workload }) => {
    const { serving, workload: deployed } = live.get(workload.metadata.name ?? '') ?? {};
    const templates = [deployed && templateOf(deployed), serving?.template];
    return templates.some((each) => each && exposes(each, templateOf(workload), shared)) ? workload : [];
  });
}

function exposes(old: PodTemplateSpec, next: PodTemplateSpec, shared: readonly ApiObject[]): boolean {
  const hasSecretValue = ({ env = [], name }: Container): boolean => {
    const variables = variablesOf(containerOf(next, name) ?? { name }, shared);
    return env.some(({ name: own, value }) => value && !hasParts(value) && variables.get(own)?.isSecret);
  };
  return (
    (old.spec?.containers ?? []).some(hasSecretValue) ||
    (hasParts(JSON.stringify(next)) && !hasParts(JSON.stringify(old))) ||
    (old.spec?.volumes ?? []).some(({ configMap }) => successorOf(configMap?.name, shared)) ||
    Object.keys(labelsToMask(old, next)).length > 0
  );
}

const containerOf = ({ spec }: PodTemplateSpec, name: string) => spec?.containers.find((each) => each.name === name);

function labelsToMask(old: PodTemplateSpec, next: PodTemplateSpec): Readonly<Record<string, string>> {
  const shown = Object.entries(old.metadata?.annotations ?? {}).filter(
    ([key, text]) => text !== maskedLabel && next.metadata?.annotations?.[key] === maskedLabel,
  );
  return Object.fromEntries(shown.map(([key]) => [key, maskedLabel]));
}

/** The Secret of the plan that has the files of this ConfigMap, or of one of its versions. */
function successorOf(configMap: string | undefined, shared: readonly ApiObject[]): string | undefined {
  const names = configMap ? [configMap, configMap.replace(/-[\da-f]{8}$/, '')].map(privateFilesName) : [];
  return shared.find(({ kind, metadata }) => kind === 'Secret' && names.includes(metadata.name ?? ''))?.metadata.name;
}

/** Call it after a successful rollout, and before the pruning, which then deletes the ConfigMaps. It can be repeated. */
export async function hideEarlierValues(context: DeployContext, plan: Deploy): Promise<void> {
  const converted = convertedWorkloads(plan);
  if (converted.length === 0) return;
  await convertRecords(context, plan, converted);
  await removeRevisions(context, converted);
  for (const workload of converted)
    if (workload.kind === 'DaemonSet') await removeControllerRevisions(context, workload);
  forgetReads(context);
}

async function convertRecords(
  context: DeployContext,
  { shared }: Deploy,
  converted: readonly Workload[],
): Promise<void> {
  const lists = [resources.configMaps, resources.secrets].map((kind) =>
    objectsOf<StackObject & Content>(context, kind),
  );
  const present: Content[] = (await Promise.all(lists)).flat();
  for (const release of (await storedReleases(context)).slice(0, -1)) {
    if (release.content === undefined) continue;
    const objects = objectsOfContent(release.content, present);
    const changed: ApiObject[] = [];
    for (const old of objects.filter(isWorkload)) {
      const next = converted.find(({ metadata }) => metadata.name === old.metadata.name);
      const { secrets, workload } = privateForm(old, next && templateOf(next), shared);
      const mounted = objects.filter((each) => contentsOf(templateOf(old).spec).includes(contentKey(each)));
      const wanted = [...secrets, ...mounted.flatMap((each) => asSecret(each, shared) ?? [])];
      const { versions, workloads } = withContentVersions([workload], { wanted, present }, context.world);
      for (const version of versions.filter((each) => !present.map(contentKey).includes(contentKey(each)))) {
        await applyObject(context, manifestOf(version), { dryRun: false });
        present.push(version);
      }
      // The other contents are versions already, which the annotations would list as external.
      const { spec = { containers: [] } } = templateOf(workloads[0] ?? workload);
      changed.push(
        ...wanted,
        ...versions,
        withTemplate(workload, (template) => ({ ...template, spec })),
      );
    }
    const others = objects.filter((each) => !isWorkload(each) && asSecret(each, shared) === undefined);
    await replaceContent(context, release, releaseContent([...changed, ...others]));
  }
}

/** A record does not say where a value came from, so only what the present template shows too stays in it. */
function privateForm(old: Workload, next: PodTemplateSpec | undefined, shared: readonly ApiObject[]) {
  const withSecret = ({ configMap, ...volume }: Volume): Volume => {
    const { name, ...files } = configMap ?? {};
    const secretName = successorOf(name, shared);
    return secretName
      ? { ...volume, secret: { ...files, secretName } }
      : { ...volume, ...(configMap && { configMap }) };
  };
  const mounting = withTemplate(old, ({ spec, ...rest }) => ({
    ...rest,
    ...(spec && { spec: { ...spec, ...(spec.volumes && { volumes: spec.volumes.map(withSecret) }) } }),
  }));
  const masked = withPodAnnotations(mounting, next ? labelsToMask(templateOf(old), next) : {});
  return withPrivateValues(masked, (name) =>
    next && !containerOf(templateOf(old), name)?.envFrom ? shownIn(next, name) : undefined,
  );
}

function shownIn(template: PodTemplateSpec, name: string): PublicTexts {
  const container = containerOf(template, name) ?? { name };
  const commands = new Map<string, readonly string[]>();
  withCommands(container, (words, place) => {
    const plain = place === 'entry' ? words.map((word) => word.replaceAll('$$', '$')) : words;
    commands.set(place, [...(commands.get(place) ?? []), ...plain]);
    return words;
  });
  return {
    hasVariable: (variable, value) =>
      (container.env ?? []).some((each) => each.name === variable && each.value === value),
    wordsAt(place) {
      if (hasParts(template.metadata?.annotations?.[place] ?? '')) return [];
      const words = commands.get(place) ?? [];
      return words.some(hasParts) ? words.map((word) => withParts(word, () => valueMark())) : undefined;
    },
  };
}

/** Undefined unless the object is a ConfigMap, or a version of one, whose files are private now. */
function asSecret(object: ApiObject, shared: readonly ApiObject[]): Secret | undefined {
  const { binaryData, data = {}, kind, metadata } = object as ConfigMap;
  const name = kind === 'ConfigMap' ? successorOf(metadata.name, shared) : undefined;
  if (name === undefined) return undefined;
  const texts = Object.fromEntries(Object.entries(data).map(([key, text]) => [key, encodeText(text)]));
  const labels = { [stackLabel]: metadata.labels?.[stackLabel] ?? '' };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { ...metadata, name, labels },
    data: { ...texts, ...binaryData },
  };
}

/** Deletes the earlier ReplicaSets that have no pods, and the finished runs of schedules. */
async function removeRevisions(context: DeployContext, converted: readonly Workload[]): Promise<void> {
  const selector = selectorOf(context.stack);
  const [sets, jobs] = await Promise.all([
    objectsOf<StackObject & ReplicaSet>(context, resources.replicaSets, selector),
    objectsOf<StackObject & Job>(context, resources.jobs, selector),
  ]);
  const revisionOf = ({ metadata }: ApiObject) => Number(metadata.annotations?.['deployment.kubernetes.io/revision']);
  for (const { metadata } of converted) {
    const isOwn = (each: ApiObject): boolean => each.metadata.labels?.[serviceLabel] === metadata.name;
    const earlier = sets
      .filter(isOwn)
      .toSorted((one, other) => revisionOf(one) - revisionOf(other))
      .slice(0, -1);
    const finished = jobs.filter(
      (each) =>
        isOwn(each) &&
        isRun(each) &&
        each.status?.conditions?.some(({ type }) => type === 'Complete' || type === 'Failed'),
    );
    for (const each of [...earlier.filter(({ spec }) => spec.replicas === 0), ...finished]) {
      const kind = resourceOf(each.kind === 'Job' ? resources.jobs : resources.replicaSets);
      const options = { propagationPolicy: 'Background', preconditions: { uid: each.metadata.uid } };
      await beginRemoval(context.client, pathOf(kind, context.namespace, each.metadata.name), options);
    }
  }
}

/** The role `edit` may not delete them, so their controller does. */
async function removeControllerRevisions(context: DeployContext, { metadata: { name } }: Workload): Promise<void> {
  const { client, namespace, world } = context;
  const path = pathOf(resourceOf(resources.daemonSets), namespace, name);
  const keep = (revisionHistoryLimit: number | null) =>
    client.json({
      method: 'PATCH',
      path,
      contentType: 'application/merge-patch+json',
      body: { spec: { revisionHistoryLimit } },
    });
  await keep(0);
  for (let waitedMs = 0; waitedMs < pruningLimitMs; waitedMs += pollMs) {
    forgetReads(context);
    const all = await objectsOf<StackObject & ControllerRevision>(context, resources.controllerRevisions);
    if (all.filter(({ metadata }) => metadata.ownerReferences?.[0]?.name === name).length <= 1) break;
    await world.timers.sleep(pollMs);
  }
  await keep(null);
}
