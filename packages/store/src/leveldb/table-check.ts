import { LevelFormatError } from './byte-cursor.ts';
import { LevelTable } from './level-table.ts';

/**
 * Verifies a LevelDB table file: its indexes and every block that they point to. LevelDB reads blocks without verifying
 * them, and a corrupt one can crash the process. Returns a description of the corruption, or undefined.
 */
export function checkTable(bytes: Uint8Array, name: string): string | undefined {
  try {
    const table = new LevelTable(bytes);
    const { metaIndex, index } = table.indexes();
    for (const each of [metaIndex, index]) for (const handle of table.handles(each)) table.verify(handle);
    return undefined;
  } catch (error) {
    if (error instanceof LevelFormatError) return `${name}: ${error.message}`;
    throw error;
  }
}
