import { hash } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Store } from '../src/index.ts';

/** Rewrites five values of the size of a Lease. `randomBytes` of each cannot be compressed. */
export async function renewLeases(store: Store, renewals: number, randomBytes: number): Promise<void> {
  const first = store.status().revision;
  const renew = (at: number): Promise<unknown> => {
    const value = Buffer.alloc(800, 'lease');
    value.set(hash('shake128', `${first + at}`, { outputEncoding: 'buffer', outputLength: randomBytes }));
    return store.txn({ compare: [], success: [{ kind: 'put', key: `/t/lease-${at % 5}`, value }] });
  };
  for (let done = 0; done < renewals; done += 100)
    await Promise.all(Array.from({ length: 100 }, (_, at) => renew(done + at)));
}

/** The size of a member's log or state. LevelDB may delete a file at any time. */
export function databaseBytes(dataDirectory: string, database: 'log' | 'state'): number {
  const files = readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.startsWith(database),
  );
  if (files.length === 0) throw new Error(`${dataDirectory} has no ${database}`);
  return files.reduce(
    (sum, path) => sum + (statSync(join(dataDirectory, path), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}
