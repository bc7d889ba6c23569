import { type Access, type ApiObject, forbidden, resources } from '@berth/api';
import { type Drill, isDrillFinished } from '@berth/api/drill';
import type { AdmissionRequest, AdmissionStep, ObjectCache } from '@berth/registry';
import {
  type Action,
  actionKindsOf,
  parseDrill,
  type Scenario,
  ScenarioError,
  ScenarioFieldError,
} from '@berth/scenario';
import type { Authorize } from '../authz/access.ts';
import { expectTargets, permittedScenario } from './drill-guards.ts';
import { drillWriteContext } from './drill-writes.ts';

export interface DrillAdmissionOptions {
  readonly cache: ObjectCache;
  readonly authorize: Authorize;
  /** Resolves once the cache contains every acknowledged write. */
  newest(): Promise<unknown>;
}

const { drills } = resources;

/** Admits a drill only if its author may take each step and all guards allow it. */
export function drillAdmission(options: DrillAdmissionOptions): AdmissionStep {
  return {
    name: 'drills',
    appliesTo: ({ resource }, operation) =>
      resource === drills.resource && (operation === 'create' || operation === 'status'),
    permit({ context, name, operation }) {
      // Agents carry out the faults in the status, so a write to it would bypass every guard.
      if (operation === 'status' && context.cause !== drillWriteContext.cause)
        throw rejection(name.name, 'only servers write the status of a drill');
    },
    async admit(draft, request, errors) {
      try {
        if (request.operation === 'create') await admitDrill(options, draft as ApiObject as Drill, request);
      } catch (error) {
        if (!(error instanceof ScenarioError)) throw error;
        if (!(error instanceof ScenarioFieldError && error.field.startsWith('spec')))
          throw rejection(draft.metadata.name ?? '', error.message);
        errors.unfit(error.field, error.detail);
      }
    },
  };
}

async function admitDrill(
  { authorize, cache, newest }: DrillAdmissionOptions,
  drill: Drill,
  { context: { requester } }: AdmissionRequest,
): Promise<void> {
  // Permissions come first, because the other messages describe the cluster.
  for (const { access, purpose } of permissionsFor(parseDrill(drill)))
    if (!(await authorize(requester, access)).allowed)
      throw new ScenarioError(`user "${requester.user}" may not ${accessText(access)}, which ${purpose} requires`);
  await newest();
  expectTargets(cache, permittedScenario(cache, drill));
  const other = cache
    .of(drills)
    .list()
    .find((each) => !isDrillFinished(each) && each.metadata.name !== drill.metadata.name);
  if (other !== undefined)
    throw new ScenarioError(`the drill ${other.metadata.name} has not finished, and only one drill runs at a time`);
}

/** What the author would need to take the steps by hand, and to see what the report shows. */
function permissionsFor({ limits, steps }: Scenario): readonly { readonly access: Access; readonly purpose: string }[] {
  const { namespaces = [] } = limits;
  const ofSteps = steps.flatMap((step, index) => {
    const affected = step.kind === 'action' && 'pod' in step.action ? [step.action.namespace] : namespaces;
    return actionKindsOf(step)
      .flatMap((kind) => accessesOf(kind, affected))
      .map((access) => ({ access, purpose: `spec.steps[${index}]` }));
  });
  const ofReport = namespaces.map((namespace) => ({
    access: onCore('list', 'pods', { namespace }),
    purpose: 'the report',
  }));
  return [...ofSteps, ...ofReport];
}

function accessesOf(kind: Action['kind'], namespaces: readonly string[]): readonly Access[] {
  if (kind === 'killContainer' || kind === 'deletePod')
    return namespaces.map((namespace) => onCore('delete', 'pods', { namespace }));
  if (kind === 'drain' || kind === 'silence')
    return [onCore('patch', 'nodes'), onCore('create', 'pods', { subresource: 'eviction' })];
  return kind === 'moveLeader' ? [{ verb: 'post', path: '/berth/v1/members/*/transfer' }] : [];
}

function onCore(verb: string, plural: string, scope: { namespace?: string; subresource?: string } = {}): Access {
  return { verb, path: '', resource: { group: '', version: 'v1', plural, ...scope } };
}

function accessText({ path, resource, verb }: Access): string {
  if (resource === undefined) return `${verb} to ${path}`;
  const { namespace, plural, subresource } = resource;
  const place = namespace === undefined ? 'in the whole cluster' : `in the namespace ${namespace}`;
  return `${verb} ${plural}${subresource === undefined ? '' : `/${subresource}`} ${place}`;
}

function rejection(name: string, why: string): Error {
  return forbidden({ group: drills.group, resource: drills.plural }, name, why);
}
