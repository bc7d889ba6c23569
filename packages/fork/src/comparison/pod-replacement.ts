import { ApiError, type Node, type Pod, podClaims, resources, type Stored, startDependencies } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import { PlacementQuestions } from '@berth/control-plane';
import { controllerOf } from '@berth/scenario';
import type { Fork } from '../fork/fork.ts';
import { indexOf, type ObjectView, replacing } from '../model/route-stand-ins.ts';
import { type ClusterState, idOf, specOf, type Workload } from './cluster-state.ts';
import type { Comparison } from './comparison.ts';

/** Why the next pod of a workload would not start. */
export interface Obstacle {
  readonly workload: Workload;
  /** Ends the identifier of the finding, such as `secret/db`. */
  readonly aspect: string;
  readonly message: string;
  /** Its pods start without it if their images need no pull, or are public. */
  readonly isPullSecret?: true;
}

/** A fork, and its present state. */
export interface ForkAtRest {
  readonly fork: Fork;
  readonly state: ClusterState;
}

interface ReplacementOptions {
  /** The workloads that the plan already fails for. */
  readonly failing: ReadonlySet<string>;
  readonly hasFaults: boolean;
  /** A fork without the steps, which is needed only to tell whether an obstacle is new. */
  baseline(): Promise<ForkAtRest>;
}

/** Further workloads are not sent through admission. */
const dryRunsMax = 2_000;
const requester = { user: 'system:controller:plan', groups: ['system:servers'] };
/** What admission rejects a pod for, if the fork lacks these resources. */
const hiddenCauses = [
  [resources.priorityClasses.resource, /PriorityClass/i],
  [resources.runtimeClasses.resource, /RuntimeClass/i],
  [resources.serviceAccounts.resource, /service ?account/i],
] as const;

export function placementQuestions({ state }: Fork, view: ObjectView): PlacementQuestions {
  const cache = { of: view.of, revision: state.header.revision } as ConstructorParameters<
    typeof PlacementQuestions
  >[0]['cache'];
  return new PlacementQuestions({
    cache,
    schedulers: state.header.schedulers,
    timers: { sleep: async () => undefined },
  });
}

/** Each workload must be able to create a pod again. */
export async function compareReplacement(
  comparison: Comparison,
  fork: Fork,
  { baseline, failing: reported, hasFaults }: ReplacementOptions,
): Promise<void> {
  const { after, changes } = comparison;
  const written = after.revisions.filter(
    ({ id, isIdle, namespace }) => !isIdle && !reported.has(id) && changes.concerns(namespace),
  );
  const nodes = hasFaults ? withoutFaults(comparison) : after;
  const found = await obstaclesOf(comparison, { fork, state: after }, written, nodes);
  const failing = new Set(found.map(({ workload }) => workload.id));
  const earlier = [...failing].filter((id) => comparison.before.workloads.has(id));
  const old = earlier.length === 0 ? undefined : await baseline();
  const same = old?.state.revisions.filter(({ id, isIdle }) => failing.has(id) && !isIdle) ?? [];
  const known = new Set(old && (await obstaclesOf(comparison, old, same, old.state)).map(identityOf));
  for (const obstacle of found) {
    const { aspect, isPullSecret, message, workload } = obstacle;
    const before = comparison.before.workloads.get(workload.id);
    // A new DaemonSet may be meant for nodes that are added later.
    if (before === undefined && aspect === 'placement' && workload.object.kind === 'DaemonSet') {
      comparison.notes.add(`${workload.id} runs on no node: ${message}`);
      continue;
    }
    const wasThere =
      comparison.before.of(resources.secrets).get(`${workload.namespace}/${aspect.split('/')[1]}`) !== undefined;
    const severity = known.has(identityOf(obstacle)) ? 'existing' : isPullSecret && !wasThere ? 'warning' : 'failure';
    const outcome = isPullSecret
      ? 'could not pull a private image'
      : `could not start ${workload.pods.length > 0 ? 'another' : 'a'} pod`;
    const text = `${workload.id} ${outcome}: ${message}`;
    comparison.add('podsReplaceable', {
      id: `pod:${workload.id}:${aspect}`,
      subject: workload.id,
      message: text,
      severity,
    });
  }
}

/** The figures in a message change with every pod. */
function identityOf({ aspect, message, workload }: Obstacle): string {
  return `${workload.id} ${aspect} ${aspect === 'placement' ? '' : message.replaceAll(/=[\d.]+\w*/g, '')}`;
}

async function obstaclesOf(
  comparison: Comparison,
  at: ForkAtRest,
  written: readonly Workload[],
  nodes: ObjectView,
): Promise<readonly Obstacle[]> {
  const obstacles: Obstacle[] = [];
  const admitted = new Map<Workload, Pod>();
  const created = written.filter(({ object }) => object.kind !== 'Pod');
  const hasLeader = at.fork.servers.leader !== undefined;
  if (!hasLeader && created.length > 0)
    comparison.notJudged.add('the admission of new pods, because the servers have no leader');
  if (created.length > dryRunsMax)
    comparison.reachLimit(`the admission of new pods, after the first ${dryRunsMax.toLocaleString('en-US')} workloads`);
  const skippedCalls = (): number =>
    at.fork.skipped.entries().reduce((sum, [what, count]) => sum + (what.startsWith('webhook ') ? count : 0), 0);
  const callsBefore = skippedCalls();
  for (const workload of hasLeader ? created.slice(0, dryRunsMax) : []) {
    const result = await dryRun(at.fork, workload);
    const isHidden = (text: string): boolean =>
      hiddenCauses.some(([resource, cause]) => cause.test(text) && at.state.withheld.has(resource, workload.namespace));
    if (typeof result !== 'string') admitted.set(workload, result);
    else if (isHidden(result))
      comparison.notJudged.add('the admission of pods that name objects that you may not list');
    else obstacles.push({ workload, aspect: 'admission', message: result });
  }
  if (skippedCalls() > callsBefore) comparison.notJudged.add('what admission webhooks would do to new pods');
  obstacles.push(...written.flatMap((workload) => missingObjects(at.state, workload, admitted.get(workload))));
  const blocked = new Set(
    obstacles.filter(({ aspect }) => aspect.startsWith('claim/')).map(({ workload }) => workload),
  );
  const placed = written.filter((workload) => !blocked.has(workload));
  return [...obstacles, ...(await unplaceable(at.fork, nodes, placed, admitted))];
}

/** The nodes as the changes leave them. The other checks judge what a fault does to pods. */
function withoutFaults({ after, before }: Comparison): ObjectView {
  const { nodes } = resources;
  const restored = (node: Stored<Node>): Node => {
    const { spec, status } = before.of(nodes).get(node.metadata.name) ?? node;
    const taints = [
      ...(node.spec.taints?.filter((each) => !isSystemTaint(each)) ?? []),
      ...(spec.taints?.filter(isSystemTaint) ?? []),
    ];
    return { ...node, spec: { ...spec, taints }, ...(status && { status }) };
  };
  return replacing(after, { [nodes.resource]: () => indexOf(nodes.resource, after.of(nodes).list().map(restored)) });
}

function isSystemTaint({ key = '' }: { readonly key?: string }): boolean {
  return key.startsWith('node.kubernetes.io/');
}

/** The pod after admission, or why it is rejected. It takes the place of one of the present pods. */
async function dryRun({ core, world }: Fork, { namespace, object, pods, template }: Workload): Promise<Pod | string> {
  const { annotations, labels } = template.metadata;
  const owner = pods[0] === undefined ? undefined : controllerOf(pods[0]);
  const metadata = {
    generateName: `${object.metadata.name.slice(0, 50)}-`,
    annotations,
    labels,
    ownerReferences: owner && [owner],
  };
  const pod = parseExactJson(JSON.stringify({ ...template, metadata }));
  const context = { requester, cause: 'plan', dryRun: true, replaces: pods[0] };
  try {
    return (await world.run(core.registry.create(resources.pods, namespace, pod, context))).object();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return error.message.replace(/^pods? "[^"]*" is (?:forbidden|invalid): /i, '');
  }
}

/** The pods whose claims a replacement would get: each pod of a StatefulSet has its own. */
function claimUsers({ object, pods, template }: Workload, admitted: Pod = template): readonly Pod[] {
  const own = new Set(specOf(object).volumeClaimTemplates?.map(({ metadata }) => metadata.name));
  const shared =
    admitted.spec.volumes?.filter(({ ephemeral, name }) => ephemeral === undefined && !own.has(name)) ?? [];
  const withVolumes = (pod: Stored<Pod> | undefined): Pod => {
    const volumes = [...shared, ...(pod?.spec.volumes?.filter(({ name }) => own.has(name)) ?? [])];
    return { ...admitted, spec: { ...admitted.spec, volumes } };
  };
  return own.size > 0 && pods.length > 0 ? pods.map(withVolumes) : [withVolumes(undefined)];
}

function missingObjects(state: ClusterState, workload: Workload, admitted: Pod | undefined): readonly Obstacle[] {
  const { namespace, object, template } = workload;
  const { withheld } = state;
  const isMissing = ({ resource }: { readonly resource: string }, name = ''): boolean =>
    !withheld.has(resource, namespace) && state.of(resource).get(`${namespace}/${name}`) === undefined;
  const config = workload.config.missing.map(({ kind, message, name }) => ({
    aspect: `${kind.toLowerCase()}/${name}`,
    message,
  }));
  const pullSecrets = ((admitted ?? template).spec.imagePullSecrets ?? [])
    .filter(({ name }) => isMissing(resources.secrets, name))
    .map(({ name }) => ({
      aspect: `secret/${name}`,
      message: `its pull secret "${name}" is not found`,
      isPullSecret: true as const,
    }));
  const claims = claimUsers(workload)
    .flatMap(podClaims)
    .flatMap(({ name }) => {
      const claim = state.of(resources.persistentVolumeClaims).get(`${namespace}/${name}`);
      const fault = isMissing(resources.persistentVolumeClaims, name)
        ? 'not found'
        : claim?.metadata.deletionTimestamp && 'is being deleted';
      return fault ? { aspect: `claim/${name}`, message: `persistentvolumeclaim "${name}" ${fault}` } : [];
    });
  const dependencies = (object.kind === 'Pod' ? [] : startDependencies(template))
    .filter(
      ({ isOptional, kind }) =>
        !isOptional && !withheld.has(`${kind.toLowerCase()}s.${kind === 'Job' ? 'batch' : 'apps'}`, namespace),
    )
    .map(({ kind, name }) => idOf(kind, { namespace, name }))
    .filter((id) => !state.workloads.has(id))
    .map((id) => ({ aspect: id, message: `it waits for ${id}, which does not exist` }));
  return [...config, ...pullSecrets, ...claims, ...dependencies].map((each) => ({ ...each, workload }));
}

/** Asks the scheduler on empty nodes: a replacement frees what it needs, and other pods come and go. */
export async function unplaceable(
  fork: Fork,
  view: ObjectView,
  workloads: readonly Workload[],
  admitted: ReadonlyMap<Workload, Pod>,
): Promise<readonly Obstacle[]> {
  const { pods } = resources;
  if (fork.state.source.placement === 'none' || workloads.length === 0) return [];
  const trials = workloads
    .filter(({ object, template }) => object.kind !== 'Pod' && !template.spec.nodeName)
    .flatMap((workload, at) =>
      claimUsers(workload, admitted.get(workload)).map((pod, index) => {
        const {
          affinity: { podAffinity: _podAffinity, ...affinity } = {},
          schedulingGates: _gates,
          volumes = [],
          ...spec
        } = pod.spec;
        // A DaemonSet adds tolerations to its pods.
        const added =
          workload.object.kind === 'DaemonSet' ? workload.pods[0]?.spec.tolerations?.filter(isSystemTaint) : [];
        const tolerations = [...(spec.tolerations ?? []), ...(added ?? [])];
        const metadata = { ...pod.metadata, uid: `${at} ${index}` };
        const known = volumes.filter(
          ({ persistentVolumeClaim: claim }) =>
            claim === undefined || !fork.state.withheld.hidesVolume(view, workload.namespace, claim.claimName),
        );
        return { workload, pod: { ...pod, metadata, spec: { ...spec, affinity, tolerations, volumes: known } } };
      }),
    );
  const empty = replacing(view, { [pods.resource]: () => indexOf(pods.resource, []) });
  const refusals = await placementQuestions(fork, empty).refusals(trials.map(({ pod }) => pod));
  return trials.flatMap(({ workload }, at) => {
    const message = refusals[at];
    return message === undefined ? [] : { workload, aspect: 'placement', message };
  });
}
