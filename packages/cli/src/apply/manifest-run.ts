import { discover, type Manifest, type Target, targetOf } from '@berth/client';
import { type ApiClient, ApiFailure, failureLine, ServerUnreachable } from '../client/api-client.ts';
import { type LoadedManifests, loadManifests, type ManifestChoice } from '../client/manifest-files.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The manifest sources and the namespace for their objects. */
export interface ManifestRun extends ManifestChoice {
  readonly namespace?: string;
}

/**
 * Runs `work` on every object in the files, in order, and returns the exit code. A failure is reported with its
 * position in the file and does not stop the others; only an unreachable server does. `work` returns a one-word
 * outcome, and the outcomes are counted in a summary line if there was more than one item.
 */
export async function runManifests(
  client: ApiClient,
  terminal: Terminal,
  run: ManifestRun,
  work: (manifest: Manifest, target: Target) => Promise<string>,
): Promise<number> {
  const loaded = await loadManifests(run, (message) => terminal.error(`Warning: ${message}`));
  return runLoadedManifests(client, terminal, loaded, run, work);
}

export async function runLoadedManifests(
  client: ApiClient,
  terminal: Terminal,
  { errors, manifests }: LoadedManifests,
  run: Pick<ManifestRun, 'namespace'>,
  work: (manifest: Manifest, target: Target) => Promise<string>,
): Promise<number> {
  for (const failure of errors) terminal.error(failure);
  const known = await discover(client);
  const counts = new Map<string, number>();
  const count = (word: string, more = 1): unknown => counts.set(word, (counts.get(word) ?? 0) + more);
  for (const [index, manifest] of manifests.entries()) {
    try {
      const target = targetOf(known, manifest.object, { asked: run.namespace, usual: client.namespace });
      count(await work(manifest, target));
    } catch (error) {
      for (const line of errorLines(manifest, error)) terminal.error(line);
      count('failed');
      if (!(error instanceof ServerUnreachable)) continue;
      if (index + 1 < manifests.length) count('not tried', manifests.length - index - 1);
      break;
    }
  }
  if (errors.length > 0) count(errors.length === 1 ? 'file not read' : 'files not read', errors.length);
  const parts = [...counts].map(([word, number]) => `${number} ${word}`);
  const objects = manifests.length === 1 ? '1 object' : `${manifests.length} objects`;
  if (manifests.length + errors.length > 1) terminal.error(`${objects}: ${parts.join(', ')}`);
  return errors.length > 0 || counts.has('failed') ? 1 : 0;
}

/** Formats an error together with the file positions of the fields that it refers to. */
function errorLines(manifest: Manifest, error: unknown): readonly string[] {
  if (error instanceof ServerUnreachable) return [`berth: ${error.message}`];
  if (!(error instanceof ApiFailure)) return [`${manifest.locate('')}: ${(error as Error).message}`];
  const unknownFields = [...error.message.matchAll(/unknown field "([^"]+)"/g)].map(([, field]) => field);
  const fields = [...error.causes.map(({ field }) => field), ...unknownFields];
  const places = [...new Set(fields)].flatMap((field) =>
    field === undefined || field === '' ? [] : [`  ${manifest.locate(field)}: ${field}`],
  );
  return [`${manifest.source}: ${failureLine(error)}`, ...places];
}
