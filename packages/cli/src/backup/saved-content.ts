import { withinSeal } from '@berth/api';
import {
  type BackupContents,
  type ComparedObject,
  configuresSource,
  copiedObject,
  kindOf,
  ownersOf,
  sourceReference,
  withMetadata,
} from '@berth/api/backup';
import { type ResourceInfo, stableRevisionIn, targetOf } from '@berth/client';
import { type PastObject, titleOf } from '@berth/stack';
import { contentOf } from '../restore/namespace-content.ts';
import { isolationObstacle } from './isolated-copy.ts';

export interface ContentFlags {
  readonly claim?: string;
  readonly as?: string;
  readonly includeSourceReferences?: boolean;
  readonly isolate?: boolean;
}

interface SavedContent {
  readonly objects: readonly PastObject[];
  /** All objects of the backup, also those that are not written, or only with their workloads. */
  readonly copied: readonly ComparedObject[];
  readonly lines: readonly string[];
}

/** The objects of a backup as they are written to the namespace `into`, and a line for each that the user must know of. */
export function savedContent(
  known: readonly ResourceInfo[],
  { deniedStatus = {}, namespace, objects, withheld }: BackupContents,
  into: string,
  { as, claim, includeSourceReferences, isolate }: ContentFlags,
): SavedContent {
  const source = namespace.metadata.name ?? '';
  const saved = objects as readonly unknown[] as readonly ComparedObject[];
  const isWanted = (object: ComparedObject): boolean =>
    claim === undefined || (kindOf(object) === 'PersistentVolumeClaim' && object.metadata.name === claim);
  if (claim !== undefined && !saved.some(isWanted))
    throw new Error(`the claim cannot be read from the backup: ${withheld.join('; ')}`);
  const moved = source === into ? saved : saved.map((object) => copiedObject(object, source, into));
  const copied = isolate ? moved.map(withinSeal) : moved;
  const all = contentOf(
    copied.filter(isWanted).map((object): PastObject => {
      const past = renamed(object, as ?? object.metadata.name);
      return { past, target: targetOf(known, past as Parameters<typeof targetOf>[1], { asked: into, usual: into }) };
    }),
  ).objects;
  const lines: string[] = [];
  const isIncluded = ({ past, target }: PastObject): boolean => {
    const title = titleOf(target);
    const running = isolate ? [past, stableRevisionIn(copied, past) ?? past] : [];
    const [obstacle] = running.flatMap((each) => isolationObstacle(each, { objects }) ?? []);
    if (obstacle !== undefined) {
      lines.push(`Left out: ${title}: ${obstacle}`);
      return false;
    }
    if (!isolate && configuresSource(past, source))
      lines.push(`Warning: ${title} has the address of a Service in ${source}, so pods of the copy may connect to it`);
    const field = sourceReference(past, source) ?? stableReference(past, copied, source);
    if (field === undefined) return true;
    const reason = `${title} could act on the namespace ${source}, to which its ${field} refers`;
    lines.push(
      includeSourceReferences ? `Warning: ${reason}` : `Left out: ${reason} (--include-source-references restores it)`,
    );
    return includeSourceReferences === true;
  };
  const included = source === into ? all : all.filter(isIncluded);
  const uids = new Set(included.map(({ past }) => past.metadata['uid']));
  // An owner outside a copy would manage it as part of the source. An operator can rebuild a status only from claims without an owner.
  const mayOwn = ({ uid }: { readonly uid: string }): boolean =>
    (source === into || uids.has(uid)) && !Object.hasOwn(deniedStatus, uid);
  const permitted = included.map(({ past, target }) => {
    const denial = deniedStatus[String(past.metadata['uid'])];
    if (denial !== undefined)
      lines.push(`Warning: ${titleOf(target)} does not get its status and its dependents back: ${denial}`);
    const object = denial === undefined ? past : { ...past, status: undefined };
    return { target, past: withMetadata(object, { ownerReferences: ownersOf(past).filter(mayOwn) }) };
  });
  return { objects: permitted, copied, lines };
}

/** The revision that served runs in the copy, also if the workload has another template. */
function stableReference(past: ComparedObject, all: readonly ComparedObject[], source: string): string | undefined {
  const stable = stableRevisionIn(all, past);
  return stable && sourceReference(stable, source) && 'stable revision';
}

/** With its labels, owners and managers, a claim under another name would be taken for the original. */
function renamed(object: ComparedObject, name: string): ComparedObject {
  if (name === object.metadata.name) return object;
  const { labels: _labels, managedFields: _managers, ownerReferences: _owners, ...metadata } = object.metadata;
  return { ...object, metadata: { ...metadata, name } };
}
