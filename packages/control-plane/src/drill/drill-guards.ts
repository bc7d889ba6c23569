import { type ApiObject, hostnameLabel, isNodeReady, isPinnedTo, resources, zoneLabel } from '@berth/api';
import type { Drill } from '@berth/api/drill';
import type { ObjectCache } from '@berth/registry';
import {
  type BoundedScenario,
  counted,
  drillCeilingKey,
  drillLabel,
  isMovable,
  nearestNames,
  parseCeiling,
  parseDrill,
  ScenarioError,
  ScenarioFieldError,
  type Target,
  withinCeiling,
} from '@berth/scenario';

const { configMaps, namespaces, nodes, persistentVolumes, pods } = resources;

/**
 * The scenario of a drill within the cluster's present ceiling. Throws a `ScenarioError` if drills are off, if it goes
 * beyond the ceiling, or if one of its namespaces has not opted in.
 */
export function permittedScenario(cache: ObjectCache, { metadata, spec }: Drill): BoundedScenario {
  const written = parseDrill({ apiVersion: 'berth.dev/v1', kind: 'Drill', metadata, spec });
  const ceiling = cache.of(configMaps).get(drillCeilingKey);
  if (ceiling === undefined)
    throw new ScenarioError('drills are off in this cluster; an administrator allows them with "berth drill ceiling"');
  const scenario = withinCeiling(written, parseCeiling(ceiling.data), cache.of(nodes).list().length);
  const closed = scenario.limits.namespaces.find((name) => !hasOptedIn(cache, name));
  if (closed !== undefined && cache.of(namespaces).get(closed) === undefined) {
    const open = namesOf(cache.of(namespaces).list()).filter((name) => hasOptedIn(cache, name));
    throw new ScenarioFieldError(
      'spec.limits.namespaces',
      `namespace "${closed}" not found${nearestNames(closed, open)}`,
    );
  }
  if (closed !== undefined)
    throw new ScenarioError(`the namespace ${closed} has not opted in to drills with the label ${drillLabel}=allowed`);
  return scenario;
}

/** Throws a `ScenarioError` if a step names a pod or node that does not exist, or one that it may not affect. */
export function expectTargets(cache: ObjectCache, { limits, steps }: BoundedScenario): void {
  for (const [index, step] of steps.entries()) {
    if (step.kind !== 'action') continue;
    const { action } = step;
    const reject = (why: string): never => {
      throw new ScenarioFieldError(`spec.steps[${index}]`, why);
    };
    if ('pod' in action && cache.of(pods).get(`${action.namespace}/${action.pod}`) === undefined)
      reject(
        `pod ${action.namespace}/${action.pod} not found${nearestNames(action.pod, namesOf(cache.of(pods).list(action.namespace)))}`,
      );
    if (!('target' in action)) continue;
    const names = nodesOfTarget(cache, action.target);
    const { kind, name } = action.target;
    if (names.length === 0) {
      const known = cache
        .of(nodes)
        .list()
        .flatMap((node) => targetNameOf(node, kind) ?? []);
      reject(`${kind} "${name}" not found${nearestNames(name, new Set(known))}`);
    }
    if (names.length > limits.nodes)
      reject(`it affects ${counted(names.length, 'node')}, and the limit is ${limits.nodes}`);
    for (const reason of names.flatMap((each) => whyIneligible(cache, each) ?? [])) reject(reason);
  }
}

export function nodesOfTarget(cache: ObjectCache, { kind, name }: Target): readonly string[] {
  return namesOf(
    cache
      .of(nodes)
      .list()
      .filter((node) => targetNameOf(node, kind) === name),
  );
}

function targetNameOf({ metadata }: ApiObject, kind: Target['kind']): string | undefined {
  return kind === 'zone' ? metadata.labels?.[zoneLabel] : metadata.name;
}

function namesOf(objects: readonly ApiObject[]): readonly string[] {
  return objects.map(({ metadata }) => metadata.name ?? '');
}

/** Undefined if the node is ready and all its volumes and pods, except those of DaemonSets, have opted in. */
export function whyIneligible(cache: ObjectCache, name: string): string | undefined {
  const node = cache.of(nodes).get(name);
  if (node === undefined || !isNodeReady(node)) return `node ${name} is not eligible: it is not ready`;
  const host = node.metadata.labels?.[hostnameLabel] ?? name;
  const closed = [
    ...cache
      .of(pods)
      .by('node', name)
      .filter(isMovable)
      .map(({ metadata }) => ({ use: 'runs a pod', namespace: metadata.namespace })),
    // Also without a pod, a volume could fail over and lose data, or be needed by a workload that starts.
    ...cache
      .of(persistentVolumes)
      .list()
      .filter((volume) => volume.status?.phase === 'Bound' && isPinnedTo(volume, name, host))
      .map(({ spec }) => ({ use: 'stores a volume', namespace: spec?.claimRef?.namespace })),
  ].find(({ namespace = '' }) => !hasOptedIn(cache, namespace));
  return (
    closed &&
    `node ${name} is not eligible: it ${closed.use} of the namespace ${closed.namespace}, which lacks the label ${drillLabel}=allowed`
  );
}

function hasOptedIn(cache: ObjectCache, namespace: string): boolean {
  return cache.of(namespaces).get(namespace)?.metadata.labels?.[drillLabel] === 'allowed';
}
