// What a backup records about production, so that a proof can compare the restored data with it.
import { isFields, isListOf } from '../meta/json-annotation.ts';
import { isSavedLogBase, type SavedLogBase } from '../wal/log-histories.ts';

export interface SavedDatabase {
  readonly name: string;
  /** The tables that had a row throughout the capture. */
  readonly filled: readonly string[];
  /** The other tables that existed throughout the capture. */
  readonly others: readonly string[];
  /** Why its tables are not known. */
  readonly problem?: string;
}

export interface SavedServer {
  readonly service: string;
  /** The name of a `DatabaseKind`. */
  readonly kind: string;
  /** Its data directory, as a path in the container. */
  readonly directory: string;
  /** The saved host directory that has its data. Absent if the claim's own volume has it. */
  readonly hostPath?: string;
  /** Its data directory, relative to that volume or host directory. */
  readonly path: string;
  readonly databases: readonly SavedDatabase[];
  /** Why its databases are not known. */
  readonly problem?: string;
  /** Present if the archived log of the server can continue the backup. */
  readonly log?: SavedLogBase;
}

/** What a volume or a host directory had when it was captured. */
export interface SavedContent {
  /** Without links. */
  readonly files: number;
  readonly bytes: number;
  readonly servers: readonly SavedServer[];
}

/**
 * The records of one Backup are in its status until it is stored, and share this length. Beyond it, the tables of a
 * server are recorded as unknown.
 */
export const savedServersLengthMax: number = 512 * 1_024;

const isString = (value: unknown): value is string => typeof value === 'string';

function isDatabase(value: unknown): value is SavedDatabase {
  if (!isFields(value)) return false;
  const { filled, name, others, problem = '' } = value;
  return [name, problem].every(isString) && isListOf(filled, isString) && isListOf(others, isString);
}

function isServer(value: unknown): value is SavedServer {
  if (!isFields(value)) return false;
  const { databases, directory, hostPath = '', kind, log, path, problem = '', service } = value;
  if (log !== undefined && !isSavedLogBase(log)) return false;
  return [directory, hostPath, kind, path, problem, service].every(isString) && isListOf(databases, isDatabase);
}

/** Undefined unless the text is a list of servers as JSON. */
export function parseSavedServers(text: unknown): readonly SavedServer[] | undefined {
  try {
    const value: unknown = JSON.parse(String(text));
    return isListOf(value, isServer) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** The servers as JSON, without their tables if these do not fit into `lengthMax`. Undefined if nothing fits. */
export function fittingServers(servers: readonly SavedServer[], lengthMax: number): string | undefined {
  const problem = 'the backup has too many tables to record them';
  const forms = [servers, servers.map((each) => ({ ...each, databases: [], problem }))];
  return forms.map((each) => JSON.stringify(each)).find(({ length }) => length <= lengthMax);
}
