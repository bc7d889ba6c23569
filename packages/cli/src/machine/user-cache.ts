import { mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** Creates a directory in the user's cache that only the user can enter, and returns its path. */
export function userCache(name: string): string {
  const path = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'berth', name);
  mkdirSync(path, { recursive: true, mode: 0o700 });
  return path;
}
