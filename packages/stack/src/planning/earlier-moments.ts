// Chooses the data of a stack for a moment, from what its nodes have reported.
import {
  archivePath,
  archiveText,
  choicesAt,
  isAboutToHave,
  type PartChoice,
  type StackArchive,
  type StackPart,
  type TimeFormat,
} from '@berth/api/archive';
import type { PartMoment } from '@berth/api/volume-copy';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';

type Place = Pick<DeployContext, 'client' | 'namespace' | 'stack'>;

export interface MomentRequest {
  readonly atMs: number;
  readonly format: TimeFormat;
  /** Only these parts must reach the moment. Default: all. */
  readonly only?: ((parts: readonly StackPart[]) => readonly string[]) | undefined;
}

const pollMs = 500;
/** A node reports the last second of a log within a few seconds. After this time, the moment counts as missing. */
const reportMs = 20_000;

export async function stackParts({ client, namespace, stack }: Place): Promise<readonly StackPart[]> {
  return (await client.json<StackArchive>({ path: archivePath(namespace), query: { stack } })).parts;
}

/** Terminals replace `claim NAME` with the name in the Compose file. */
export function partTitle(name: string): string {
  return name.startsWith('/') ? name : `claim ${name}`;
}

/** By the name of each wanted part. Rejects, with what the nodes have, unless the stack can return to the moment. */
export async function partsAt(
  context: Place & Pick<DeployContext, 'world'>,
  { atMs, format, only }: MomentRequest,
): Promise<ReadonlyMap<string, PartChoice>> {
  const { clock, timers } = context.world;
  const endMs = clock.wallMs() + reportMs;
  let parts = await stackParts(context);
  while (isAboutToHave(parts, atMs) && clock.wallMs() < endMs) {
    await timers.sleep(pollMs);
    parts = await stackParts(context);
  }
  const names = only?.(parts) ?? parts.map(({ name }) => name);
  const choices = new Map([...choicesAt(parts, atMs)].filter(([name]) => names.includes(name)));
  const kinds = [...choices.values()].map(({ kind }) => kind);
  if (kinds.includes('earlier') && !kinds.includes('missing')) return choices;
  const wanted = parts.filter(({ name }) => choices.has(name));
  const shown = kinds.includes('missing') ? wanted.filter(({ name }) => choices.get(name)?.kind === 'missing') : wanted;
  throw new Error(
    [
      `the stack ${context.stack} has no data of ${format(atMs)}. ${shown.length > 0 ? 'Its servers have:' : 'It has no volumes that backups cover.'}`,
      ...shown.map((part) => `  ${partTitle(part.name)}: ${archiveText(part, format)}.`),
      `If "berth backup list" shows a backup from before that time, "${stackCommandLine('open', context)} --backup NAME --at TIME" starts from it`,
    ].join('\n'),
  );
}

export function momentsOf(choices: ReadonlyMap<string, PartChoice>): Readonly<Record<string, PartMoment>> {
  return Object.fromEntries(
    [...choices].flatMap(([name, choice]) => (choice.kind === 'earlier' ? [[name, choice.moment]] : [])),
  );
}
