import type { ChangeRecord } from '@berth/api';
import { discover, pathOf, selectionsOf } from '@berth/client/basics';
import type { ApiClient } from '../client/api-client.ts';
import { localTime } from '../client/point-in-time.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { changeText, objectText, writerText } from './change-text.ts';

export interface WhyOptions {
  readonly namespace?: string;
  /** A revision or an RFC 3339 time; see `parsePointInTime`. */
  readonly at?: string;
  readonly output?: 'json';
  readonly all?: boolean;
}

interface CauseList {
  readonly origin: { readonly kind: 'person' | 'timer' | 'server' | 'fault' | 'forgotten'; readonly message?: string };
  /** The change being explained, followed by its causes in order. */
  readonly items: readonly ChangeRecord[];
}

/** Only the start and the end of a long chain are shown. */
const shownAtBeginning = 6;
const shownAtEnd = 5;

/**
 * `berth why KIND/NAME`: prints the last change to an object and its chain of causes, back to a user, a failure or a
 * timer.
 */
export async function why(
  client: ApiClient,
  terminal: Terminal,
  args: readonly string[],
  options: WhyOptions,
): Promise<number> {
  const [selection, another] = selectionsOf(await discover(client), args);
  const [name, ...more] = selection?.names ?? [];
  if (selection === undefined || name === undefined || another !== undefined || more.length > 0)
    throw new Error(`expected one object as KIND/NAME, got "${args.join(' ')}"`);
  const { resource } = selection;
  const namespace = resource.namespaced ? (options.namespace ?? client.namespace) : undefined;
  const path = pathOf(resource, namespace, name);
  const causes = await client.json<CauseList>({ path, query: { causes: true, until: options.at } });
  if (causes.origin === undefined) throw new Error('this server does not report the causes of changes');
  if (options.output === 'json') {
    terminal.line(JSON.stringify(causes, null, 2));
    return 0;
  }
  const lines = causes.items.map((change, index) => {
    const { by, object, time } = change;
    const text = `${localTime(time)}  ${writerText(by)}: ${objectText(object, namespace)} ${changeText(change, { whole: false })}`;
    return index === 0 ? text : `  because  ${text}`;
  });
  const hidden = options.all === true ? 0 : Math.max(0, lines.length - shownAtBeginning - shownAtEnd - 1);
  const skipped = hidden === 0 ? [] : [`  because  … ${hidden} more steps (--all shows them) …`];
  const head = hidden === 0 ? lines : lines.slice(0, shownAtBeginning);
  const tail = hidden === 0 ? [] : lines.slice(shownAtBeginning + hidden);
  for (const line of [...head, ...skipped, ...tail]) terminal.line(line);
  terminal.line(`${terminal.style('bold', 'Origin:')} ${originText(causes)}`);
  const userChange = causes.origin.kind === 'person' ? undefined : await lastUserChange(client, path, options);
  if (userChange !== undefined)
    terminal.line(
      `${terminal.style('bold', 'Last user change:')} ${localTime(userChange.time)}  ${writerText(userChange.by)}: ${changeText(userChange, { whole: false })}`,
    );
  return 0;
}

/** The last change by a user. A timer or a failure explains the latest change, but not the desired state behind it. */
async function lastUserChange(client: ApiClient, path: string, { at }: WhyOptions): Promise<ChangeRecord | undefined> {
  const query = { history: true, by: 'user', limit: 1, until: at };
  const { items } = await client.json<{ readonly items: readonly ChangeRecord[] }>({ path, query });
  return items[0];
}

function originText({ items, origin }: CauseList): string {
  const first = items.at(-1);
  const writer = first === undefined ? '' : writerText(first.by);
  switch (origin.kind) {
    case 'person':
      return writer;
    case 'timer':
      return `a timer of the ${writer}`;
    case 'fault':
      return origin.message ?? 'a failure';
    case 'server':
      return `${writer}, automatically`;
    default:
      return 'unknown; the earlier history is no longer kept';
  }
}
