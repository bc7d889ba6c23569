import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

/** The program and the libraries of a process that an update has replaced since it loaded them. */
export async function replacedFiles(pid: number): Promise<readonly string[]> {
  const maps = await readFile(`/proc/${pid}/maps`, 'utf8').catch(() => '');
  const deleted = maps.matchAll(/^\S+ r-x\S \S+ \S+ \d+ +(\/(?!dev\/|memfd:).*) \(deleted\)$/gm);
  const files = [...new Set(deleted.map(([, path = '']) => path))];
  // The program comes first. If it was removed and not replaced, the process cannot execute it again.
  const [program = ''] = /\/.*?(?= \(deleted\)$|$)/m.exec(maps) ?? [];
  return files.length > 0 && existsSync(`/proc/${pid}/root${program}`) ? files : [];
}
