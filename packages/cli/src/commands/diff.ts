import type { ComparedObject } from '@berth/api/backup';
import { findObject } from '@berth/client';
import { discover, pathOf, qualifiedName, selectionsOf } from '@berth/client/basics';
import type { World } from '@berth/world';
import { loadInput } from '../apply/apply-set-input.ts';
import { type ManifestRun, runApplier, runLoadedManifests } from '../apply/manifest-run.ts';
import { objectDiff, printDiff } from '../apply/object-difference.ts';
import type { ApiClient } from '../client/api-client.ts';
import { localTime } from '../client/point-in-time.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface DiffOptions {
  readonly namespace?: string;
  /** Revisions or RFC 3339 times; see `parsePointInTime`. */
  readonly at?: string;
  readonly to?: string;
}

/**
 * `berth diff -f FILE`: shows what apply would change. As in kubectl, the exit code is 1 for differences and 2 for
 * errors.
 */
export async function diffFiles(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  run: ManifestRun,
): Promise<number> {
  const tryObject = runApplier({ client, terminal, options: { dryRun: true } }, world);
  const input = await loadInput(run, (message) => terminal.error(`Warning: ${message}`));
  let differences = 0;
  const code = await runLoadedManifests(client, terminal, input, run, async ({ object }, target) => {
    const { after, before } = await tryObject(object, target);
    const title = `${qualifiedName(target.resource)}/${target.name}`;
    const lines = objectDiff(
      title,
      { label: before === undefined ? 'not found' : 'now', object: before },
      { label: 'applied', object: after },
    );
    printDiff(terminal, lines);
    if (lines.length > 0) differences++;
    return lines.length > 0 ? 'different' : 'unchanged';
  });
  return code !== 0 ? 2 : differences === 0 ? 0 : 1;
}

/**
 * `berth diff KIND/NAME --at TIME`: compares a past state with the present or another past state. Exit code 1 means
 * differences.
 */
export async function diff(
  client: ApiClient,
  terminal: Terminal,
  args: readonly string[],
  { at, namespace, to }: DiffOptions,
): Promise<number> {
  if (args.length === 0 || at === undefined)
    throw new Error('specify what to compare: -f FILE for the live objects, or KIND/NAME --at TIME for a past state');
  let differences = 0;
  for (const { names, resource } of selectionsOf(await discover(client), args)) {
    const place = resource.namespaced ? (namespace ?? client.namespace) : undefined;
    const sides = [client.asOf(at), to === undefined ? client : client.asOf(to)] as const;
    const wanted = names.length > 0 ? names : await namesAt(sides, pathOf(resource, place));
    for (const name of wanted) {
      const path = pathOf(resource, place, name);
      const [before, after] = await Promise.all(sides.map((side) => findObject(side, path)));
      if (before === undefined && after === undefined)
        throw new Error(
          `${qualifiedName(resource)}/${name} did not exist at that time ${to === undefined ? 'and does not exist now' : 'or at the time of --to'}`,
        );
      const lines = objectDiff(
        `${qualifiedName(resource)}/${name}`,
        { label: labelOf(before, at), object: before },
        { label: labelOf(after, to), object: after },
      );
      printDiff(terminal, lines);
      if (lines.length > 0) differences++;
    }
  }
  return differences === 0 ? 0 : 1;
}

function labelOf(object: ComparedObject | undefined, moment: string | undefined): string {
  const time = moment === undefined ? 'now' : /^\d+$/.test(moment) ? `revision ${moment}` : localTime(moment);
  return object === undefined ? `${time} (not found)` : time;
}

/** The names of all objects that exist on either side. */
async function namesAt(sides: readonly ApiClient[], path: string): Promise<readonly string[]> {
  const lists = await Promise.all(
    sides.map((side) => side.json<{ readonly items: readonly ComparedObject[] }>({ path })),
  );
  return [...new Set(lists.flatMap(({ items }) => items.map(({ metadata }) => metadata.name)))].sort();
}
