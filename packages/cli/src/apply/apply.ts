import { type ApplyCommand, applyOne, qualifiedName } from '@berth/client';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type ManifestRun, runManifests } from './manifest-run.ts';

export interface ApplyOptions extends ManifestRun {
  readonly dryRun: boolean;
}

/**
 * `berth apply -f FILE`: creates missing objects and updates existing ones with a three-way merge, like kubectl's
 * client-side apply. Prints one line per object. A rejected object does not stop the others, but sets exit code 1.
 */
export async function apply(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  options: ApplyOptions,
): Promise<number> {
  const command: ApplyCommand = { client, terminal, options };
  return runManifests(client, terminal, options, async ({ object }, target) => {
    const { outcome } = await applyOne(command, world, object, target);
    const dryRun = options.dryRun ? ' (server dry run)' : '';
    terminal.line(`${qualifiedName(target.resource)}/${target.name} ${outcome}${dryRun}`);
    return outcome;
  });
}
