import { type ChangeRecord, ruleAllows, type SelfSubjectRulesReview } from '@berth/api';
import type { ResourceInfo } from '@berth/client';
import { discover, pathOf, selectionsOf } from '@berth/client/basics';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { localTime } from '../client/point-in-time.ts';
import { cellText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { changeText, objectText, writerText } from './change-text.ts';

export interface HistoryOptions {
  readonly namespace?: string;
  readonly allNamespaces?: boolean;
  readonly limit: number;
  /** Revisions or RFC 3339 times; see `parsePointInTime`. */
  readonly since?: string;
  readonly until?: string;
  readonly output?: 'wide' | 'json';
}

interface ChangeList {
  readonly oldest?: { readonly time: string };
  readonly before?: number;
  readonly items: readonly ChangeRecord[];
}

/** The page size. The server scans a limited range per request and returns where to continue. */
const pageMax = 200;

/**
 * `berth history [KIND[/NAME]]`: lists the changes to an object, a kind or everything, newest first, with the author
 * and the changed fields. Exit code 1 if there are none.
 */
export async function history(
  client: ApiClient,
  terminal: Terminal,
  args: readonly string[],
  options: HistoryOptions,
): Promise<number> {
  const subject = await subjectOf(client, args, options);
  const { items, more, oldest } = await changesOf(client, subject, options);
  const isDenied = items.length === 0 && args.length === 0 && (await mayListNothing(client, subject.namespace));
  if (isDenied)
    terminal.error(
      `You may not list any resource in ${subject.title}, so its changes are hidden. Ask an administrator for a role with the verb "list", such as "view".`,
    );
  if (options.output === 'json') {
    terminal.line(JSON.stringify(items, null, 2));
    return items.length > 0 ? 0 : 1;
  }
  const since = oldest === undefined ? '' : `; the history starts at ${localTime(oldest)}`;
  if (items.length === 0) {
    if (!isDenied) terminal.error(`No changes found for ${subject.title}${since}.`);
    return 1;
  }
  const head = ['REVISION', 'WHEN', ...(subject.isOne ? [] : ['OBJECT']), 'WHO', 'WHAT'];
  const rows = items.map((change) => [
    String(change.revision),
    localTime(change.time),
    ...(subject.isOne ? [] : [objectText(change.object, subject.namespace)]),
    writerText(change.by),
    changeText(change, { whole: options.output === 'wide' }),
  ]);
  for (const line of formatTable([head, ...rows.map((row) => row.map(cellText))])) terminal.line(line);
  if (more)
    terminal.error(`More changes exist: use --limit ${options.limit * 2}, or --until ${items.at(-1)?.revision}.`);
  return 0;
}

/** The timeline omits what the user may not list, instead of refusing the request. False if the server does not tell. */
async function mayListNothing(client: ApiClient, namespace: string | undefined): Promise<boolean> {
  if (namespace === undefined) return false;
  const path = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews';
  try {
    const { status } = await client.json<SelfSubjectRulesReview>({
      method: 'POST',
      path,
      body: { spec: { namespace } },
    });
    const mayList = ({ group, plural }: ResourceInfo) =>
      status?.resourceRules.some((rule) =>
        ruleAllows(rule, { verb: 'list', path: '', resource: { group, version: '', plural } }),
      );
    return status !== undefined && !(await discover(client)).some((each) => each.namespaced && mayList(each));
  } catch (error) {
    if (error instanceof ApiFailure) return false;
    throw error;
  }
}

interface Subject {
  readonly path: string;
  readonly query: Readonly<Record<string, string | boolean | undefined>>;
  /** One object rather than many. */
  readonly isOne: boolean;
  readonly namespace: string | undefined;
  readonly title: string;
}

async function subjectOf(
  client: ApiClient,
  args: readonly string[],
  { allNamespaces = false, namespace: asked }: HistoryOptions,
): Promise<Subject> {
  const namespace = allNamespaces ? undefined : (asked ?? client.namespace);
  const where = namespace === undefined ? 'the cluster' : `namespace ${namespace}`;
  if (args.length === 0)
    return { path: '/berth/v1/history', query: { namespace }, isOne: false, namespace, title: where };
  const [selection, another] = selectionsOf(await discover(client), args);
  if (selection === undefined || another !== undefined || selection.names.length > 1)
    throw new Error(`expected one object or one type, got "${args.join(' ')}"`);
  const { names, resource } = selection;
  const [name] = names;
  if (name !== undefined && allNamespaces && resource.namespaced)
    throw new Error('an object cannot be looked up by name across all namespaces; remove -A');
  return {
    path: pathOf(resource, placeIn(resource, namespace), name),
    query: { history: true },
    isOne: name !== undefined,
    namespace,
    title: name === undefined ? `${resource.plural} in ${where}` : `${resource.singular}/${name} in ${where}`,
  };
}

function placeIn(resource: ResourceInfo, namespace: string | undefined): string | undefined {
  return resource.namespaced ? namespace : undefined;
}

/** Fetches pages until the limit or the start of the history is reached. */
async function changesOf(
  client: ApiClient,
  { path, query }: Subject,
  { limit, since, until }: HistoryOptions,
): Promise<{ readonly items: readonly ChangeRecord[]; readonly more: boolean; readonly oldest: string | undefined }> {
  const items: ChangeRecord[] = [];
  let oldest: string | undefined;
  let from: { readonly until?: string | undefined; readonly before?: number } = { until };
  while (items.length < limit) {
    const wanted = Math.min(pageMax, limit - items.length);
    const answer = await client.json<ChangeList>({ path, query: { ...query, ...from, since, limit: wanted } });
    // The server of an aggregated API ignores the parameter and returns the object.
    if (answer.items === undefined) throw new ApiFailure(501, 'NotImplemented', 'this server does not support history');
    items.push(...answer.items);
    oldest = answer.oldest?.time;
    if (answer.before === undefined) return { items, more: false, oldest };
    from = { before: answer.before };
  }
  return { items: items.slice(0, limit), more: true, oldest };
}
