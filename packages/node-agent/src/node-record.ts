import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessMissing, writeWhole } from './host/whole-file.ts';

/** What an agent leaves in its data directory for whoever cleans up after it. */
export interface NodeRecord {
  readonly nodeName: string;
  readonly clusterId: string;
  readonly runtimeDir: string;
  readonly engineSocket: string;
  readonly containerLogDir?: string | undefined;
  readonly machinePid?: number;
}

function pathOf(dataDir: string): string {
  return join(dataDir, 'node.json');
}

export async function writeNodeRecord(dataDir: string, record: NodeRecord): Promise<void> {
  await writeWhole(pathOf(dataDir), `${JSON.stringify(record, undefined, 2)}\n`);
}

/** Undefined when no agent ever came so far as to make anything; rejects when that is not known. */
export async function readNodeRecord(dataDir: string): Promise<NodeRecord | undefined> {
  const text = await readFile(pathOf(dataDir), 'utf8').catch(unlessMissing);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as NodeRecord;
  } catch (error) {
    throw new Error(`${pathOf(dataDir)} is damaged, it holds no JSON: start the agent once, which writes it anew`, {
      cause: error,
    });
  }
}
