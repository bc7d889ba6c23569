import type { ManifestObject } from '@berth/client';
import type { DeployFields } from '../model/deploy-input.ts';

/** Unsaved text, and the object that it was an edit of. */
export interface Draft {
  readonly text: string;
  readonly base?: ManifestObject;
  readonly fields?: DeployFields;
}

/** Drafts may contain Secrets, so they stay in memory. They outlive navigation and an expired session, but not the tab. */
const drafts = new Map<string, Draft>();

addEventListener('beforeunload', (event) => {
  if (hasDrafts()) event.preventDefault();
});

export function hasDrafts(): boolean {
  return drafts.size > 0;
}

/** `key` names the user and the object. */
export function draftAt(key: string): Draft | undefined {
  return drafts.get(key);
}

export function keepDraft(key: string, draft: Draft | undefined): void {
  if (draft === undefined) drafts.delete(key);
  else drafts.set(key, draft);
}
