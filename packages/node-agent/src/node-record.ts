import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileAtomically } from '@berth/world';
import { undefinedIfMissing } from './host/missing-file.ts';

/** The information that an agent stores in its data directory for a later cleanup. */
export interface NodeRecord {
  readonly nodeName: string;
  readonly clusterId: string;
  readonly runtimeDir: string;
  readonly engineSocket: string;
  readonly containerLogDir?: string | undefined;
  readonly kubeletDir?: string;
  readonly machinePid?: number;
  /** The node's address, for a start without a route to the servers. */
  readonly address?: string;
}

function pathOf(dataDir: string): string {
  return join(dataDir, 'node.json');
}

export async function writeNodeRecord(dataDir: string, record: NodeRecord): Promise<void> {
  await writeFileAtomically(pathOf(dataDir), `${JSON.stringify(record, undefined, 2)}\n`);
}

/** Undefined if no agent has created anything yet. Rejects if the file cannot be read. */
export async function readNodeRecord(dataDir: string): Promise<NodeRecord | undefined> {
  const text = await readFile(pathOf(dataDir), 'utf8').catch(undefinedIfMissing);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as NodeRecord;
  } catch (error) {
    throw new Error(`${pathOf(dataDir)} is damaged (not valid JSON): start the agent once to rewrite it`, {
      cause: error,
    });
  }
}
