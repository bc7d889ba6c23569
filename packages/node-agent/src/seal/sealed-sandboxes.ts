import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SealEntry } from '@berth/api';

/** The sandbox of a pod of a sealed namespace. It stays sealed until it ends, also if its pod or namespace is deleted. */
export interface SealedSandbox {
  readonly id: string;
  readonly address: string;
  readonly namespace: string;
  readonly namespaceUid: string;
  /** The service of its pod, or else the pod's name. */
  readonly service: string;
}

/** What the next agent and the temporary DNS server must know of the node's seals. */
export interface SavedSeals {
  readonly sandboxes: readonly SealedSandbox[];
  readonly peers: readonly (readonly [namespaceUid: string, addresses: SealEntry])[];
}

export const sealsFileIn = (runtimeDir: string): string => join(runtimeDir, 'seals.json');

/** Throws if the file exists and cannot be read, because a sealed pod would then count as an ordinary one. */
export function readSavedSeals(runtimeDir: string): SavedSeals {
  try {
    return JSON.parse(readFileSync(sealsFileIn(runtimeDir), 'utf8')) as SavedSeals;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { sandboxes: [], peers: [] };
    throw error;
  }
}
