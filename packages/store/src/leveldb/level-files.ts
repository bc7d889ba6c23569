import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { checkJournal, type JournalVerdict } from './journal-check.ts';
import { checkTable } from './table-check.ts';

/** The result of verifying a LevelDB directory before LevelDB opens it. */
export interface LevelVerdict {
  readonly journals: JournalVerdict;
  /** Corruption in a table or the manifest. LevelDB must not open these files, because it may crash the process. */
  readonly damage: string | undefined;
}

/**
 * Verifies the checksums of all files of a closed LevelDB. LevelDB itself would silently drop a corrupt part of its
 * journal, including synced and acknowledged writes, and would use corrupt table blocks. Tables in `verified` were
 * verified earlier and are skipped.
 */
export async function checkLevelFiles(
  directory: string,
  verified: ReadonlySet<string> = new Set(),
): Promise<LevelVerdict> {
  const names = await readdir(directory).catch(() => []);
  let journals: JournalVerdict = { kind: 'whole' };
  for (const name of names.sort()) {
    if (verified.has(name)) continue;
    if (/^\d+\.(ldb|sst)$/.test(name)) {
      const damage = checkTable(await readFile(join(directory, name)), name);
      if (damage !== undefined) return { journals, damage };
    } else if (/^MANIFEST-\d+$/.test(name)) {
      const verdict = checkJournal(await readFile(join(directory, name)), name);
      if (verdict.kind === 'damaged') return { journals, damage: verdict.reason };
    } else if (/^\d+\.log$/.test(name)) {
      journals = worse(journals, checkJournal(await readFile(join(directory, name)), name));
    }
  }
  return { journals, damage: undefined };
}

function worse(a: JournalVerdict, b: JournalVerdict): JournalVerdict {
  const rank = { whole: 0, torn: 1, damaged: 2 };
  return rank[b.kind] > rank[a.kind] ? b : a;
}
