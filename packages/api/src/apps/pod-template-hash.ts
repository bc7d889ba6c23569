import { sortedJson } from '../schema/sorted-json.ts';
import { safeText } from '../text/name-suffix.ts';

/**
 * The hash of a pod template: the value of the `pod-template-hash` label and the suffix of a ReplicaSet's name. It does
 * not depend on key order. The Deployment controller increments `collisionCount` when two different templates have the
 * same hash.
 */
export function podTemplateHash(template: unknown, collisionCount?: number): string {
  let hash = fnv1a(0x811c9dc5, sortedJson(template));
  if (collisionCount !== undefined) hash = fnv1a(hash, `#${collisionCount}`);
  return safeText(String(hash));
}

/** FNV-1a with 32 bits over UTF-16 code units, low byte first. */
function fnv1a(seed: number, text: string): number {
  let hash = seed;
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    hash = Math.imul(hash ^ (unit & 0xff), 0x01000193);
    hash = Math.imul(hash ^ (unit >>> 8), 0x01000193);
  }
  return hash >>> 0;
}
