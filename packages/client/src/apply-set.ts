import { type ApiObject, type JsonClient, lastApplied, type ObjectMeta } from '@berth/api';
import type { ManifestObject } from './manifests.ts';
import { found } from './object-lookup.ts';
import { holdsData, type RolloutOutcome, type Surplus } from './prune-decision.ts';
import { planPruning, prune, targetName, unlessGone } from './pruner.ts';
import { pathOf, type ResourceInfo, type Target } from './resources.ts';

const idLabel = 'applyset.kubernetes.io/id';
const partOfLabel = 'applyset.kubernetes.io/part-of';
const toolingAnnotation = 'applyset.kubernetes.io/tooling';
const kindsAnnotation = 'applyset.kubernetes.io/contains-group-kinds';
const namespacesAnnotation = 'applyset.kubernetes.io/additional-namespaces';
/** kubectl refuses a set whose tool has another name, and warns about a parent that another field manager has written. */
const toolName = 'kubectl';
const fieldManager = 'kubectl-applyset';

export interface ApplySetRequest {
  /** `NAME`, `secrets/NAME` or `configmaps/NAME`. */
  readonly reference: string;
  readonly namespace: string;
  readonly known: readonly ResourceInfo[];
  /** All objects of the input. */
  readonly members: readonly Target[];
  /** The SHA-256 digest of a text, in base64url without padding. */
  digest(text: string): string;
}

/** An ApplySet of Kubernetes, as one run sees it. */
export interface ApplySet extends Pick<ApplySetRequest, 'known' | 'members'> {
  readonly id: string;
  readonly parent: Target;
  /** Undefined if the parent does not exist yet. */
  readonly parentVersion: string | undefined;
  /** Names the input, so that a run notices when a run with other objects has overtaken it. */
  readonly tooling: string;
  /** Where the members of this run and of earlier ones can be. */
  readonly scope: Scope;
}

interface Scope {
  readonly kinds: readonly string[];
  readonly namespaces: readonly string[];
}

interface Listed extends ApiObject {
  readonly metadata: ObjectMeta & { readonly name: string; readonly uid: string };
}

interface PruneOptions {
  /** Default: `succeeded`. */
  readonly rollout?: RolloutOutcome;
  /** The input of a dry run or a plan. */
  readonly unwritten?: readonly ManifestObject[];
}

/** Reads the parent. Rejects a parent of something else, and input that belongs to another set. It writes nothing. */
export async function openApplySet(client: JsonClient, request: ApplySetRequest): Promise<ApplySet> {
  const { digest, known, members } = request;
  const parent = parentOf(request);
  if (members.length === 0) throw new Error('--prune: the input has no object that the server knows');
  if (members.some((member) => keyOf(member) === keyOf(parent)))
    throw new Error(`--applyset: the input has ${targetName(parent)}, which would record the set; choose another name`);
  const id = `applyset-${digest([parent.name, parent.namespace, parent.resource.kind, ''].join('.'))}-v1`;
  const live = await found<Listed>(client, pathOfTarget(parent));
  const [before, wanted] = [recordedScope(parent, id, live?.metadata), scopeOf(parent, members)];
  const set: ApplySet = {
    id,
    known,
    members,
    parent,
    parentVersion: live?.metadata.resourceVersion,
    tooling: `${toolName}/berth-${digest(sortedSet(members.map(keyOf)).join()).slice(0, 12)}`,
    scope: {
      kinds: sortedSet([...before.kinds, ...wanted.kinds]),
      namespaces: sortedSet([...before.namespaces, ...wanted.namespaces]),
    },
  };
  const keys = new Set(members.map(keyOf));
  const contested = scopeOf(
    parent,
    members.filter(
      ({ resource: { groupVersion, kind } }) => !holdsData({ apiVersion: groupVersion, kind, metadata: {} }),
    ),
  );
  const foreign = await listScope(client, known, contested, `${partOfLabel},${partOfLabel}!=${id}`);
  const taken = foreign.find(({ target }) => keys.has(keyOf(target)))?.target;
  if (taken === undefined) return set;
  const place = taken.namespace === undefined ? '' : ` -n ${taken.namespace}`;
  throw new Error(
    `${targetName(taken)} belongs to another ApplySet. To move it, remove it from the files of that set and run \`kubectl label ${targetName(taken)}${place} ${partOfLabel}-\``,
  );
}

/** The object with the label of the set. */
export function asMember({ id }: ApplySet, object: ManifestObject): ManifestObject {
  const { labels }: ObjectMeta = object.metadata;
  // The server names the field of an invalid value.
  if (typeof (labels ?? {}) !== 'object' || Array.isArray(labels)) return object;
  const metadata = { ...object.metadata, labels: { ...labels, [partOfLabel]: id } };
  return { ...object, metadata };
}

/** Records the scope before any member is written, so that the next run finds the objects of an interrupted one. */
export async function recordApplySet(
  client: JsonClient,
  set: ApplySet,
  options: { readonly dryRun: boolean },
): Promise<void> {
  await writeParent(client, set, options);
}

/** What pruning would do now, in order. */
export async function surplusOf(
  client: JsonClient,
  set: ApplySet,
  { rollout = 'succeeded', unwritten = [] }: PruneOptions = {},
): Promise<readonly Surplus[]> {
  const { id, known, members, parent, scope } = set;
  const wanted = new Set(members.map(keyOf));
  const candidates = (await listScope(client, known, scope, `${partOfLabel}=${id}`)).filter(
    ({ object, target }) => !wanted.has(keyOf(target)) && isPresentAndApplied(object),
  );
  const placed = unwritten.map((each) => ({
    ...each,
    metadata: { namespace: parent.namespace ?? '', ...each.metadata },
  }));
  return await planPruning(client, { known, candidates, rollout, unwritten: placed });
}

/** Deletes or releases the surplus, and then narrows the record to what is left. After a failure it stays wide. */
export async function pruneApplySet(
  client: JsonClient,
  set: ApplySet,
  options: PruneOptions & { readonly dryRun: boolean; onDone(surplus: Surplus): void },
): Promise<void> {
  const surplus = await surplusOf(client, set, options);
  // The parent is read after the lists, because a later run changes it before it writes any object.
  const { annotations, resourceVersion } = (await found<Listed>(client, pathOfTarget(set.parent)))?.metadata ?? {};
  if (!options.dryRun && annotations?.[toolingAnnotation] !== set.tooling)
    throw new Error(`another run has changed the ApplySet ${targetName(set.parent)} meanwhile; nothing was pruned`);
  await prune(client, surplus, {
    dryRun: options.dryRun,
    async onDone(each) {
      if (each.action === 'release') await release(client, each.target, options);
      options.onDone(each);
    },
  });
  if (options.dryRun) return;
  const kept = surplus.filter(({ action }) => action === 'keep' || action === 'postpone').map(({ target }) => target);
  const scope = scopeOf(set.parent, [...set.members, ...kept]);
  await writeParent(client, { ...set, parentVersion: resourceVersion, scope }, options);
}

/** Takes an object out of the set, because kubectl would delete it. */
async function release(client: JsonClient, target: Target, { dryRun }: { readonly dryRun: boolean }): Promise<void> {
  await client
    .json({
      method: 'PATCH',
      path: pathOfTarget(target),
      query: { dryRun: dryRun ? 'All' : undefined },
      contentType: 'application/merge-patch+json',
      body: { metadata: { labels: { [partOfLabel]: null } } },
    })
    .catch(unlessGone);
}

async function writeParent(
  client: JsonClient,
  { id, parent, parentVersion, scope, tooling }: ApplySet,
  { dryRun }: { readonly dryRun: boolean },
): Promise<void> {
  const { name, namespace, resource } = parent;
  const annotations = {
    [toolingAnnotation]: tooling,
    [kindsAnnotation]: scope.kinds.join(),
    [namespacesAnnotation]: scope.namespaces.filter((each) => each !== namespace).join(),
  };
  const metadata = { name, namespace, resourceVersion: parentVersion, labels: { [idLabel]: id }, annotations };
  await client.json({
    method: 'PATCH',
    path: pathOfTarget(parent),
    query: { fieldManager, force: true, dryRun: dryRun ? 'All' : undefined },
    contentType: 'application/apply-patch+yaml',
    body: { apiVersion: 'v1', kind: resource.kind, metadata },
  });
}

function parentOf({ known, namespace, reference }: ApplySetRequest): Target {
  const [, type = 'secret', name] =
    /^(?:(secret|configmap)s?\/)?([a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?)$/.exec(reference) ?? [];
  const resource = known.find(({ group, singular }) => group === '' && singular === type);
  if (name === undefined || resource === undefined)
    throw new Error(
      `--applyset: expected NAME, secrets/NAME or configmaps/NAME with a lowercase name, got ${JSON.stringify(reference)}`,
    );
  return { resource, namespace, name };
}

function recordedScope(parent: Target, id: string, metadata: ObjectMeta | undefined): Scope {
  if (metadata === undefined) return { kinds: [], namespaces: [] };
  const { annotations = {}, labels } = metadata;
  const [tooling, kinds] = [annotations[toolingAnnotation], annotations[kindsAnnotation]];
  const refuse = (problem: string): never => {
    throw new Error(
      `--applyset: ${targetName(parent)} in the namespace ${parent.namespace} ${problem}; choose another name`,
    );
  };
  if (tooling === undefined || labels?.[idLabel] !== id)
    return refuse('exists, and is not the parent of this ApplySet');
  if (tooling.replace(/\/[^/]*$/, '') !== toolName) return refuse(`is managed by ${JSON.stringify(tooling)}`);
  if (kinds === undefined) return refuse(`lacks the annotation ${kindsAnnotation}`);
  const items = (text = ''): readonly string[] => text.split(',').filter((item) => item !== '');
  return { kinds: items(kinds), namespaces: items(annotations[namespacesAnnotation]) };
}

function scopeOf(parent: Target, members: readonly Target[]): Scope {
  return {
    kinds: sortedSet(members.map(({ resource }) => groupKindOf(resource))),
    namespaces: sortedSet([parent, ...members].flatMap(({ namespace }) => namespace ?? [])),
  };
}

/** A kind that the server does not serve has no objects. */
async function listScope(
  client: JsonClient,
  known: readonly ResourceInfo[],
  { kinds, namespaces }: Scope,
  labelSelector: string,
): Promise<readonly { readonly target: Target; readonly object: Listed }[]> {
  const listed: { readonly target: Target; readonly object: Listed }[] = [];
  for (const resource of kinds.flatMap((kind) => known.find((each) => groupKindOf(each) === kind) ?? [])) {
    for (const namespace of resource.namespaced ? namespaces : [undefined]) {
      const path = pathOf(resource, namespace);
      const list = await client
        .json<{ readonly items: readonly Listed[] }>({ path, query: { labelSelector } })
        .catch(unlessGone);
      for (const item of list?.items ?? []) {
        const object = { ...item, apiVersion: resource.groupVersion, kind: resource.kind };
        listed.push({ target: { resource, namespace, name: item.metadata.name }, object });
      }
    }
  }
  return listed;
}

/** Controllers and users copy labels, as from a Service to its Endpoints, so the label alone makes no member. */
function isPresentAndApplied(object: Listed): boolean {
  const { deletionTimestamp, managedFields = [], name } = object.metadata;
  const applied: { readonly metadata?: ObjectMeta } | undefined = lastApplied(object);
  const isApplied = applied?.metadata?.name === name || managedFields.some(({ operation }) => operation === 'Apply');
  return isApplied && deletionTimestamp === undefined;
}

function groupKindOf({ group, kind }: ResourceInfo): string {
  return group === '' ? kind : `${kind}.${group}`;
}

/** The same in every version of the kind. */
function keyOf({ name, namespace = '', resource }: Target): string {
  return `${groupKindOf(resource)}/${namespace}/${name}`;
}

function pathOfTarget({ name, namespace, resource }: Target): string {
  return pathOf(resource, namespace, name);
}

function sortedSet(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].sort();
}
