import { formatAge } from '@berth/api';
import type { ResourceInfo } from '@berth/client';
import { discover, pathOf, selectionsOf } from '@berth/client/basics';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { cellText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { outline } from './outline.ts';

interface Described {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
  readonly [field: string]: unknown;
}

interface EventItem {
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly count?: number;
  readonly lastTimestamp?: string | null;
  readonly eventTime?: string | null;
  readonly source?: { readonly component?: string };
}

/** Hidden because it is meant for tools, and on a Secret it would reveal the data. */
const hiddenAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

export interface DescribeOptions {
  readonly namespace?: string;
  /** A revision or an RFC 3339 time; see `parsePointInTime`. */
  readonly at?: string;
}

/** `berth describe`: prints all fields of an object as an indented outline, followed by its events. */
export async function describe(
  present: ApiClient,
  terminal: Terminal,
  world: World,
  args: readonly string[],
  options: DescribeOptions,
): Promise<number> {
  const client = options.at === undefined ? present : present.asOf(options.at);
  let exitCode = 0;
  let described = 0;
  for (const { resource, names } of selectionsOf(await discover(present), args)) {
    const namespace = resource.namespaced ? (options.namespace ?? client.namespace) : undefined;
    const wanted = names.length > 0 ? names : await allNames(client, pathOf(resource, namespace));
    for (const name of wanted) {
      try {
        const object = await client.json<Described>({ path: pathOf(resource, namespace, name) });
        if (described++ > 0) terminal.line('\n');
        for (const line of objectLines(resource, object)) terminal.line(line);
        for (const line of await eventLines(client, object, client.asOfMs ?? world.clock.wallMs())) terminal.line(line);
      } catch (error) {
        if (!(error instanceof ApiFailure) || error.code !== 404) throw error;
        terminal.error(error.line);
        exitCode = 1;
      }
    }
  }
  return exitCode;
}

async function allNames(client: ApiClient, path: string): Promise<readonly string[]> {
  const { items } = await client.json<{ readonly items: readonly Described[] }>({ path });
  return items.map(({ metadata }) => metadata.name);
}

function objectLines(resource: ResourceInfo, object: Described): readonly string[] {
  const { metadata } = object;
  const { [hiddenAnnotation]: _hidden, ...annotations } = metadata.annotations ?? {};
  const owners = metadata.ownerReferences?.map(({ kind, name }) => `${kind}/${name}`).join(', ');
  const head: readonly (readonly [string, unknown])[] = [
    ['Name', metadata.name],
    ['Namespace', metadata.namespace],
    ['Labels', metadata.labels],
    ['Annotations', Object.keys(annotations).length === 0 ? undefined : annotations],
    ['Created', metadata.creationTimestamp],
    ['Being deleted since', metadata.deletionTimestamp],
    ['Controlled by', owners],
  ];
  const fields = Object.entries(object)
    .filter(([field]) => !['kind', 'apiVersion', 'metadata'].includes(field))
    .map(([field, value]) => [field, resource.kind === 'Secret' ? withoutSecrets(field, value) : value] as const);
  return [...head, ...fields].flatMap(([title, value]) => outline(title, value, 0));
}

/** Replaces Secret values with their sizes. */
function withoutSecrets(field: string, value: unknown): unknown {
  if (field !== 'data') return value;
  const data = (value ?? {}) as Readonly<Record<string, string>>;
  return Object.fromEntries(
    Object.entries(data).map(([key, text]) => [key, `${Buffer.from(text, 'base64').length} bytes`]),
  );
}

async function eventLines(client: ApiClient, { metadata }: Described, nowMs: number): Promise<readonly string[]> {
  const events = await client.json<{ readonly items: readonly EventItem[] }>({
    path: metadata.namespace === undefined ? '/api/v1/events' : `/api/v1/namespaces/${metadata.namespace}/events`,
    query: { fieldSelector: `involvedObject.uid=${metadata.uid}` },
  });
  if (events.items.length === 0) return ['Events: <none>'];
  const lastSeen = (event: EventItem): string => event.lastTimestamp ?? event.eventTime ?? '';
  const rows = events.items
    .toSorted((a, b) => (lastSeen(a) < lastSeen(b) ? -1 : 1))
    .map((event) => {
      const age = lastSeen(event) === '' ? '<unknown>' : formatAge(lastSeen(event), nowMs);
      const times = (event.count ?? 1) > 1 ? ` (x${event.count})` : '';
      const { message = '', reason = '', source, type = '' } = event;
      return [type, reason, age + times, source?.component ?? '', message].map(cellText);
    });
  const table = formatTable([['TYPE', 'REASON', 'AGE', 'FROM', 'MESSAGE'], ...rows]);
  return ['Events:', ...table.map((line) => `  ${line}`)];
}
