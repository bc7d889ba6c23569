import type { ApiObject } from '@berth/api';
import { applyOne, asMember, type ManifestObject, type Surplus, surplusOf, surplusText } from '@berth/client';
import { type PlanRequest, parsePlanRequest, ScenarioError } from '@berth/scenario';
import { applySetOf, checkPruneFlags, loadInput, type PruneFlags } from '../apply/apply-set-input.ts';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { ProjectFlags } from '../stack/stack-project.ts';
import type { PlanContext, SourceFlags } from './fork-source.ts';

export interface PlanFlags extends SourceFlags, PruneFlags, ProjectFlags {
  readonly stack?: string;
  readonly delete?: readonly string[];
  readonly scale?: readonly string[];
  readonly addNodes?: number;
  readonly like?: string;
  readonly drain?: readonly string[];
  readonly lose?: readonly string[];
  readonly cut?: readonly string[];
  readonly assume?: readonly string[];
  readonly accept?: readonly string[];
  readonly askWebhooks?: boolean;
  readonly seeds?: number;
  readonly strict?: boolean;
  readonly upgrade?: boolean;
  /** In seconds. */
  readonly timeLimit?: number;
  readonly cpuLimit?: number;
  readonly memoryLimit?: number;
  readonly output?: 'json';
}

/** `client` is undefined for a snapshot. */
interface Context extends Pick<PlanContext, 'terminal' | 'world'> {
  readonly client: ApiClient | undefined;
}

/** The steps come in this order: added nodes, files, deletions, scaling, and faults. All happen at the same moment. */
export async function planRequestOf(context: Context, flags: PlanFlags): Promise<PlanRequest> {
  const { addNodes: count, like, lose = [], seeds, strict, upgrade } = flags;
  if ((count === undefined) !== (like === undefined)) throw new Error('--add-nodes and --like must be used together');
  if (flags.stack === undefined && (flags.composeFile ?? flags.envFile ?? flags.profile) !== undefined)
    throw new Error('--compose-file, --env-file and --profile require --stack NAME');
  if (seeds !== undefined && (seeds < 1 || seeds > 100)) throw new Error(`--seeds: expected 1 to 100, got ${seeds}`);
  if (count !== undefined) {
    check({ steps: [{ addNodes: { count, like: 'any' } }] }, 'steps[0].addNodes.count', '--add-nodes');
    check({ steps: [{ addNodes: { count, like } }] }, 'steps[0].addNodes.like', '--like');
  }
  check({ namespace: flags.namespace }, 'namespace', '--namespace');
  const faults = [
    ...(flags.delete ?? []).map((text) => ({
      delete: matched('--delete', text, /^[^/]+(\/[^/]+){1,2}$/, 'TYPE/NAME')[0],
    })),
    ...(flags.scale ?? []).map((text) => {
      const [, object, replicas] = matched('--scale', text, /^([^/=]+(?:\/[^/=]+){1,2})=(\d{1,6})$/, 'TYPE/NAME=COUNT');
      return { scale: { object, replicas: Number(replicas) } };
    }),
    ...(flags.drain ?? []).map((text) => ({ drain: targetOf('--drain', text, ['node', 'zone']) })),
    ...lose
      .filter((text) => text !== 'each-zone')
      .map((text) => ({ lose: targetOf('--lose', text, ['node', 'server', 'zone']) })),
    ...(flags.cut ?? []).map((text) => {
      const [, alone, zone = alone, from] = matched(
        '--cut',
        text,
        /^(?:zone\/([^:]+)|([^:/]+):([^:/]+))$/,
        'ZONE:ZONE or zone/NAME',
      );
      if (zone === from) throw new Error(`--cut: expected two different zones, got "${text}"`);
      return { cut: { zone, from } };
    }),
  ];
  const assume = (flags.assume ?? []).map((text) => {
    const [, image, readyAfter] = matched(
      '--assume',
      text,
      /^(.+)=(never|\d[\d.a-z]*)$/,
      'IMAGE=DURATION or IMAGE=never',
    );
    check({ assume: [{ image, readyAfter }] }, 'assume[0].readyAfter', '--assume');
    return { image, readyAfter };
  });
  const namespace = flags.namespace ?? context.client?.namespace ?? 'default';
  const steps = [
    ...(count === undefined ? [] : [{ addNodes: { count, like } }]),
    ...(await fileSteps(context, flags)),
    ...(flags.stack === undefined ? [] : await stackSteps(context, flags.stack, flags)),
    ...faults,
  ];
  return parsePlanRequest({ steps, namespace, assume, eachZone: lose.includes('each-zone'), seeds, strict, upgrade });
}

/** Validates a part of a request. An error has `name` in place of `path`, because the user wrote no request. */
function check(part: object, path: string, name: string): void {
  try {
    parsePlanRequest(part);
  } catch (error) {
    throw error instanceof ScenarioError ? new Error(error.message.replace(path, () => name)) : error;
  }
}

function matched(flag: string, text: string, form: RegExp, expected: string): RegExpExecArray {
  const match = form.exec(text);
  if (match === null) throw new Error(`${flag}: expected ${expected}, got "${text}"`);
  return match;
}

function targetOf(flag: string, text: string, kinds: readonly string[]): object {
  const expected = [...kinds.map((kind) => `${kind}/NAME`), ...(flag === '--lose' ? ['each-zone'] : [])].join(' or ');
  const [, kind = '', name] = matched(flag, text, new RegExp(`^(${kinds.join('|')})/(.+)$`), expected);
  return { [kind]: name };
}

async function fileSteps({ client, terminal }: Context, flags: PlanFlags): Promise<readonly object[]> {
  checkPruneFlags(flags);
  if (flags.prune === true && (client === undefined || flags.at !== undefined))
    throw new Error('--prune requires the present state of a cluster, not --snapshot or --at');
  if (flags.filename === undefined && flags.kustomize === undefined) return [];
  const { errors, manifests } = await loadInput(flags, (message) => terminal.error(`Warning: ${message}`));
  if (errors.length > 0) throw new Error(errors.join('\n'));
  const set = client && (await applySetOf(client, flags, manifests));
  const step = { apply: { objects: manifests.map(({ object }) => (set ? asMember(set, object) : object)) } };
  const flag = flags.kustomize === undefined ? '--filename' : '--kustomize';
  check({ steps: [step] }, 'steps[0].apply.', `${flag}: `);
  const surplus = client && set ? await surplusOf(client, set, { unwritten: step.apply.objects }) : [];
  return [step, ...deletionSteps(terminal, surplus)];
}

function deletionSteps(terminal: Context['terminal'], surplus: readonly Surplus[]): readonly object[] {
  for (const each of surplus) if (each.action !== 'prune') terminal.error(surplusText(each));
  return surplus.flatMap(({ action, target: { name, namespace, resource } }) => {
    const type = resource.group === '' ? resource.plural : `${resource.plural}.${resource.group}`;
    return action === 'prune' ? [{ delete: [type, namespace ?? [], name].flat().join('/') }] : [];
  });
}

/** What `berth stack deploy` would write and delete. No image is built or pulled. */
async function stackSteps(
  { client, terminal, world }: Context,
  stack: string,
  flags: PlanFlags,
): Promise<readonly object[]> {
  const [{ readStack }, { readCheckout }, { reviewLocally }, { printFindings }, { namespaceOf }] = await Promise.all([
    import('../stack/stack-project.ts'),
    import('../stack/checkout-deploy.ts'),
    import('../stack/local-plan.ts'),
    import('../stack/review-dialogue.ts'),
    import('../stack/stack-context.ts'),
  ]);
  const { objectsIn, objectsOfNewStack, objectsWithRetries, stackSurplus, withOtherProfiles } = await import(
    '@berth/stack'
  );
  const namespace =
    client === undefined ? (flags.namespace ?? stack) : await namespaceOf(client, stack, flags.namespace);
  const read =
    client === undefined
      ? await readStack(stack, { ...flags, namespace, verbose: true }, terminal, {
          hasLocalNodes: false,
          isFinal: true,
        })
      : await readCheckout({ client, terminal, world, stack, namespace }, flags);
  if (read === undefined) throw new Error('the Compose files have errors');
  const apply = (objects: readonly ApiObject[]): object => ({
    apply: {
      mode: 'stack',
      objects: objects.map((object) => ({ ...object, metadata: { ...object.metadata, namespace } })),
    },
  });
  const creation = { apply: { objects: [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }] } };
  if (client === undefined) return [creation, apply(objectsOfNewStack(read))];
  const context = { client, terminal, world, stack, namespace };
  const reviewed = await reviewLocally(context, await withOtherProfiles(context, read), { validates: false });
  if (reviewed === undefined) throw new Error('the Compose files have errors');
  const { findings, plan } = reviewed;
  printFindings(terminal, [...read.findings, ...findings]);
  if (plan === undefined) return [creation, apply(objectsIn(reviewed.stack))];
  return [apply(objectsWithRetries(context, plan)), ...deletionSteps(terminal, await stackSurplus(context, plan))];
}

/**
 * Sends the objects of the request to the real cluster as a dry run. An object that its webhooks change is replaced by
 * the result. Returns the rejections separately.
 */
export async function askWebhooks(
  { client, terminal, world }: Context & { readonly client: ApiClient },
  request: PlanRequest,
): Promise<{ readonly request: PlanRequest; readonly rejections: readonly string[] }> {
  const { targetOfObject } = await import('@berth/stack');
  const { kindOfObject } = await import('@berth/api');
  const rejections: string[] = [];
  const reviewed = async (object: ManifestObject): Promise<ManifestObject> => {
    if (kindOfObject(object.apiVersion, object.kind) === undefined) return object;
    const target = targetOfObject(object, object.metadata.namespace ?? request.namespace);
    try {
      const { after } = await applyOne({ client, terminal, options: { dryRun: true } }, world, object, target);
      const { annotations, labels } = after.metadata;
      // A dry run also allocates addresses and generates selectors, which the fork must do itself.
      const spec =
        ['Service', 'Job'].includes(object.kind) || after['spec'] === undefined ? {} : { spec: after['spec'] };
      return {
        ...object,
        metadata: { ...object.metadata, ...(annotations && { annotations }), ...(labels && { labels }) },
        ...spec,
      };
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      if (error.message.includes('webhook'))
        rejections.push(`${object.kind.toLowerCase()}/${object.metadata.name}: ${error.message}`);
      return object;
    }
  };
  const steps: PlanRequest['steps'][number][] = [];
  for (const step of request.steps) {
    if (step.kind !== 'action' || step.action.kind !== 'apply') steps.push(step);
    else
      steps.push({
        ...step,
        action: { ...step.action, objects: await Promise.all(step.action.objects.map(reviewed)) },
      });
  }
  return { request: { ...request, steps }, rejections };
}
