import {
  type ComparedObject,
  ownersOf,
  patchForRestore,
  restoreIncompleteAnnotation,
  writeRestoration,
} from '@berth/api';
import { type ApiClient, ApiFailure, failureLine } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type TargetRestoration, titleOf } from './restoration.ts';

export interface WriteOptions {
  /** Nothing more is written after the failure of such an object. */
  readonly isRequired?: (restoration: TargetRestoration) => boolean;
  readonly before?: (restoration: TargetRestoration) => Promise<unknown>;
}

export const resumptionNote = 'was created by an interrupted restore, and will be completed';

/** Whether a restore created `present` from `past`, and ended before the object had its owners, status or volume. */
export function isIncomplete(past: ComparedObject, present: ComparedObject): boolean {
  const original = annotationsOf(present)[restoreIncompleteAnnotation];
  return original !== undefined && original === past.metadata['uid'];
}

/** `uids` maps past uids to present ones, and is extended by what is created. Returns what could not be restored. */
export async function writeAll(
  client: ApiClient,
  terminal: Terminal,
  restorations: readonly TargetRestoration[],
  uids: Map<unknown, unknown>,
  { before, isRequired }: WriteOptions = {},
): Promise<readonly string[]> {
  const failures: string[] = [];
  const attempt = async ({ target }: TargetRestoration, work: () => Promise<string | undefined>): Promise<void> => {
    const failure = await work().catch((error: unknown) => {
      if (error instanceof ApiFailure) return failureLine(error);
      throw error;
    });
    if (failure !== undefined) failures.push(`${titleOf(target)}: ${failure}`);
  };
  const known = new Set([...uids.keys(), ...restorations.map(({ past }) => past.metadata['uid'])]);
  const incomplete = new Map<TargetRestoration, ComparedObject>();
  for (const restoration of restorations) {
    const { created, past, target } = restoration;
    await before?.(restoration);
    await attempt(restoration, async () => {
      const { outcome, written } =
        created === undefined
          ? await writeRestoration(client, marked(restoration, known))
          : { outcome: 'completed', written: created };
      uids.set(past.metadata['uid'], written.metadata['uid']);
      terminal.line(`${titleOf(target)} ${outcome}`);
      const failure = await restoration.complete?.(written);
      if (restoration.present === undefined && isIncomplete(past, written)) incomplete.set(restoration, written);
      return failure;
    });
    if (isRequired?.(restoration) === true && !uids.has(past.metadata['uid']))
      return [...failures, 'the objects after it, which depend on it'];
  }
  // Owners may be created after their dependents, so the references are set last.
  for (const [restoration, written] of incomplete)
    await attempt(restoration, async () => {
      await patchForRestore(client, restoration.path, completion(restoration.past, written, known, uids));
      return undefined;
    });
  return failures;
}

/** Marks a new object that needs further writes, so that a second run can tell it from one that a user has created. */
function marked(restoration: TargetRestoration, known: ReadonlySet<unknown>): TargetRestoration {
  const { desired, past, present } = restoration;
  const needsMore = restoration.complete !== undefined || ownersOf(past).some(({ uid }) => known.has(uid));
  if (present !== undefined || !needsMore) return restoration;
  const annotations = { ...annotationsOf(desired), [restoreIncompleteAnnotation]: past.metadata['uid'] };
  return { ...restoration, desired: { ...desired, metadata: { ...desired.metadata, annotations } } };
}

/** Owners that the object has gained meanwhile stay. It remains marked while one of its owners could not be created. */
function completion(
  past: ComparedObject,
  written: ComparedObject,
  known: ReadonlySet<unknown>,
  uids: ReadonlyMap<unknown, unknown>,
): object {
  const gained = ownersOf(written);
  const restored = ownersOf(past)
    .flatMap((owner) => (uids.has(owner.uid) ? [{ ...owner, uid: uids.get(owner.uid) }] : []))
    .filter((owner) => !gained.some(({ controller, uid }) => uid === owner.uid || (controller && owner.controller)));
  const isComplete = ownersOf(past).every(({ uid }) => uids.has(uid) || !known.has(uid));
  return {
    metadata: {
      uid: written.metadata['uid'],
      ...(restored.length > 0 && { ownerReferences: [...gained, ...restored] }),
      ...(isComplete && { annotations: { [restoreIncompleteAnnotation]: null } }),
    },
  };
}

function annotationsOf({ metadata }: ComparedObject): Readonly<Record<string, string>> {
  return (metadata['annotations'] ?? {}) as Readonly<Record<string, string>>;
}
