import { hash } from 'node:crypto';
import {
  type ApplySet,
  definedResources,
  inApplyOrder,
  type Manifest,
  openApplySet,
  type Target,
  targetOf,
} from '@berth/client';
import { discover } from '@berth/client/basics';
import type { ApiClient } from '../client/api-client.ts';
import { type LoadedManifests, loadManifests } from '../client/manifest-files.ts';
import type { ManifestRun } from './manifest-run.ts';

/** The flags that `berth apply` and `berth plan` share. */
export interface PruneFlags extends ManifestRun {
  readonly prune?: boolean;
  readonly applyset?: string;
}

export function checkPruneFlags({ applyset, filename, kustomize, prune = false }: PruneFlags): void {
  if (prune !== (applyset !== undefined)) throw new Error('--prune and --applyset NAME must be used together');
  if (prune && filename === undefined && kustomize === undefined)
    throw new Error('--prune requires -f FILE or -k DIRECTORY');
}

/** With `--prune`, each `-f` must have an object: a generator that has failed must not delete what it made before. */
export async function loadInput(flags: PruneFlags, warn: (message: string) => void): Promise<LoadedManifests> {
  const isSplit = flags.prune === true && flags.kustomize === undefined;
  const sources = isSplit ? (flags.filename ?? []).map((name) => ({ ...flags, filename: [name] })) : [flags];
  const parts: LoadedManifests[] = [];
  for (const source of sources) parts.push(await loadManifests(source, warn));
  return {
    manifests: inApplyOrder(parts.flatMap(({ manifests }) => manifests)),
    errors: parts.flatMap(({ errors }) => errors),
  };
}

/** Undefined without `--applyset`. */
export async function applySetOf(
  client: ApiClient,
  { applyset: reference, namespace }: PruneFlags,
  manifests: readonly Manifest[],
): Promise<ApplySet | undefined> {
  if (reference === undefined) return undefined;
  const known = [...(await discover(client)), ...definedResources(manifests)];
  const members = manifests.flatMap(({ object }): readonly Target[] => {
    try {
      return [targetOf(known, object, { asked: namespace, usual: client.namespace })];
    } catch {
      // Applying this object fails with the same error, and nothing is pruned then.
      return [];
    }
  });
  const digest = (text: string): string => hash('sha256', text, 'base64url');
  return openApplySet(client, { reference, namespace: namespace ?? client.namespace, known, members, digest });
}
