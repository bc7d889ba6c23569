import { defaultContainerName, type LabelSelector, type Pod } from '@berth/api';
import { resolveResource } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import type { Terminal } from '../terminal/terminal.ts';
import type { ApiClient } from './api-client.ts';

interface PodOwner {
  readonly spec?: { readonly selector?: LabelSelector | Readonly<Record<string, string>> };
}

interface PodList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly status?: { readonly phase?: string };
  }[];
}

/** The target exists, but selects no pod. */
export class NoPods extends Error {}

/** Resolves `NAME` or `TYPE/NAME` (such as `deployment/web`) to a pod name, preferring the first running pod. */
export async function podOf(client: ApiClient, terminal: Terminal, namespace: string, target: string): Promise<string> {
  const { name, type } = splitTarget(target);
  if (type === undefined) return name;
  const resource = resolveResource(await discover(client), type);
  if (resource.plural === 'pods') return name;
  const labelSelector = await podSelectorOf(client, resource, namespace, name);
  const { items } = await client.json<PodList>({ path: podPath(namespace), query: { labelSelector } });
  const chosen = items.find(({ status }) => status?.phase === 'Running') ?? items[0];
  if (chosen === undefined) throw new NoPods(`${target} has no pods in namespace ${namespace}`);
  if (items.length > 1) terminal.error(`Found ${items.length} pods, using pod/${chosen.metadata.name}`);
  return chosen.metadata.name;
}

export function splitTarget(target: string): { readonly type?: string; readonly name: string } {
  const [type = '', name, more] = target.split('/');
  if (name === '' || more !== undefined) throw new Error(`specify a pod as NAME or TYPE/NAME, got "${target}"`);
  return name === undefined ? { name: target } : { type, name };
}

export async function podSelectorOf(
  client: ApiClient,
  resource: ReturnType<typeof resolveResource>,
  namespace: string,
  name: string,
): Promise<string> {
  const owner = await client.json<PodOwner>({ path: pathOf(resource, namespace, name) });
  const labelSelector = selectorText(owner.spec?.selector ?? {});
  if (labelSelector === '')
    throw new (resource.kind === 'CronJob' ? NoPods : Error)(
      `${resource.plural} have no pod selector: specify a pod, or an object with a selector such as a deployment`,
    );
  return labelSelector;
}

/** Fetches the pod and returns its default container. Prints the choice if the pod has several. */
export async function containerFor(
  client: ApiClient,
  terminal: Terminal,
  namespace: string,
  name: string,
): Promise<string | undefined> {
  const pod = await client.json<Pod>({ path: podPath(namespace, name) });
  const chosen = defaultContainerName(pod);
  const names = pod.spec.containers.map((container) => container.name);
  if (names.length > 1) terminal.error(`Defaulted container "${chosen}" out of: ${names.join(', ')}`);
  return chosen;
}

/** The URL path of a namespace's pods, optionally followed by a pod name and a subresource. */
export function podPath(namespace: string, ...below: readonly string[]): string {
  return ['/api/v1/namespaces', ...[namespace, 'pods', ...below].map(encodeURIComponent)].join('/');
}

/** Services use a plain label map; other kinds use a LabelSelector. */
function selectorText(selector: LabelSelector | Readonly<Record<string, string>>): string {
  const isPlain = Object.values(selector).every((value) => typeof value === 'string');
  const { matchExpressions = [], matchLabels = {} } = (isPlain ? { matchLabels: selector } : selector) as LabelSelector;
  const equal = Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`);
  const others = matchExpressions.map(({ key, operator, values = [] }) => {
    switch (operator) {
      case 'Exists':
        return key;
      case 'DoesNotExist':
        return `!${key}`;
      default:
        return `${key} ${operator === 'In' ? 'in' : 'notin'} (${values.join(',')})`;
    }
  });
  return [...equal, ...others].join(',');
}
